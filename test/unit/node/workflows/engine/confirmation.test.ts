/** A confirmation covers only the plan that was shown. */
import test from 'ava';
import {
  confirmedOf,
  planChangeOf,
  refuseChanged,
  type ShownPlan,
  worseFindings,
} from '../../../../../messaging/rules/operations/confirmed-plan.js';
import { fromLeader, withVariant } from '../../../../../messaging/rules/operations/finding.js';
import { toQuorateError } from '../../../../../messaging/wire/errors.js';
import type { Finding } from '../../../../../messaging/wire/schemas/operations.js';
import { inWords, workflows } from '../../../../../node/workflows/all.js';
import { judgeCancel } from '../../../../../node/workflows/engine/control.js';
import { planFrom } from '../../../../../node/workflows/engine/plan.js';
import type { AdoptionFacts } from '../../../../../node/workflows/facts.js';
import { impactOf } from '../../../../../node/workflows/impact.js';
import { whole } from '../../../../core/workflows/check-cases.js';
import { healthyFile, World } from '../../../../core/workflows/world.js';

const finding = (check: string, outcome: Finding['outcome'], remedy = ''): Finding => ({
  check,
  outcome,
  sentence: check,
  remedy,
});
const parameters = { workflow: 'restore', sha256: 'a', sizeBytes: 1, name: 'a' } as const;
const base: ShownPlan = {
  parameters,
  findings: [],
  before: impactOf(3, 3),
  after: impactOf(3, 3),
  steps: [],
  mayRun: true,
  confirmation: '',
};
const loses = (count: number, check = 'what-is-lost'): ShownPlan => ({
  ...base,
  findings: [finding(check, count === 0 ? 'ok' : 'warn')],
  losses: { [check]: String(count) },
});

function restoring(lost: string, ...changed: string[]): ShownPlan {
  return losing(lost, 1, lost, changed);
}

/** A restore that deletes `removed` services, of which the plan names one. */
function losing(name: string, removed: number, comparedAt: string, changed: string[] = []): ShownPlan {
  const differences = [
    { kind: 'service', added: 0, changed: 0, removed, names: { added: [], changed: [], removed: [name] } },
  ];
  const file = { ...healthyFile(), differences, comparedAt, routers: { changed, stopped: [] } };
  return planFrom(parameters, { ...whole(parameters), restore: { file, members: [] } });
}

function adopting(changes: Partial<AdoptionFacts['routers'][number]>[], more: Partial<AdoptionFacts> = {}): ShownPlan {
  const adopt = workflows.adopt.example;
  const routers = changes.map((each) => ({ id: 'r1', otherClusterId: 'old', epoch: 1, entities: 5, ...each }));
  return planFrom(adopt, { ...whole(adopt), adoption: { entities: 0, routers, ...more } });
}

function rollingBack(...voters: string[]): ShownPlan {
  const rollback = { ...workflows.rollback.example, node: 'a' };
  const facts = whole(rollback);
  const mode = facts.mode && { ...facts.mode, standalone: false };
  const plan = planFrom(rollback, { ...facts, mode, configuration: { ...facts.configuration, voters } });
  return { ...base, findings: plan.findings.filter(({ check }) => check === 'members-removed'), losses: plan.losses };
}

function changeOf(shown: ShownPlan, now: ShownPlan, coversWrites: boolean) {
  try {
    refuseChanged(confirmedOf(shown, coversWrites), now);
    return 'starts';
  } catch (error) {
    return toQuorateError(error).code === 'plan-changed' ? 'asks' : error;
  }
}

