/** Reads the advice of a state as an operator does, from its words, and lets the workflows' real checks judge it. */

import { quickFixCommands, quickFixesOf } from '../../../console/tui/state/actions/quick-fixes.js';
import { withRepairAdvice } from '../../../messaging/rules/health/advise/workflow-advice.js';
import { type WorkflowStep, wordsOfStep } from '../../../messaging/rules/health/advise/workflow-step.js';
import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import { shellCommands } from '../../../messaging/rules/health/word/commands.js';
import { planFrom } from '../../../node/workflows/engine/plan.js';
import { answerOf, freshState, startAt, stateAfter, tick } from '../../ui/console/fixtures.js';
import { afterStep, cured, runningStepOf, type State, titleOf, withRole } from './states.js';
import { parametersOf, Views } from './views.js';

const stepsMax = 4;

export function stepsIn(remedy: string): readonly WorkflowStep[] {
  return [...remedy.matchAll(/quorate members (join|promote|remove|replace) (\w+)(?: ([vls]\d))?/g)].map(
    ([, kind, node = '', spare]) => ({ kind, node, ...(spare && { spare }) }) as WorkflowStep,
  );
}

function dialogOf(views: Views, step: WorkflowStep) {
  const during = parametersOf(step);
  const { findings, mayRun } = planFrom(during, views.factsFor(step));
  const advised = withRepairAdvice(findings, { facts: views.cluster, commands: shellCommands, during });
  return { mayRun, ofLeader: findings, findings: advised.filter(({ outcome }) => outcome !== 'ok') };
}

/** Every workflow that an operator could try, except giving up the leader. */
function stepsOf(state: State): readonly WorkflowStep[] {
  const spares = withRole(state, 'spare').map(({ id }) => id);
  return state.controllers.slice(1).flatMap(({ id: node, role }): WorkflowStep[] => {
    if (role === 'spare') return [{ kind: 'join', node }];
    const replacements = spares.map((spare): WorkflowStep => ({ kind: 'replace', node, spare }));
    return [
      { kind: 'remove', node },
      ...replacements,
      ...(role === 'learner' ? [{ kind: 'promote', node } as const] : []),
    ];
  });
}

/** An older release is no reason to change the membership. */
const hasSoundMembers = ({ controllers }: State): boolean =>
  controllers.every(({ role, fault }) => role === 'spare' || fault === undefined || fault === 'older');

function isRestored(state: State, voters: number): boolean {
  // Three voters survive as much as four.
  return hasSoundMembers(state) && withRole(state, 'voter').length >= (voters === 4 ? 3 : voters);
}

function mayBeRestored(state: State, voters: number, left = stepsMax): boolean {
  if (isRestored(state, voters)) return true;
  const views = left === 0 ? undefined : new Views(state);
  const isSound = ({ node }: WorkflowStep) => state.controllers.find(({ id }) => id === node)?.fault === undefined;
  const useful = stepsOf(state).filter((step) => step.kind === 'join' || step.kind === 'promote' || !isSound(step));
  return useful.some(
    (step) => views && dialogOf(views, step).mayRun && mayBeRestored(afterStep(state, step), voters, left - 1),
  );
}

type Action = { readonly step: WorkflowStep } | { readonly cures: string };

/** What the operator does for a remedy. Dead controllers do not return. */
function actionOf(state: State, { remedy, node }: { remedy: string; node: string | null }): Action | undefined {
  const having = (...faults: string[]) => state.controllers.filter(({ fault }) => faults.includes(fault ?? ''));
  const [, named] = /(?:space on the data disk of|members on|lost route to) (\w+)/.exec(remedy) ?? [];
  if (named !== undefined) return { cures: named };
  const [cutOff] = having('cut off');
  if (/route/.test(remedy) && cutOff !== undefined) return { cures: cutOff.id };
  if (/quorate reset|put the directory back/.test(remedy) && node !== null) return { cures: node };
  const [step] = stepsIn(remedy);
  return step && { step };
}

/** Notes are not followed, except the one that asks for an odd number of voters. */
function adviceOf(state: State, views: Views): Action | undefined {
  const { reasons } = judgeHealth(views.cluster);
  const voters = withRole(state, 'voter').length;
  const needsVoter = voters < 3 || voters % 2 === 0;
  const followed = reasons.filter(({ level }) => level !== 'info' || (needsVoter && hasSoundMembers(state)));
  return followed.flatMap((reason) => actionOf(state, reason) ?? [])[0];
}

/** A running operation ends, and the leader calls a wiped member back, without an operator. A stuck join is cancelled. */
function settled(state: State): State {
  const wiped = state.controllers.filter(({ fault }) => fault === 'wiped');
  const called = wiped.reduce((sofar, { id }) => cured(sofar, id), state);
  if (state.operation?.state === 'stuck') return afterStep(called, { kind: 'remove', node: state.operation.step.node });
  return state.operation?.state === 'running' ? afterStep(called, state.operation.step) : called;
}

