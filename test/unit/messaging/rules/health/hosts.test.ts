/** The health of NATS servers and certificates, and the remedies for deployed hosts, from given statuses. */

import test from 'ava';
import { judgeHost } from '../../../../../console/deploy/flows/host-doctor.js';
import { credsFile } from '../../../../../console/deploy/host/layout.js';
import { deployedPlace } from '../../../../../console/deploy/host/own-place.js';
import type { Inspection } from '../../../../../messaging/nats/probes/server-inspector.js';
import { hostsOf } from '../../../../../messaging/rules/health/judge/hosts.js';
import { judgeHealth } from '../../../../../messaging/rules/health/judge/judge.js';
import { type ClusterFacts, heard, membersOf } from '../../../../../messaging/rules/health/judge/members.js';
import { shellCommands } from '../../../../../messaging/rules/health/word/commands.js';
import { configurationReasons } from '../../../../../messaging/rules/health/word/reasons.js';
import { absentHosts, isPushedAfter, pushedEntry } from '../../../../../messaging/rules/registers/host-register.js';
import { dayMs } from '../../../../../messaging/util/time-units.js';
import { supportedVersions } from '../../../../../messaging/wire/protocol.js';
import type { NatsServerStatus } from '../../../../../messaging/wire/schemas/hosts.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { discoveredKeptMs, NatsServerList, serversMax } from '../../../../../node/server/cluster/watch/nats-servers.js';
import { blankStatus, progressOf, startAt, statusOf } from '../../../../ui/console/fixtures.js';

const numbers = [1, 2, 3];
const server = (n: number, more: Partial<NatsServerStatus> = {}): NatsServerStatus => ({
  address: `h${n}:4222`,
  name: `h${n}`,
  state: 'up',
  ...more,
});
const down = { state: 'down' } as const;
const inDays = (days: number): number => startAt + days * dayMs;

function deployed(n: number, natsServers: NatsServerStatus[], more: Parameters<typeof statusOf>[1] = {}): NodeStatus {
  const members = numbers.map((each) => ({
    id: `n${each}`,
    name: '',
    version: '0.3.0',
    protocol: supportedVersions,
    addresses: [`tls://h${each}:4222`],
    addedAt: 0,
  }));
  const host = { name: `h${n}`, platform: 'systemd', freeBytes: 5e9 } as const;
  return statusOf(`n${n}`, { host, addresses: [`tls://h${n}:4222`], members, natsServers, ...more });
}

function factsOf(...statuses: NodeStatus[]): ClusterFacts {
  const nodes = new Map(statuses.map((status) => [status.node, heard(status, startAt)]));
  return {
    now: startAt,
    startedAt: null,
    cluster: 'c',
    connection: { up: true, since: 0, lastHeardAt: startAt },
    nodes,
  };
}

const healthWith = (...servers: NatsServerStatus[]) =>
  judgeHealth(factsOf(...numbers.map((n) => deployed(n, servers))));
const withoutN3 = { raft: { progress: [progressOf('n1'), progressOf('n2'), progressOf('n3', { active: false })] } };

test('the cluster survives as many failures as both its voters and its NATS servers do', (t) => {
  t.like(healthWith(server(1), server(2), server(3)), { level: 'ok', failuresSurvived: 1 });
  t.like(healthWith(server(1), server(2), server(3, down)), { level: 'warn', failuresSurvived: 1 });
  t.like(healthWith(server(1), server(2), server(3, { ...down, discovered: true })), { level: 'ok' });
  for (const state of ['down', 'isolated', 'untrusted'] as const)
    t.like(healthWith(server(1), server(2, down), server(3, { state })), { level: 'warn', failuresSurvived: 0 });
  t.is(healthWith(server(1), server(2, { name: 'h1' })).failuresSurvived, 0, 'two addresses of one server');
  t.like(healthWith(server(1, { address: '127.0.0.1:1' })), {
    sentence: 'Healthy: 3 of 3 voters, leader n1, survives 1 failure of a controller',
    failuresSurvived: 1,
  });
});

