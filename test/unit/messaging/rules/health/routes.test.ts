/** The rules for lost routes between NATS servers, from given statuses. */

import test from 'ava';
import * as fc from 'fast-check';
import type { ServerInfo } from 'nats';
import { type MoveFacts, serverWithLeader } from '../../../../../console/client/leader-search/leader-choice.js';
import { LeaderTracker } from '../../../../../console/client/leader-search/search.js';
import { quorumFinding } from '../../../../../console/deploy/plan/quorum-check.js';
import { judgeElsewhere } from '../../../../../console/operations/elsewhere.js';
import { factsOf } from '../../../../../console/session/cluster-view.js';
import type { ApiClient, RequestOptions } from '../../../../../messaging/clients/api/client.js';
import { hostsOf } from '../../../../../messaging/rules/health/judge/hosts.js';
import { judgeHealth } from '../../../../../messaging/rules/health/judge/judge.js';
import { countNatsServers, natsServersOf } from '../../../../../messaging/rules/health/judge/nats-servers.js';
import {
  canElect,
  type LostRoute,
  lostRoutesAmong,
  spareVotersOver,
} from '../../../../../messaging/rules/health/judge/routes.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { prioritiesOf } from '../../../../../node/server/cluster/leader/preference.js';
import { NatsServerList } from '../../../../../node/server/cluster/watch/nats-servers.js';
import { PeerWatch } from '../../../../../node/server/cluster/watch/peers.js';
import { Liveness } from '../../../../../node/server/fleet/routers/presence/liveness.js';
import type { Seen } from '../../../../../node/server/fleet/routers/presence/router-record.js';
import { natsStatusOf } from '../../../../../node/server/publish/nats-status.js';
import { testSeed } from '../../../../support/seed.js';
import { at, blankStatus, progressOf, statusOf } from '../../../../ui/console/fixtures.js';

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
  ['is preferred, and hears a majority', member('n1 +n2 +n3'), member('n2 +n1 -n3', { priority: 1 }), true],
  ['is preferred, but hears no majority', member('n1 +n2 +n3'), member('n2 -n1 -n3', { priority: 1 }), false],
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

const survivor = member('n3 -n1 -n2', leaderless);
const isolated = [{ address: 'a:4222', name: 's-n1', state: 'isolated' }] satisfies NodeStatus['natsServers'];
for (const [title, here, there, serversViewed, leader, warning] of [
  ['the leader answers elsewhere', survivor, members('n1, n2'), ['s-n3', 's-n1'], 'n1', /where n1 leads/],
  ['only blank controllers answer here', blankStatus('n4'), members('n1'), [], 'n1', /where n1 leads/],
  ['only a follower answers elsewhere', survivor, members('n2'), [], undefined, /^n2 answers/],
  ['that leader was left behind', { ...survivor, position: at(1, 2) }, members('n1'), [], undefined, /^n1 answers/],
  ['that leader is of another cluster', survivor, [member('n1', { clusterId: 'other' })], [], undefined, /^$/],
  [
    'the survivor reports an isolated server',
    { ...survivor, natsServers: isolated },
    [],
    [],
    undefined,
    /^n1 may be.*is lost/,
  ],
  ['one server of several was asked', survivor, [], ['s-n3'], undefined, /^n1 and n2 may be.*only one/],
  ['two other servers were asked', survivor, [], ['s-n3', 's-n4'], undefined, /^n1 and n2 may be.*only 2 of/],
  ['the server of one was asked', survivor, [], ['s-n3', 's-n1', 's-n4'], undefined, /^n2 may be/],
  ['blank controllers see two servers', blankStatus('n4'), [], ['a', 'b'], undefined, /^Members may be/],
  ['blank controllers see three servers', blankStatus('n4'), [], ['a', 'b', 'c'], undefined, /^$/],
  ['all servers were asked', survivor, [], ['s-n3', 's-n1', 's-n2'], undefined, /^$/],
] as const)
  test(`a second leader is judged if ${title}`, (t) => {
    const found = judgeElsewhere({ here: [here], there, serversViewed });
    t.is(found.leader?.node, leader);
    t.regex(found.warnings.join(), warning);
  });

function healthThrough(server: string, ...statuses: NodeStatus[]) {
  const facts = factsOf(statuses, 'demo');
  return judgeHealth({ ...facts, connection: { ...facts.connection, serversViewed: [server] } });
}