function* problemsOfOverview(state: State, views: Views): Generator<string> {
  for (const { remedy, step, code } of judgeHealth(views.cluster).reasons) {
    const [first] = stepsIn(remedy);
    const isLater = /once the running operation is over|quorate reset/.test(remedy);
    if (first && !isLater && !dialogOf(views, first).mayRun)
      yield `${code} advises ${wordsOfStep(first)}, which is refused`;
    if (step && wordsOfStep(step) !== (first && wordsOfStep(first)))
      yield `${code} words another step than ${wordsOfStep(step)}`;
    if (
      /quorate import/.test(remedy) &&
      state.controllers.some(({ fault }) => fault === 'left behind') &&
      code === 'removed-runs'
    )
      yield 'a model is imported that may hold nothing lost';
    if (code === 'nats-route-lost' && state.controllers.every(({ fault }) => fault !== 'cut off'))
      yield 'a route is blamed';
    const busy = Object.values(runningStepOf(state) ?? {}).slice(1);
    if (first && Object.values(first).some((id) => busy.includes(id)))
      yield `${wordsOfStep(first)} competes with the operation`;
  }
}

function* problemsOfDialogs(state: State, views: Views): Generator<string> {
  const overview = judgeHealth(views.cluster).reasons.flatMap(({ remedy }) => stepsIn(remedy));
  for (const step of stepsOf(state)) {
    const words = wordsOfStep(step);
    const { mayRun, findings, ofLeader } = dialogOf(views, step);
    const refusals = [...findings, ...ofLeader].filter(({ outcome }) => outcome === 'fail');
    const repeats = ({ remedy }: { remedy: string }) =>
      !/once the running|quorate reset/.test(remedy) && stepsIn(remedy).slice(0, 1).map(wordsOfStep).includes(words);
    if (refusals.some(repeats)) yield `the refusal of ${words} advises ${words}`;
    const remedies = findings.map(({ remedy }) => remedy).join('\n');
    const roleOf = (id: string) => state.controllers.find((each) => each.id === id)?.role;
    const takesFromVoter = (other: WorkflowStep) =>
      step.kind === 'replace' &&
      other.kind === 'replace' &&
      other.spare === step.spare &&
      roleOf(step.node) === 'learner' &&
      roleOf(other.node) === 'voter';
    const isOnlySpare = withRole(state, 'spare').filter(({ fault }) => fault === undefined).length === 1;
    if (mayRun && isOnlySpare && overview.some(takesFromVoter) && /You can continue/.test(remedies))
      yield `${words} is encouraged, but the overview gives its spare to a voter`;
    const left = withRole(afterStep(state, step), 'voter').length;
    if (step.kind === 'remove' && mayRun && left >= 3 && left % 2 === 1 && /Afterwards/.test(remedies))
      yield `${words} advises a further voter, against which the overview would advise`;
  }
}

/** The fix to which the console points beside each reason. */
function* problemsOfConsole(views: Views): Generator<string> {
  const operations = views.running === null ? [] : [views.running];
  const state = stateAfter(
    freshState(),
    tick(startAt),
    ...views.statuses.map((status) => ({ type: 'status', status }) as const),
    answerOf('operation.list', { verb: 'operation.list', params: {} }, { operations }),
  );
  const online = { ...state, connection: { ...state.connection, up: true } };
  const menu = quickFixCommands(online);
  for (const { number } of quickFixesOf(online))
    for (const step of stepsIn(`quorate members ${menu[(number ?? 0) - 1]}`))
      if (!dialogOf(views, step).mayRun) yield `the console's fix ${wordsOfStep(step)} is refused`;
}

function* problemsOfRepair(first: State): Generator<string> {
  const start = settled(first);
  const voters = withRole(start, 'voter').length;
  const taken: string[] = [];
  let state = start;
  for (;;) {
    const views = new Views(state);
    const action = adviceOf(state, views);
    if (action === undefined) break;
    taken.push('step' in action ? wordsOfStep(action.step) : `repair ${action.cures}`);
    if (taken.length > 2 * stepsMax) return yield `the advice does not end: ${taken.join(', ')}`;
    if ('step' in action && !dialogOf(views, action.step).mayRun)
      return yield `the last of ${taken.join(', ')} is refused`;
    state = 'step' in action ? afterStep(state, action.step) : cured(state, action.cures);
  }
  if (!isRestored(state, voters) && mayBeRestored(start, voters))
    yield `${taken.join(', ') || 'the advice'} ends in ${titleOf(state)}`;
}

export function problemsOf(state: State): readonly string[] {
  const views = new Views(state);
  const problems = [
    ...problemsOfOverview(state, views),
    ...problemsOfDialogs(state, views),
    ...problemsOfConsole(views),
    ...problemsOfRepair(state),
  ];
  return [...new Set(problems)].map((problem) => `${titleOf(state)}: ${problem}`);
}
