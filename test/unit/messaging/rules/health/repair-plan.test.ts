/** The plan of repair, and the advice that the status and the dialogs take from it, in drawn clusters. */

import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { planBeginning } from '../../../../../console/operations/leaderless.js';
import { consoleLines } from '../../../../../console/presentation/aimed-commands.js';
import { advisedErrorOf } from '../../../../../console/presentation/operation-reasons.js';
import { factsOf } from '../../../../../console/session/cluster-view.js';
import type { ApiClient } from '../../../../../messaging/clients/api/client.js';
import { repairPlan, repairStepOf } from '../../../../../messaging/rules/health/advise/repair-plan.js';
import { withRepairAdvice } from '../../../../../messaging/rules/health/advise/workflow-advice.js';
import { judgeHealth } from '../../../../../messaging/rules/health/judge/judge.js';
import type { ClusterFacts } from '../../../../../messaging/rules/health/judge/members.js';
import { statusesOf } from '../../../../../messaging/rules/health/judge/places.js';
import { shellCommands } from '../../../../../messaging/rules/health/word/commands.js';
import { errorTable, isErrorCode, QuorateError, toQuorateError } from '../../../../../messaging/wire/errors.js';
import type { Finding, OperationParameters } from '../../../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { drawn } from '../../../../support/texts.js';
import { blankStatus, failedJoin, progressOf, statusOf } from '../../../../ui/console/fixtures.js';

const voters = ['n1', 'n2', 'n3', 'n4', 'n5'];
const members = [...voters, 'a1'];

/** The leader n1 hears neither the dead nor those that are cut off. a1 is a learner that lags. */
function clusterWith(dead: readonly string[], spares: readonly string[], cutOff: readonly string[] = []) {
  const away = [...dead, ...cutOff];
  const configuration = Object.assign({}, statusOf('n1').raft?.configuration, { voters, learners: ['a1'] });
  const progress = members.map((id) =>
    progressOf(
      id,
      away.includes(id) ? { active: false, lastContactMs: 9_000 } : id === 'a1' ? { state: 'snapshot' } : {},
    ),
  );
  const running = members
    .filter((id) => !dead.includes(id))
    .map((id) =>
      statusOf(id, {
        raft: { configuration, progress: id === 'n1' ? progress : [] },
        nats: { server: id, name: id, servers: 3 },
        peers: members
          .filter((node) => node !== id)
          .map((node) => ({ node, server: node, heard: !away.includes(node) && !away.includes(id) })),
      }),
    );
  return factsOf([...running, ...spares.map(blankStatus)], 'demo');
}

/** The remedies of a dialog for the silent target, whose checks also blame the other dead members. */
function adviceOf(facts: ClusterFacts, during: OperationParameters, others: string[] = []): string {
  const findings = ['quorum-healthy', 'failures-survived', 'voters-odd-after', 'target-reachable'].map(
    (check, at): Finding => ({
      check,
      outcome: 'warn',
      sentence: '',
      remedy: 'Do something else instead.',
      ...(at === 0 && others.length > 0 && { cause: { type: 'unreachable', nodes: others } }),
    }),
  );
  const advised = withRepairAdvice(findings, { facts, during, commands: shellCommands });
  return [...new Set(advised.map(({ remedy }) => remedy))].join('\n');
}

const replacing = (node: string, spare: string) => ({ workflow: 'replace', node, with: spare, role: 'voter' }) as const;

for (const [title, facts, expected] of [
  ['a healthy cluster needs nothing', clusterWith([], []), ''],
  ['a spare that nobody needs may join', clusterWith([], ['x1']), 'join x1'],
  ['one spare serves one of two', clusterWith(['n2', 'n3'], ['x1']), 'replace n2 x1, remove n3'],
  ['a voter comes before a learner', clusterWith(['a1', 'n5'], ['x1']), 'replace n5 x1, remove a1'],
] as const)
  test(title, (t) => {
    t.is(
      repairPlan(facts)
        .map((step) => Object.values(step).join(' '))
        .join(', '),
      expected,
    );
  });

const deadVoters = fc.subarray(voters.slice(1), { minLength: 1, maxLength: 2 });
const someSpares = fc.subarray(['x1', 'x2', 'x3']);

test('the status advises exactly the steps of the plan, and no dialog advises against an equal step', async (t) => {
  const property = fc.property(deadVoters, someSpares, (dead, spares) => {
    const facts = clusterWith(dead, spares);
    const steps = repairPlan(facts);
    const advised = judgeHealth(facts).reasons.flatMap(
      ({ remedy }) => /quorate members ([\w ]+)/.exec(remedy)?.[1] ?? [],
    );
    assert.deepEqual(new Set(advised), new Set(steps.map((step) => Object.values(step).join(' '))));
    assert.deepEqual(steps.flatMap((step) => Object.values(step).slice(1)).sort(), [...dead, ...spares]);
    for (const node of dead) {
      const others = dead.filter((id) => id !== node);
      for (const spare of spares)
        assert.doesNotMatch(adviceOf(facts, replacing(node, spare), others), new RegExp(`instead|${spare}`));
      const removal = adviceOf(facts, { workflow: 'remove', node }, others);
      assert.equal(removal.split('\n').length, dead.length);
      assert.equal(removal.includes('You can continue'), spares.length < dead.length);
    }
  });
  await t.notThrowsAsync(fc.assert(property, drawn(60)));
});