test('a dead host is named by controllers that have never heard it, with the commands of the deployment', (t) => {
  const servers = [server(1, { certificateExpiresAt: inDays(700) }), server(2), server(3, down)];
  const facts = factsOf(deployed(1, servers, withoutN3), deployed(2, servers));
  t.deepEqual(
    judgeHealth(facts).reasons.map(({ remedy }) => remedy),
    [
      'Start it (on h3: `systemctl start quorate-controller`), or fix its network. If it will not return, replace it: `quorate deploy add ADDRESS --replaces n3 --ssh USER`',
      'Start it (on h3: `systemctl start quorate-nats`), or fix its network.',
    ],
  );
  const [first, , dead] = hostsOf(facts);
  t.like(first, { host: 'h1', freeBytes: 5e9, certificateDays: 700, authorityDays: null, backup: 'off' });
  t.like(dead, { host: 'h3', version: '0.3.0', natsServer: down, freeBytes: null, backup: null });
  const alone = factsOf(deployed(2, servers, { raft: { hasQuorum: false, leader: null } }));
  t.regex(
    judgeHealth(alone).reasons[0]?.remedy ?? '',
    /^Start n1 and n3 on the original data \(on h1 and h3: `systemctl start/,
  );
});

test('the remedy for a dead pod uses kubectl', (t) => {
  const host = deployedPlace(
    { id: 'n1', nats: ['tls://quorate-nats-0.quorate-nats.edge.svc:4222'] },
    { POD_NAME: 'n1' },
  );
  const { reasons } = judgeHealth(factsOf(statusOf('n1', { host, ...withoutN3 }), statusOf('n2')));
  t.regex(reasons[0]?.remedy ?? '', /`kubectl --namespace edge describe pod n3`/);
});

test('a controller counts as deployed only with the key file and the unit of an installation', (t) => {
  const settings = { id: 'n1', nats: ['tls://[fd00::1]:4222'], credsFile };
  t.deepEqual(
    deployedPlace(settings, {}, () => true),
    { name: 'fd00::1', platform: 'systemd' },
  );
  t.is(
    deployedPlace(settings, {}, () => false),
    undefined,
  );
  t.is(
    deployedPlace({ ...settings, credsFile: 'other.creds' }, {}, () => true),
    undefined,
  );
});

test('certificates are reported 30 days ahead, once for all servers, with the command that renews them', (t) => {
  const reasonsAt = (days: number, authorityDays = 3_000) =>
    healthWith(
      ...numbers.map((n) =>
        server(n, { certificateExpiresAt: inDays(days), authorityExpiresAt: inDays(authorityDays) }),
      ),
    ).reasons;
  t.deepEqual(reasonsAt(31, 31), []);
  t.like(reasonsAt(30), [{ level: 'warn', remedy: 'Run `quorate deploy renew --ssh USER`.' }, undefined]);
  t.regex(reasonsAt(2)[0]?.sentence ?? '', /h1:4222, h2:4222 and h3:4222 expire in 2 days/);
  t.like(reasonsAt(-1), [{ level: 'bad' }]);
  t.regex(reasonsAt(700, 5)[0]?.remedy ?? '', /auth certificate --authority`, then `quorate deploy renew/);
});

test('doctor fails on a host whose controller or NATS server is down, and warns of its certificates', (t) => {
  const outcomes = (isRunning: boolean, more: Partial<NatsServerStatus>) =>
    judgeHost(isRunning, server(1, more), startAt).map(({ outcome }) => outcome);
  t.deepEqual(outcomes(false, down), ['fail', 'fail']);
  t.deepEqual(outcomes(true, { certificateExpiresAt: inDays(2), authorityExpiresAt: inDays(99) }), [
    'ok',
    'ok',
    'warn',
    'ok',
  ]);
});

test('doctor names a way to replace an expired certificate that needs no connection', (t) => {
  const findings = judgeHost(true, server(1, { state: 'untrusted', certificateExpiresAt: inDays(-1) }), startAt);
  t.regex(findings.at(-1)?.remedy ?? '', /deploy renew.*deploy plan.*deploy install/);
});

test('an announced server is missed for a day, unless it has moved or has never answered', async (t) => {
  const running = new Map([
    ['a:1', 'a'],
    ['alias:1', 'a'],
    ['b:1', 'b'],
    ['c:1', 'c'],
  ]);
  const list = new NatsServerList(async (address): Promise<Inspection> => {
    const name = running.get(address);
    return { status: { address, name, state: name === undefined ? 'down' : 'up' }, peers: [] };
  });
  const look = async (announced: string[] | null, atMs: number, expected = ['a:1']) =>
    (await list.look({ expected, announced, connected: null }, atMs)).map(
      ({ address, state }) => `${address} ${state}`,
    );
  t.deepEqual(await look([...running.keys(), 'private:1'], 0), ['a:1 up', 'b:1 up', 'c:1 up']);
  running.clear();
  running.set('moved:1', 'c');
  t.deepEqual(await look(['moved:1'], 1), ['a:1 down', 'moved:1 up', 'b:1 down']);
  t.deepEqual(await look([], discoveredKeptMs + 1), ['a:1 down', 'moved:1 up']);
  t.deepEqual(await look(null, discoveredKeptMs + 2, ['b:1']), ['b:1 down'], 'the members decide on deployed hosts');
  t.is(
    (
      await look(
        null,
        0,
        Array.from({ length: 99 }, (_, n) => `s${n}:1`),
      )
    ).length,
    serversMax,
  );
});

test('a host that was uninstalled is installed again, not started', (t) => {
  const servers = [server(1), server(2), server(3, down)];
  const { reasons } = judgeHealth(
    factsOf(deployed(1, servers, withoutN3), deployed(2, servers, { uninstalled: ['n3'] })),
  );
  t.like(reasons[0], { sentence: 'n3 (voter) was uninstalled.' });
  t.is(reasons.length, 2);
  for (const { remedy } of reasons) t.regex(remedy, /^\D*\(on h3: `quorate deploy install BUNDLE`\)/);
});

test('a leaf node that the leader could not test is named, and does not lower the health', (t) => {
  const servers = numbers.map((n) => server(n));
  const statuses = numbers.map((n) => deployed(n, servers, n === 1 ? { untestedLeaves: ['site'] } : {}));
  const { level, reasons } = judgeHealth(factsOf(...statuses));
  t.is(level, 'ok');
  t.regex(reasons[0]?.sentence ?? '', /could not test leaf node site/);
});

test('a host is absent from its removal as a member, or from its entry in the plan, until it is retired', (t) => {
  const planned = { kind: 'host', name: 'n2', revision: 0, address: 'h2' } as const;
  const retired = { kind: 'host', name: 'n2', revision: 1 } as const;
  const rows = [
    [[], [], ['n2'], ['n2']],
    [[planned], [], [], ['n2']],
    [[planned], [], ['n2'], ['n2']],
    [[planned], ['n2'], ['n2'], []],
    [[retired], [], ['n2'], []],
    [[pushedEntry('id')], [], [], []],
  ] as const;
  for (const [entries, members, removed, absent] of rows)
    t.deepEqual(absentHosts({ entries: [...entries], revocationLevel: 0 }, members, removed), [...absent]);
  const pushed = { entries: [pushedEntry('old')], revocationLevel: 0 };
  t.deepEqual([isPushedAfter(pushed, 'old'), isPushedAfter(pushed, 'new')], [true, false]);
});

test('the work that is left after a disaster is listed in notes, which leave the cluster healthy', (t) => {
  const servers = numbers.map((n) => server(n));
  const remediesWith = (more: Parameters<typeof statusOf>[1], ...others: NodeStatus[]): string => {
    const health = judgeHealth(factsOf(...numbers.map((n) => deployed(n, servers, more)), ...others));
    t.is(health.level, 'ok');
    return health.reasons.map(({ remedy }) => remedy).join();
  };
  const none = { absentHosts: [], isPushDue: false, hadBackups: false };
  const lost = { leftovers: { ...none, absentHosts: ['n4', 'n5'] } };
  t.is(remediesWith({}), '');
  t.regex(remediesWith(lost), /`quorate deploy remove n4 n5`/);
  const alone = deployed(1, servers, lost);
  const configuration = alone.raft && { ...alone.raft.configuration, voters: ['n1'] };
  const rows = membersOf(factsOf(alone));
  t.regex(
    (configuration && configurationReasons(factsOf(alone), configuration, rows, shellCommands)[0]?.remedy) ?? '',
    /^Remove the lost hosts.*add/,
  );
  t.regex(remediesWith(lost, blankStatus('n4')), /`quorate deploy remove n5`/);
  t.regex(remediesWith({ leftovers: { ...none, isPushDue: true } }), /`quorate auth push`/);
  const leftovers = { ...none, hadBackups: true };
  const backup = { directory: '', everyMs: 1, keep: 1, last: null, failure: null, nextAt: 0 };
  t.regex(remediesWith({ leftovers, backup: null }), /node\.backup\.every/);
  t.is(remediesWith({ leftovers, backup }), '');
  const held = { lastTerm: 1, lastIndex: 1, commit: 1, entities: 0, lastChangeAt: null, voters: [] };
  t.regex(remediesWith({ held }), /`quorate restore FILE`/);
  t.is(remediesWith({ held: { ...held, lastChangeAt: startAt } }), '');
});