test('a view through one server says so before it advises a start', (t) => {
  t.regex(healthThrough('s-n3', survivor).reasons[0]?.remedy ?? '', /^This view is through one NATS server.*Start/);
  t.regex(healthOf(survivor).reasons[0]?.remedy ?? '', /^Start/);
});

test('a lost route to a server without a controller is named from both sides', (t) => {
  const sees = (text: string, state: 'up' | 'isolated') =>
    member(text, { natsServers: [{ address: 'd:4222', name: 'd', state }] });
  const followers = [sees('n2 +n1 +n3', 'up'), sees('n3 +n1 +n2', 'up')];
  for (const { reasons } of [
    healthOf(sees('n1 +n2 +n3', 'isolated'), ...followers),
    healthThrough('d', ...followers),
  ]) {
    t.regex(reasons[0]?.sentence ?? '', /d:4222 has no route to the server of n1/);
    t.notRegex(JSON.stringify(reasons), /Start /);
  }
  t.is(
    healthThrough('d', sees('n1 +n2 +n3', 'up'), ...followers).reasons.find(({ code }) => code === 'nats-route-lost'),
    undefined,
  );
});

test('a voter that hears a majority cannot be elected with a stale log', (t) => {
  const reports = [
    'n1 -n2 -n3 -n4 -n5',
    'n2 -n1 +n3 -n4 -n5',
    'n3 -n1 +n2 +n4 -n5',
    'n4 -n1 -n2 +n3 +n5',
    'n5 -n1 -n2 -n3 +n4',
  ];
  const withLogs = (...ends: number[]) =>
    canElect(
      reports.map((text, place) => member(text, { raft: { lastIndex: ends[place] } })),
      ['n1', 'n2', 'n3', 'n4', 'n5'],
    );
  t.false(withLogs(9, 9, 5, 5, 9));
  t.true(withLogs(9, 9, 9, 5, 9));
});

test('a balancer does not count as a server, and hides none', async (t) => {
  let behind = 'a';
  const list = new NatsServerList(async (address) => ({
    status: { address, name: address === 'lb:1' ? behind : address[0], state: 'up' },
    peers: [],
  }));
  const look = () => list.look({ expected: ['lb:1'], announced: ['a:1', 'b:1'], connected: null }, 0);
  const first = await look();
  behind = 'b';
  const second = await look();
  t.deepEqual(
    second.map(({ address }) => address),
    ['a:1', 'b:1'],
  );
  const other = first.map((each) =>
    each.discovered ? { ...each, address: 'a:1', name: 'a' } : { ...each, name: 'b' },
  );
  t.is(
    natsServersOf(factsOf([member('n1', { natsServers: first }), member('n2', { natsServers: other })], 'demo')).length,
    2,
  );
});

test('a command does not move to an unknown cluster while a repeated write is in flight', async (t) => {
  const attempt = Promise.withResolvers<RequestOptions>();
  const client = {
    request: (_verb: string, _params: unknown, options: RequestOptions) => new Promise(() => attempt.resolve(options)),
  } as ApiClient;
  const others = {
    mayReadBesideLeader: true,
    viewed: [],
    read: async () => [{ server: 'b', statuses: members('n1') }],
    moveTo: async () => {},
    close() {},
  };
  const tracker = new LeaderTracker({ client, others, timeoutMs: 10_000 });
  t.teardown(() => tracker.close());
  void tracker.client.request('model.create', { kind: 'service', name: 'web' });
  const { onRetry, onAttempt } = await attempt.promise;
  onRetry?.(new QuorateError('no-responders'));
  t.true(await tracker.moveToLeader([]));
  onAttempt?.();
  t.false(await tracker.moveToLeader([]));
});

test('only a router that falls silent together with another server gets time to move', (t) => {
  const liveness = new Liveness({ heartbeatMs: 1_000, heartbeatsMissedMax: 3, reconnectGraceMs: 0 });
  const isGone = (silentSince: number) => liveness.isGone({ silentSince, probe: {} } as Seen);
  const listenUntil = (untilMs: number): void => {
    for (let nowMs = liveness.listenedMs; nowMs <= untilMs; nowMs += 500) {
      liveness.advance(nowMs);
      liveness.noteLost(nowMs < 2_000 ? [] : ['n3']);
    }
  };
  listenUntil(10_000);
  t.deepEqual([isGone(1_000), isGone(3_000)], [false, true]);
  listenUntil(70_000);
  t.true(isGone(1_000));
});