/** The last two columns are the verdicts for a first confirmation, and for one that covers further writes. */
const rows: readonly (readonly [string, ShownPlan, ShownPlan, string, string])[] = [
  ['the same plan', loses(5), loses(5), 'starts', 'starts'],
  ['a rollback of the same members', rollingBack('a', 'b', 'c'), rollingBack('a', 'c', 'b'), 'starts', 'starts'],
  ['a rollback that removes another member', rollingBack('a', 'b', 'c'), rollingBack('a', 'b', 'd'), 'asks', 'asks'],
  ['a loss that has gone', loses(5), loses(0), 'asks', 'starts'],
  ['a first loss', loses(0), loses(1), 'asks', 'starts'],
  ['one more lost entity', loses(5), loses(6), 'asks', 'starts'],
  ['an unwritten model', restoring('1', 'r1', 'r2'), restoring('1', 'r2', 'r1'), 'starts', 'starts'],
  ['another loss of the same size', restoring('1'), restoring('2'), 'asks', 'starts'],
  ['as many other routers', restoring('1', 'r1'), restoring('1', 'r2'), 'asks', 'starts'],
  ['the same adoption', adopting([{}, { id: 'r2' }]), adopting([{ id: 'r2' }, {}]), 'starts', 'starts'],
  ['writes to the adopting cluster', adopting([{}]), adopting([{}], { entities: 1 }), 'starts', 'starts'],
  ['the adoption of another router', adopting([{}]), adopting([{ id: 'r2' }]), 'asks', 'asks'],
  ['a router with another model', adopting([{ index: 1 }]), adopting([{ index: 2 }]), 'asks', 'asks'],
  ['lost changes that were not shown', adopting([{}]), adopting([{}], { diverged: 'lost' }), 'asks', 'asks'],
  ['a first router', loses(0, 'routers-affected'), loses(1, 'routers-affected'), 'asks', 'asks'],
  ['more routers', loses(1, 'routers-affected'), loses(2, 'routers-affected'), 'asks', 'starts'],
  ['a larger adoption', loses(1, 'what-routers-lose'), loses(2, 'what-routers-lose'), 'asks', 'asks'],
  ['a warning of a new check', base, loses(1, 'other'), 'asks', 'asks'],
  ['another file', base, { ...base, parameters: { ...parameters, sha256: 'b' } }, 'asks', 'asks'],
  ['fewer healthy voters', base, { ...base, after: impactOf(3, 2) }, 'asks', 'asks'],
  ['the same loss after a write', losing('web', 1, '1'), losing('web', 1, '2'), 'starts', 'starts'],
  ['a write, if not all of the loss is named', losing('web', 200, '1'), losing('web', 200, '2'), 'asks', 'starts'],
  ['another way to resume', { ...base, how: 'back' }, { ...base, how: 'anew' }, 'asks', 'asks'],
];
for (const [title, shown, now, ...verdicts] of rows)
  test(`a confirmation meets ${title}`, (t) => {
    t.deepEqual([changeOf(shown, now, false), changeOf(shown, now, true)], verdicts);
  });

test('local findings are worse if they are new, more frequent, or of another variant', (t) => {
  const warning = finding('a', 'warn');
  t.deepEqual(
    worseFindings([warning], [{ ...warning, sentence: '12 ms', remedy: 'Wait 3 s.' }, finding('b', 'ok')]),
    [],
  );
  for (const now of [[finding('a', 'fail')], [finding('b', 'warn')], [warning, warning], [withVariant('x', warning)]])
    t.not(worseFindings([warning], now).length, 0);
  t.is(JSON.stringify(withVariant('x', warning)), JSON.stringify(warning));
});

test('a confirmation that overrides one running operation does not cover another', (t) => {
  const named = (operation: string, remedy: string) => [
    fromLeader({ ...finding('no-operation-running', 'fail', remedy), operation }),
  ];
  t.is(worseFindings(named('a', 'Wait.'), named('a', 'Cancel it.')).length, 0);
  t.is(worseFindings(named('a', 'Wait.'), named('b', 'Wait.')).length, 1);
});

test('a removal that was confirmed as 3 → 2 does not leave one voter, until that is confirmed', async (t) => {
  const world = new World();
  const remove = { workflow: 'remove', node: 'c' } as const;
  const start = (plan: ShownPlan) =>
    world.ask((engine) => engine.start(remove, { id: 'second', requestedBy: 'olga', origin: null }, confirmedOf(plan)));
  const shown = await world.ask((engine) => engine.plan(remove));
  await world.run({ workflow: 'remove', node: 'b' });
  const change = planChangeOf(toQuorateError(await t.throwsAsync(start(shown))));
  t.is(change?.differences[0], 'voters: 2 → 1 instead of 3 → 2');
  t.is((await start(change?.plan ?? shown)).after.voters, 1);
  t.is((await start(shown)).id, 'second', 'a retry finds its operation');
});

test('cancelling is offered until the point of no return, and remedies name the controller', async (t) => {
  const done = await new World().run({ workflow: 'join', node: 'x', role: 'voter' });
  const after = (begun: number) => ({
    ...done,
    state: 'running' as const,
    steps: done.steps.slice(0, begun),
    verifications: [],
  });
  t.deepEqual(
    [after(3), after(4), done].map((each) => inWords(each).cancellable),
    [true, false, false],
  );
  const verdict = judgeCancel(workflows.join, after(4), { requestedBy: 'olga', origin: null, at: 0 });
  t.regex(verdict.type === 'refused' ? verdict.error.remedy : '', /`quorate members remove x`/);
});