test('a voter behind a lost route is not given up, and needs no spare', (t) => {
  const facts = clusterWith([], ['x1'], ['n3']);
  t.like(repairStepOf(repairPlan(facts, { lost: ['n3'] }), 'x1'), { kind: 'join' });
  for (const during of [replacing('n3', 'x1'), { workflow: 'remove', node: 'n3' } as const])
    t.regex(adviceOf(facts, during), /^n3 runs behind a lost route\. [^\n]*$/);
});

/** The same cluster, with other fields in the leader's status. */
function withLeader(facts: ClusterFacts, change: (status: NodeStatus) => Partial<NodeStatus>): ClusterFacts {
  return factsOf(
    statusesOf(facts).map((status) => (status.node === 'n1' ? { ...status, ...change(status) } : status)),
    'demo',
  );
}
const planText = (facts: ClusterFacts): string =>
  repairPlan(facts)
    .map((step) => Object.values(step).join(' '))
    .join(', ');
const remedyOf = (facts: ClusterFacts, id: string): string =>
  judgeHealth(facts).reasons.find(({ node }) => node === id)?.remedy ?? '';

test('a member that is being replaced gets no second spare', (t) => {
  const facts = withLeader(clusterWith(['n4', 'n5', 'a1'], ['x1']), () => ({
    operation: 'o',
    operationNodes: ['n4', 'a1'],
  }));
  t.is(planText(facts), 'await n4, replace n5 x1, await a1');
  t.regex(remedyOf(facts, 'x1'), /If n5 will not return, and once the running operation is over/);
});

test('a spare with the id of a removed member has one job', (t) => {
  const withSpareOf = (protocol: NodeStatus['protocol']) =>
    factsOf([...statusesOf(clusterWith(['n4'], [])), { ...blankStatus('x1'), protocol }], 'demo');
  const reusing = withLeader(withSpareOf({ min: 1, max: 14 }), ({ raft }) => ({
    raft: raft && { ...raft, configuration: { ...raft.configuration, removed: ['x1'] } },
  }));
  t.regex(remedyOf(reusing, 'x1'), /^Keep it as a spare/);
});

test('no join is advised without a leader', (t) => {
  t.notRegex(remedyOf(clusterWith(['n1', 'n2', 'n3'], ['x1']), 'x1'), /members join|^$/);
});

test('a spare behind a lost route is taken last, and every advice names the route', (t) => {
  const cutOff = (spares: string[]) => {
    const natsServers = [{ name: 'far', address: 'far:4222', state: 'isolated' } as const];
    const facts = withLeader(clusterWith(['n4'], spares), () => ({ natsServers }));
    const nats = { server: 'far', name: 'far', servers: 3 };
    return factsOf(
      statusesOf(facts).map((each) => (each.node === 'x1' ? { ...each, nats } : each)),
      'demo',
    );
  };
  t.is(planText(cutOff(['x1', 'x2'])), 'replace n4 x2, join x1');
  const facts = cutOff(['x1']);
  const silent: Finding = { check: 'candidate-reachable', outcome: 'fail', sentence: '', remedy: 'Start it.' };
  const [advised] = withRepairAdvice([silent], { facts, during: replacing('n4', 'x1'), commands: shellCommands });
  for (const remedy of [remedyOf(facts, 'n4'), remedyOf(facts, 'x1'), advised?.remedy]) t.regex(remedy ?? '', /route/);
});

test('the dialog of a replacement leads to no other dialog, and a demotion gives no spare away twice', (t) => {
  const facts = clusterWith(['n4', 'n5'], ['x1']);
  t.notRegex(adviceOf(facts, replacing('n4', 'x1'), ['n5']), /quorate members/);
  t.regex(adviceOf(facts, { workflow: 'demote', node: 'n4' }), /^[^\n]*replace n4 x1$/);
});

test('a failed operation never advises the retry that returns its own record', (t) => {
  for (const code of Object.keys(errorTable).filter(isErrorCode))
    t.notRegex(
      advisedErrorOf({ ...failedJoin, error: new QuorateError(code).toWire() })?.remedy ?? '',
      /same request id/,
    );
});

test('a recovery is planned for the named survivor, or refused', async (t) => {
  const configuration = Object.assign({}, statusOf('n1').raft?.configuration, { voters });
  const plan = (node: string, lastIndexOfN2: number) => {
    const statuses = [1_000, lastIndexOfN2].map((lastIndex, at) =>
      statusOf(`n${at + 1}`, {
        raft: { configuration, lastIndex, role: 'pre-candidate', leader: null, hasQuorum: false, progress: [] },
      }),
    );
    const client = { collectStatus: async () => statuses, request: () => Promise.reject(new QuorateError('timeout')) };
    return planBeginning(client as unknown as ApiClient, { workflow: 'recover', node, leaveBehind: [] });
  };
  for (const node of ['n1', 'n2']) t.like(await plan(node, 1_000), { parameters: { node }, confirmation: node });
  await t.throwsAsync(plan('n3', 1_000), { code: 'not-found' });
  const refusal = await t.throwsAsync(plan('n2', 999), { code: 'better-survivor' });
  t.regex(toQuorateError(refusal).remedy, /recover n2 --leave-behind n1/);
});

test('a command of the palette stays on one line at every width', (t) => {
  for (let width = 24; width < 80; width++)
    t.regex(
      consoleLines('Start it, or fix its network. If it is lost: :replace ctrl-3 spare-1', width).join('\n'),
      /:replace ctrl-3 spare-1/,
    );
});
