/** The rules for lost routes between NATS servers, from given statuses. */

import test from 'ava';
import { quorumFinding } from '../../../console/deploy/quorum-check.js';
import { type MoveFacts, serverWithLeader } from '../../../console/leader-search/leader-choice.js';
import { factsOf } from '../../../console/session/cluster-view.js';
import { hostsOf } from '../../../messaging/rules/health/hosts.js';
import { judgeHealth } from '../../../messaging/rules/health/judge.js';
import { type LostRoute, lostRoutesAmong, spareVotersOver } from '../../../messaging/rules/health/routes.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { prioritiesOf } from '../../../node/server/leader/preference.js';
import { NatsServerList } from '../../../node/server/watch/nats-servers.js';
import { PeerWatch } from '../../../node/server/watch/peers.js';
import { progressOf, statusOf } from '../../ui/console/fixtures.js';

type More = Parameters<typeof statusOf>[1];

/** `n1 +n2 -n3` hears n2, and misses n3. */
function member(text: string, more: More = {}): NodeStatus {
  const [node = '', ...reports] = text.split(' ');
  const peers = reports.map((each) => ({ node: each.slice(1), heard: each[0] === '+', server: `s-${each.slice(1)}` }));
  return statusOf(node, { peers, nats: { server: 'id', name: `s-${node}`, servers: 3 }, ...more });
}
const members = (text: string): NodeStatus[] => text.split(', ').map((each) => member(each));
const healthOf = (...statuses: NodeStatus[]) => judgeHealth(factsOf(statuses, 'demo'));
const silentToLeader = (lastContactMs: number): More => ({
  raft: { progress: [progressOf('n3', { active: false, lastContactMs })] },
});
const leaderless = { raft: { role: 'pre-candidate', leader: null, hasQuorum: false, progress: [] } } satisfies More;

for (const [title, statuses, expected] of [
  ['all hear each other', members('n1 +n2 +n3, n2 +n1 +n3, n3 +n1 +n2'), ''],
  ['a member is dead', members('n1 +n2 -n3, n2 +n1 -n3'), ''],
  ['a member has just returned', members('n1 +n2 -n3, n2 +n1, n3'), ''],
  ['nobody reports', members('n1, n2, n3'), ''],
  ['a third member hears it', members('n1 +n2 -n3, n2 +n1 +n3'), 'n1,n3'],
  ['both miss each other', members('n2 -n3, n3 -n2'), 'n2,n3'],
  ['only one direction works', members('n2 -n3, n3 +n2'), 'n2,n3'],
  ['the witness is of another cluster', [member('n1 -n3'), member('n2 +n3', { clusterId: 'other' })], ''],
  ['only its statuses reach the leader', [member('n1 +n3', silentToLeader(9_000))], 'n1,n3'],
  ['it has only just died', [member('n1 +n3', silentToLeader(2_000))], ''],
  ['both use one server', [member('n1 -n3'), member('n3 -n1', { nats: member('n1').nats })], ''],
] as const)
  test(`lost routes if ${title}`, (t) => {
    t.is(
      lostRoutesAmong(statuses)
        .flat()
        .map(({ node }) => node)
        .join(),
      expected,
    );
  });

test('a majority counts only if one of its voters hears the others', (t) => {
  const routeOf = ([one = '', other = '']: string): LostRoute => [
    { node: one, server: one },
    { node: other, server: other },
  ];
  for (const [lost, able, voters, spare] of [
    [[], 'abc', 3, 1],
    [['ac'], 'abc', 3, 0],
    [['ac'], 'ac', 3, -1],
    [['ab', 'ac', 'bc'], 'abc', 3, -1],
    [['ax'], 'abc', 3, 1],
    [['ac'], 'abcde', 5, 2],
    [['ac', 'ab'], 'abcde', 5, 1],
  ] as const)
    t.is(spareVotersOver(lost.map(routeOf), [...able], voters), spare, `${lost} of ${able}`);
});

test('a lost route between followers is a warning, also for stopping the leader, and shows on both hosts', (t) => {
  const statuses = members('n1 +n2 +n3, n2 +n1 -n3, n3 +n1 -n2');
  const health = healthOf(...statuses);
  t.like(health, { level: 'warn', takesWrites: true, failuresSurvived: 0 });
  t.regex(health.reasons[0]?.sentence ?? '', /no route between the NATS servers of n2 \(s-n2\) and n3 \(s-n3\)/);
  t.deepEqual(
    hostsOf(factsOf(statuses, 'demo')).map(({ noRouteTo }) => noRouteTo),
    [[], ['n3'], ['n2']],
  );
  const stop = (id: string) =>
    quorumFinding(id, statuses[0]?.raft?.configuration, health.ableVoters, statuses, false).outcome;
  t.deepEqual(['n1', 'n2'].map(stop), ['warn', 'ok']);
});

test('nobody is told to start or give up a member behind an isolated server, but a dead one keeps its advice', (t) => {
  const withoutN3 = { raft: { progress: [progressOf('n1'), progressOf('n2'), progressOf('n3', { active: false })] } };
  for (const state of ['isolated', 'up'] as const) {
    const natsServers = [{ address: 'h3:4222', name: 's-n3', state }];
    for (const { reasons } of [
      healthOf(member('n1 +n2 -n3', { ...withoutN3, natsServers }), member('n2 +n1 -n3')),
      healthOf(member('n1 -n2 -n3', { ...leaderless, natsServers })),
    ]) {
      t.is(/no route/.test(reasons[0]?.sentence ?? ''), state === 'isolated');
      t.is(/recover|remove n3/.test(JSON.stringify(reasons)), state === 'up');
    }
  }
});

