/** The rules by which folders learn hosts, and by which the leader tests servers, on injected time. */
import test from 'ava';
import { entriesOfPlan, type KnownHosts, withKnownHosts } from '../../../../console/auth/folder/plan-file.js';
import { chooseLinks } from '../../../../console/auth/operator/leaf-links.js';
import { withLevel } from '../../../../console/auth/operator/revocations.js';
import { firstPlan, withHost, withoutHost } from '../../../../console/deploy/plan/plan.js';
import { changedHosts } from '../../../../messaging/rules/registers/host-register.js';
import { dayMs } from '../../../../messaging/util/time-units.js';
import { StandingProbes } from '../../../../node/server/cluster/watch/standing-probes.js';
import {
  type AuditResult,
  type AuditTarget,
  ServerAudit,
} from '../../../../node/server/fleet/enrolment/server-audit.js';

test('an old plan learns of added and removed hosts, and brings none back', (t) => {
  const old = firstPlan(['a', 'b']);
  const { plan } = withHost(old, { address: 'b', replaces: 'ctrl2' }, { identities: [], revoked: [] });
  const entries = entriesOfPlan(withoutHost(plan, 'ctrl2'));
  const rows: [Partial<KnownHosts>, string][] = [
    [{}, 'ctrl1 a,ctrl2 b'],
    [{ entries }, 'ctrl1 a,ctrl3 b'],
    [{ members: new Map([['ctrl3', 'c']]), isRevoked: (id) => id === 'ctrl2' }, 'ctrl1 a,ctrl3 c'],
    [{ members: new Map([['ctrl2', 'b']]), isRevoked: (id) => id === 'ctrl2' }, 'ctrl1 a,ctrl2 b'],
  ];
  for (const [known, wanted] of rows) {
    const { hosts } = withKnownHosts(old, {
      entries: [],
      members: new Map(),
      isRevoked: () => false,
      isIssuedTwice: () => false,
      ...known,
    });
    t.is(hosts.map(({ id, address }) => `${id} ${address}`).join(), wanted);
  }
  t.deepEqual(changedHosts(entries, entriesOfPlan(old)), []);
});

test('the revocation level rises only with revoked keys, and reaches the recorded one', (t) => {
  const forever = 253_402_300_799;
  const held = { a: forever, w: 5 };
  t.deepEqual(withLevel({}, {}, 'w'), {});
  t.like(withLevel({ a: forever }, { a: forever }, 'w'), { w: 1 });
  t.like(withLevel(held, held, 'w'), { w: 5 });
  t.like(withLevel(held, { ...held, b: forever }, 'w'), { w: 6 });
  t.like(withLevel(held, held, 'w', 9), { w: 9 });
});

function atOnce(_: number, run: () => void): () => void {
  run();
  return () => {};
}

function audited(target: AuditTarget) {
  const world = { ms: 0, pushed: 1, register: 1, server: 1, id: 'first', seen: {} as Partial<AuditResult> };
  const raised = new Map<string, string>();
  const audit = new ServerAudit(
    {
      clock: { now: () => world.ms, monotonicMs: () => world.ms, after: atOnce },
      alarms: { raise: (key, { code }) => void raised.set(key, code), clear: (key) => void raised.delete(key) },
    },
    {
      isLeading: () => true,
      read: () => ({
        targets: [target.leaf === undefined ? { ...target, id: world.id } : target],
        level: world.pushed,
      }),
      registerLevel: async () => world.register,
      idOf: async () => world.id,
      test: async (_, level) => ({ id: world.id, state: world.server < level ? 'outdated' : 'current', ...world.seen }),
    },
  );
  return async (seconds: number, change: Partial<typeof world> = {}): Promise<string> => {
    Object.assign(world, change);
    for (const end = world.ms + seconds * 1_000; world.ms < end; world.ms += 1_000) await audit.look();
    return [...raised.values(), ...(audit.untestedLeaves() ?? []).map((leaf) => `${leaf} untested`)].join();
  };
}

test('only a server that keeps accepting revoked keys raises the alarm', async (t) => {
  const after = audited({ url: 'a' });
  t.is(await after(900, { pushed: 0, server: 0 }), '', 'nothing is recorded yet');
  t.is(await after(10, { pushed: 1, server: 1 }), '');
  t.is(await after(4, { id: 'second', server: 0 }), '', 'it may still catch up');
  t.is(await after(6), 'revocations-missing');
  t.is(await after(70, { server: 1 }), '');
  t.is(await after(60, { register: 2 }), '', 'a push is under way');
  t.is(await after(70), 'revocations-missing');
  t.is(await after(70, { seen: { state: 'away' } }), '');
});