test("a small max_payload of the command's own server is not blamed on the cluster", (t) => {
  const sentenceWith = (more: More) => {
    const facts = factsOf([member('n1', more), ...members('n2, n3')], 'demo');
    const { reasons } = judgeHealth({ ...facts, connection: { ...facts.connection, maxPayloadBytes: 1024 } });
    return reasons.find(({ code }) => code === 'nats-max-payload')?.sentence ?? '';
  };
  t.regex(sentenceWith({}), /^This command's own connection carries messages of up to 1024 bytes/);
  const natsServers = [{ address: 'a:4222', state: 'up' as const, maxPayloadBytes: 2048 }];
  t.regex(sentenceWith({ natsServers }), /^NATS accepts messages of up to 2048 bytes/);
});

const scattered = { nats: { server: 'id', name: 's-n1', servers: 3, raftServers: ['s-n2'] } };

test('scattered connections leave a cluster healthy, and qualify the advice if Raft stalls', (t) => {
  const healthy = healthOf(member('n1', scattered), ...members('n2, n3'));
  t.like(healthy, { level: 'ok', reasons: [{ code: 'nats-scattered' }] });
  const adviceWith = (more: More) =>
    healthOf(...['n1', 'n2', 'n3'].map((id) => member(id, { ...leaderless, ...more }))).reasons[0]?.remedy ?? '';
  t.regex(adviceWith(scattered), /can hide a lost route/);
  t.notRegex(adviceWith({}), /lost route/);
});

for (const [addresses, more, expected] of [
  [['lb'], {}, { up: 1, all: 'unknown' }],
  [['lb'], scattered, { up: 2, all: 'unknown' }],
  [['s-n1', 's-n2', 's-n3'], scattered, { up: 3, all: 3 }],
] as const)
  test(`at ${addresses.join()}, ${expected.up} of ${expected.all} servers are up`, (t) => {
    const natsServers = addresses.map((name) => ({ address: `${name}:1`, name, cluster: 'c', state: 'up' as const }));
    t.deepEqual(countNatsServers(factsOf([member('n1', { ...more, natsServers })], 'demo')), expected);
  });

test('two balancers are not taken for all servers', (t) => {
  const through = (...names: string[]): More => ({
    natsServers: names.map((name, at) => ({ address: `lb${at}:1`, name, cluster: 'c', state: 'up' })),
  });
  const statuses = [member('n1', through('s-n1', 's-n2')), member('n2', through('s-n2', 's-n1'))];
  t.deepEqual(countNatsServers(factsOf(statuses, 'demo')), { up: 2, all: 'unknown' });
});

test('with scattered connections, a voter without a status is no reserve', (t) => {
  t.is(healthOf(member('n1', scattered), ...members('n2, n3')).failuresSurvived, 1);
  t.is(healthOf(member('n1', scattered), member('n2')).failuresSurvived, 0);
  t.is(healthOf(...members('n1, n2')).failuresSurvived, 1);
});

test('a status counts servers, however many addresses each has', async (t) => {
  const names = fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1 });
  const counts = fc.property(names, (drawn) => {
    const watched = drawn.map((name, port) => ({ name, address: `host:${port}` }));
    const info = { server_id: 'id', cluster: 'c', connect_urls: watched.map(({ address }) => address) } as ServerInfo;
    return (
      natsStatusOf({ control: { info }, bulk: { info }, service: { info } }, watched)?.servers === new Set(drawn).size
    );
  });
  await t.notThrowsAsync(fc.assert(counts, { seed: testSeed() }));
});

test('with scattered connections, a voter without heartbeats may store entries until it has missed a write', (t) => {
  const verdict = (more: More, stalledMs: number, match: number): string => {
    const progress = [
      progressOf('n2', { active: false, lastContactMs: 4_000, match }),
      progressOf('n3', { stalledMs: 60_000 }),
    ];
    return healthOf(member('n1', { ...more, raft: { commit: 7, stalledMs, progress } }), member('n2')).sentence;
  };
  t.regex(verdict(scattered, 0, 7), /^UNCERTAIN/);
  for (const sentence of [verdict({}, 0, 7), verdict(scattered, 60_000, 7), verdict(scattered, 0, 6)])
    t.regex(sentence, /^NO WRITES/);
});
