/**
 * Opens the dialog of every workflow in a degraded cluster, and follows its first remedy. Fewer voters must then be in trouble,
 * and no healthy one may have left.
 */
import assert from 'node:assert/strict';
import { paletteCommandsIn } from '../../../../console/presentation/suggested-commands.js';
import { advisedIn } from '../../../../console/tui/state/actions/advised.js';
import { offersOf } from '../../../../console/tui/state/actions/offers.js';
import { withConsoleAdvice } from '../../../../console/tui/state/health.js';
import { judgeHealth } from '../../../../messaging/rules/health/judge/judge.js';
import { configurationOf } from '../../../../messaging/rules/health/judge/members.js';
import { type Finding, isAsked, type WorkflowParameters } from '../../../../messaging/wire/schemas/operations.js';
import { simulateSite } from '../fleet/site.js';
import { Estate } from './estate.js';
import { Operator } from './operator.js';
import { type Situation, situations } from './situations.js';

const settleMs = 12_000;

/** A minority of the voters is silent. Members that have lost data are repaired without an operator. */
export const degradedSituations = situations.filter(({ conditions, spare, sawFailure }) => {
  const failed = conditions.filter((each) => each !== 'running');
  const isMinority = failed.length > 0 && failed.length < conditions.length / 2;
  return (
    isMinority &&
    failed.every((each) => each === 'stopped' || each === 'cut off') &&
    spare !== 'bootstrapped' &&
    sawFailure
  );
});

/** Repeats the situation for each distinct remedy. Returns what went wrong, or undefined. */
export async function obeyDialogs(
  situation: Situation,
  seed: number,
  onTrace?: (line: string) => void,
): Promise<string | undefined> {
  for (let [turn, turns] = [0, 1]; turn < turns; turn += 1) {
    const { violation } = await simulateSite(seed, onTrace, (site) => {
      const estate = new Estate(site, situation);
      const operator = new Operator(estate);
      return {
        async play() {
          await estate.found();
          operator.openConsole();
          if (situation.spare === 'blank') estate.start(estate.spare);
          await site.time.sleep(settleMs);
          await estate.fail();
          await site.time.sleep(settleMs);
          const remedies = await firstRemedies(estate, operator);
          turns = remedies.length;
          await follow(estate, operator, remedies[turn] ?? 'no advice');
        },
        close() {
          for (const machine of estate.machines) machine.abandon();
        },
      };
    });
    if (violation !== undefined) return `${violation.check}: ${violation.text}`;
  }
  return undefined;
}

async function firstRemedies({ clients }: Estate, operator: Operator): Promise<readonly string[]> {
  const offered = offersOf(operator.console).flatMap(({ parameters, blocked }) =>
    blocked === null && isAsked(parameters) ? parameters : [],
  );
  const restore: WorkflowParameters = { workflow: 'restore', name: 'backup', ...(await operator.upload()) };
  const { troubled } = votersOf(operator);
  const remedies = new Set<string>();
  for (const parameters of [...offered, restore]) {
    const { findings, confirmation } = withConsoleAdvice(
      operator.console,
      ':',
      await clients.api.request('operation.plan', parameters),
    );
    const advice = findings.map(({ remedy }) => remedy).join(' ');
    assert(
      findings.every(({ outcome, remedy }) => outcome === 'ok' || remedy !== ''),
      'a finding has no remedy',
    );
    assert.doesNotMatch(advice, /disk|caught up|quorate members/);
    for (const [, id = ''] of advice.matchAll(/:(?:remove|replace) (\w+)/g)) assert(troubled.includes(id), advice);
    const givenAway = new Set(Array.from(advice.matchAll(/:replace (\w+) x/g), ([, id]) => id));
    if (parameters.workflow === 'replace' && troubled.includes(parameters.node)) givenAway.add(parameters.node);
    assert(givenAway.size <= 1, `the spare is given to several members: ${advice}`);
    for (const { words } of paletteCommandsIn(advice))
      if (['start', 'remove', 'replace'].includes(words[0] ?? '') && !words.includes('NEW'))
        assert.equal(advisedIn(operator.console, `:${words.join(' ')}`).length, 1, `does not open: ${advice}`);
    const first = findings.find(({ outcome }) => outcome === 'fail') ?? findings.find(warnsOfMember);
    // Giving up the silent voter is itself the repair.
    const isRepair =
      parameters.workflow === 'rollback' ||
      (['remove', 'replace'].includes(parameters.workflow) && troubled.includes(confirmation));
    if (first !== undefined && !(isRepair && first.outcome === 'warn')) remedies.add(first.remedy);
  }
  return [...remedies];
}

/** Other warnings describe the workflow itself, and ask for no repair. */
const warnsOfMember = ({ outcome, cause, sentence, remedy }: Finding): boolean =>
  outcome === 'warn' &&
  (cause !== undefined || (sentence.includes('unreachable') && !remedy.startsWith('You can continue')));

function votersOf(operator: Operator) {
  const { ableVoters, failuresSurvived } = judgeHealth(operator.console);
  const troubled =
    configurationOf(operator.console)?.configuration.voters.filter((id) => !ableVoters.includes(id)) ?? [];
  return { ableVoters, troubled, survives: failuresSurvived ?? -1 };
}

async function follow({ site, clients }: Estate, operator: Operator, remedy: string): Promise<void> {
  const before = votersOf(operator);
  assert(await operator.follow(remedy, null), `cannot be followed: ${remedy}`);
  await site.time.sleep(settleMs);
  await clients.write();
  const after = votersOf(operator);
  assert(
    after.survives >= before.survives && before.ableVoters.every((id) => after.ableVoters.includes(id)),
    `worse: ${remedy}`,
  );
  assert(after.troubled.length < before.troubled.length, `no progress: ${remedy}`);
}