test("a leaf node's recorded certificate counts unless another is seen", async (t) => {
  const after = audited({ url: 'a', leaf: 'site', certificateExpiresAt: dayMs });
  t.is(await after(2, { seen: { state: 'away' } }), 'leaf-certificate-expires,site untested');
  t.is(await after(70, { seen: { certificateExpiresAt: 700 * dayMs } }), '');
});

test('a day of probes closes few connections, and a server that hangs is still noticed', async (t) => {
  let [ms, closed, hangs] = [0, 0, false];
  const after = (_: number, run: () => void) => {
    if (hangs) run();
    return () => {};
  };
  const probes = new StandingProbes({
    clock: { now: () => ms, monotonicMs: () => ms, after },
    async inspect(address) {
      closed += 1;
      return { status: { address, state: hangs ? 'down' : 'up' }, peers: [] };
    },
    connect: async () => ({ flush: async () => {}, close: async () => {}, isClosed: () => false }),
  });
  for (; ms < dayMs; ms += 5_000) await probes.inspect('a:4222', []);
  t.true(closed < 40, String(closed));
  hangs = true;
  t.like(await probes.inspect('a:4222', []), { status: { state: 'down' } });
});

test('a leaf node is tested within a minute of its restart, and otherwise every ten minutes', async (t) => {
  const after = audited({ url: 'a', leaf: 'site' });
  t.is(await after(2), '');
  t.is(await after(60, { id: 'second', server: 0 }), 'revocations-missing');
  t.is(await after(30, { server: 1 }), '');
  t.is(await after(500, { server: 0 }), '', 'only its id is read');
  t.is(await after(120), 'revocations-missing');
});

test('--drop-old keeps the link in use and later ones, and works while the leaf node is down', (t) => {
  const links = ['a', 'b', 'c'].map((publicKey, serial) => ({ publicKey, serial }));
  const rows = [
    ['', 'b', { used: 'b', later: ['c'] }],
    ['', undefined, { used: 'c', later: [] }],
    ['a', 'c', 'not-installed'],
    ['b', undefined, 'not-installed'],
    ['b', 'b', { used: 'b', later: ['c'] }],
    ['c', 'b', { used: 'c', later: [] }],
    ['ac', 'c', { used: 'c', later: [] }],
  ] as const;
  const chosen = (connected: string, own: string | undefined, others: 'absent' | 'unknown') =>
    chooseLinks(links, (key) => (connected.includes(key) ? 'connected' : others), own);
  for (const [connected, own, wanted] of rows) {
    t.deepEqual(chosen(connected, own, 'absent'), wanted);
    t.deepEqual(chosen(connected, own, 'unknown'), connected === '' ? 'unknown' : wanted, 'while a server is silent');
  }
});

test("a member's address replaces the planned one only if its id was issued twice", (t) => {
  const { plan } = withHost(firstPlan(['a']), { address: 'mine' }, { identities: [], revoked: [] });
  const known = { entries: [], members: new Map([['ctrl2', 'theirs']]), isRevoked: () => false };
  t.is(withKnownHosts(plan, { ...known, isIssuedTwice: () => true }).hosts[1]?.address, 'theirs');
  t.is(withKnownHosts(plan, { ...known, isIssuedTwice: () => false }).hosts[1]?.address, 'mine');
  const entries = [{ kind: 'host', name: 'ctrl2', revision: 0, address: 'never-joined' }] as const;
  const members = new Map([['ctrl2', 'mine']]);
  t.deepEqual(withKnownHosts(plan, { ...known, entries, members, isIssuedTwice: () => true }), plan);
});

test('a new leader begins its tests one at a time, and begins none after it has lost the leadership', async (t) => {
  const timers = new Map<number, () => void>();
  const after = (ms: number, run: () => void) => {
    timers.set(ms, run);
    return () => {};
  };
  let begun = 0;
  const looking = new ServerAudit(
    { clock: { now: () => 0, monotonicMs: () => 0, after }, alarms: { raise() {}, clear() {} } },
    {
      isLeading: () => begun < 2,
      read: () => ({ targets: [...'abc'].map((leaf) => ({ url: leaf, leaf })), level: 0 }),
      registerLevel: async () => 0,
      idOf: async () => undefined,
      async test() {
        begun += 1;
        return { state: 'current' };
      },
    },
  ).look();
  t.deepEqual([[...timers.keys()], begun], [[0, 100, 200], 0]);
  for (const run of timers.values()) run();
  await looking;
  t.is(begun, 2);
});