for (const [title, leader, other, handsOver] of [
  ['hears more', member('n1 +n2 -n3'), member('n2 +n1 +n3'), true],
  ['hears as many', member('n1 +n2 -n3'), member('n2 +n1 -n3'), false],
  ['does not report', member('n1 +n2 -n3'), member('n2'), false],
  ['heard a returning member first', member('n1 +n2'), member('n2 +n1 +n3'), false],
  ['hears only a learner more', member('n1 +n2 +n3 -n4'), member('n2 +n1 +n3 +n4'), false],
  ['has a lower priority', member('n1 +n2 -n3', { priority: 1 }), member('n2 +n1 +n3'), false],
] as const)
  test(`the leader ${handsOver ? 'hands over' : 'stays'} if a voter ${title}`, (t) => {
    const priorities = prioritiesOf([leader, other], false, new Set(), leader);
    t.is(Number(priorities.get('n2')) > Number(priorities.get('n1')), handsOver);
  });

test('a member reports only lasting contact and silence, and does not count its own pauses', (t) => {
  const watch = new PeerWatch(8);
  let nowMs = 0;
  const after = (seconds: number, isHeard: boolean, stepMs = 1_000) => {
    for (let count = 0; count < seconds; count += 1) {
      nowMs += stepMs;
      watch.echoed(nowMs);
      if (isHeard) watch.heard({ node: 'n2' });
    }
    return watch.report(['n2'], nowMs)[0]?.heard;
  };
  const reports = [
    after(3, true),
    after(4, true),
    after(1, false, 60_000),
    after(3, false),
    after(2, false),
    after(1, true),
  ];
  t.deepEqual(reports, [undefined, true, undefined, undefined, false, undefined]);
  t.true(after(7, true));
  t.deepEqual(watch.report(['n2'], nowMs + 9_000), [], 'the first status after a pause');
});

const onEpoch = (node: string, epoch: number, more: More = {}) =>
  statusOf(node, { position: { timeline: { id: `t${epoch}`, epoch }, indexType: 'raft', index: 1 }, ...more });
const [leader, cutOff] = [onEpoch('n1', 2), onEpoch('n3', 2, leaderless)];
const stranger = onEpoch('n1', 2, { clusterId: 'other' });
const moves: readonly (readonly [string, Partial<MoveFacts>, readonly NodeStatus[], boolean])[] = [
  ['its own leader, with a change in doubt', { here: [cutOff], mayHaveChanged: true }, [leader], true],
  ['the leader that it has seen', { leaderSeen: leader, mayHaveChanged: true }, [leader], true],
  ['its own leader beside a stranger', { here: [cutOff] }, [leader, stranger], true],
  ['the only cluster, before any change', {}, [leader], true],
  ['a restored cluster, before any change', { here: [cutOff] }, [onEpoch('n1', 3)], true],
  ['a restored cluster, with a change in doubt', { here: [cutOff], mayHaveChanged: true }, [onEpoch('n1', 3)], false],
  ['another timeline than it has seen', { leaderSeen: leader }, [onEpoch('n1', 3)], false],
  ['an unseen cluster, with a change in doubt', { mayHaveChanged: true }, [leader], false],
  ['one of two unseen clusters', {}, [leader, stranger], false],
  ['another cluster', { here: [cutOff] }, [stranger], false],
  [
    'members that a recovery has left behind',
    { leaderSeen: leader, here: [onEpoch('n3', 3, leaderless)] },
    [leader],
    false,
  ],
  ['a replaced cluster', { leaderSeen: leader }, [leader, { ...stranger, succeeds: [leader.clusterId ?? ''] }], false],
  ['a server without a leader', { here: [cutOff] }, [onEpoch('n2', 2)], false],
  ['anywhere while it hears a leader', { here: [leader] }, [leader], false],
];
for (const [title, facts, answers, doesMove] of moves)
  test(`a command ${doesMove ? 'moves' : 'does not move'} to ${title}`, (t) => {
    const elsewhere = answers.map((status, at) => ({ server: `s${at}`, statuses: [status] }));
    const chosen = serverWithLeader({ leaderSeen: undefined, mayHaveChanged: false, here: [], elsewhere, ...facts });
    t.is(chosen, doesMove ? 's0' : undefined);
  });

test('a server is isolated if it shares only a third peer with the own one', async (t) => {
  const at = (name: string, ...others: string[]) => ({
    status: { address: `${name}:4222`, name, state: 'up' as const },
    peers: [name, ...others],
  });
  const stateOf = async (probed: ReturnType<typeof at>) =>
    (
      await new NatsServerList(async () => probed).look(
        { expected: ['c:4222'], announced: null, connected: at('a', 'b') },
        0,
      )
    )[0]?.state;
  t.deepEqual([await stateOf(at('c', 'b')), await stateOf(at('b', 'a', 'c'))], ['isolated', 'up']);
});
