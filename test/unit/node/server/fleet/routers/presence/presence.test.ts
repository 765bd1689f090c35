/** The presence of routers: which changes are published, by which member, and when none may be. */
import test from 'ava';
import type { Position } from '../../../../../../../messaging/index.js';
import { QuorateError } from '../../../../../../../messaging/wire/errors.js';
import type { Heartbeat, HelloRequest } from '../../../../../../../messaging/wire/schemas/router.js';
import { Presence } from '../../../../../../../node/server/fleet/routers/presence/presence.js';
import type { Standing } from '../../../../../../../node/server/fleet/routers/presence/router-record.js';

const options = { heartbeatMs: 1000, heartbeatsMissedMax: 3, reconnectGraceMs: 5000, routersMax: 3 };
const at = (index: number, epoch = 1): Position => ({ timeline: { id: `t${epoch}`, epoch }, indexType: 'raft', index });
const standing: Standing = { model: at(10), endpoints: at(2) };
const hello = (router: string, more: Partial<HelloRequest> = {}): HelloRequest => ({
  router,
  version: '1',
  protocol: { min: 1, max: 1 },
  indexTypes: ['raft'],
  position: null,
  incarnation: 1,
  ...more,
});
const beat = (router: string, more: Partial<Heartbeat> = {}): Heartbeat => ({
  v: 1,
  router,
  incarnation: 1,
  position: at(10),
  endpoints: at(2),
  controller: 'n1',
  protocolVersion: 1,
  version: '1',
  counters: {},
  ...more,
});

/** A member that tracks presence. `publish` acts as the leader, and notifies the other members. */
class Member {
  readonly presence = new Presence(options);
  publish(nowMs: number, ...others: readonly Member[]): readonly string[] {
    const transitions = this.presence.unpublished(nowMs);
    for (const { router, online } of transitions)
      for (const each of [this, ...others]) each.presence.published(router, online);
    return transitions.map(({ router, online }) => `${router} ${online ? 'online' : 'offline'}`);
  }
}

test('a router is online after its hello, and offline after missed heartbeats', (t) => {
  const leader = new Member();
  leader.presence.listened(0);
  leader.presence.hello(hello('r1'), null, 0);
  t.deepEqual(leader.publish(0), ['r1 online']);
  t.deepEqual(leader.publish(0), []);
  for (let nowMs = 500; nowMs <= 3000; nowMs += 500) leader.presence.listened(nowMs);
  t.deepEqual(leader.publish(3000), []);
  leader.presence.listened(3001);
  t.deepEqual(leader.publish(3001), ['r1 offline']);
  leader.presence.heartbeat(beat('r1'), standing, 3500);
  t.deepEqual(leader.publish(3500), ['r1 online']);
});

test('a new leader publishes only the presence changes that the old leader did not publish', (t) => {
  const [old, next] = [new Member(), new Member()];
  for (const each of [old, next]) for (const id of ['r1', 'r2']) each.presence.hello(hello(id), null, 0);
  t.deepEqual(old.publish(0, next), ['r1 online', 'r2 online']);
  // The old leader dies and r2 stops, so no member publishes that r2 is offline.
  for (let nowMs = 500; nowMs <= 5000; nowMs += 500) {
    next.presence.heartbeat(beat('r1'), standing, nowMs);
    next.presence.listened(nowMs);
  }
  t.deepEqual(next.publish(5000), ['r2 offline']);
});

test('a newly started leader publishes no online event for a router that it knows only from heartbeats', (t) => {
  const fresh = new Member();
  fresh.presence.heartbeat(beat('r1'), standing, 0);
  t.deepEqual(fresh.publish(0), []);
  fresh.presence.hello(hello('r2'), null, 0);
  t.deepEqual(fresh.publish(0), ['r2 online']);
  for (let nowMs = 500; nowMs <= 4000; nowMs += 500) fresh.presence.listened(nowMs);
  t.deepEqual(fresh.publish(4000), ['r1 offline', 'r2 offline']);
});

test('a member that was paused or disconnected waits for a grace period before it marks routers offline', (t) => {
  const paused = new Member();
  paused.presence.hello(hello('r1'), null, 0);
  paused.publish(0);
  paused.presence.listened(100);
  // The process was stopped for a minute, and resumes.
  paused.presence.listened(60_000);
  t.deepEqual(paused.publish(60_000), []);
  for (let nowMs = 60_500; nowMs <= 67_500; nowMs += 500) paused.presence.listened(nowMs);
  t.deepEqual(
    paused.publish(67_500),
    [],
    'what stopped this process may have stopped routers: they need time to come back',
  );
  for (let nowMs = 68_000; nowMs <= 70_000; nowMs += 500) paused.presence.listened(nowMs);
  t.deepEqual(paused.publish(70_000), ['r1 offline']);
  const cutOff = new Member();
  cutOff.presence.hello(hello('r1'), null, 0);
  cutOff.publish(0);
  cutOff.presence.listenAgain();
  cutOff.presence.listened(60_001);
  t.deepEqual(cutOff.publish(60_001), []);
  for (let nowMs = 60_500; nowMs <= 68_000; nowMs += 500) cutOff.presence.listened(nowMs);
  t.deepEqual(cutOff.publish(68_000), [], 'routers need time to come back');
  cutOff.presence.listened(68_500);
  t.deepEqual(cutOff.publish(68_500), ['r1 offline']);
});

test('a slow member keeps routers online that send heartbeats, and still detects a router that is gone', (t) => {
  const slow = new Member();
  slow.presence.listened(0);
  for (const id of ['r1', 'r2']) slow.presence.hello(hello(id), null, 0);
  slow.publish(0);
  // The member runs only every 1.9 s, and checks presence before it reads heartbeats. r1 seems silent for 3.8 s.
  let nowMs = 0;
  const seen: string[] = [];
  while (nowMs < 30_000) {
    nowMs += 1_900;
    slow.presence.listened(nowMs);
    seen.push(...slow.publish(nowMs));
    if (Math.round(nowMs / 1_900) % 2 === 0) slow.presence.heartbeat(beat('r1'), standing, nowMs);
  }
  t.deepEqual(seen, ['r2 offline']);
});

test('a router that announces its shutdown is offline at once', (t) => {
  const leader = new Member();
  leader.presence.hello(hello('r1'), null, 0);
  leader.publish(0);
  leader.presence.heartbeat(beat('r1', { leaving: true }), standing, 10);
  t.regex(leader.presence.unpublished(10)[0]?.message ?? '', /stopped/);
});

test('a late heartbeat from an earlier incarnation is ignored', (t) => {
  const leader = new Member();
  leader.presence.hello(hello('r1', { incarnation: 2 }), null, 0);
  leader.presence.heartbeat(beat('r1', { incarnation: 1, leaving: true }), standing, 10);
  t.deepEqual(leader.publish(10), ['r1 online']);
});

test('a refused router is shown with the reason, and is not online', (t) => {
  const leader = new Member();
  const refusal = new QuorateError('unsupported-version', 'too new').toWire();
  leader.presence.hello(hello('r1'), refusal, 0);
  t.deepEqual(leader.publish(0), []);
  t.like(leader.presence.views.view(standing, 5)[0], {
    id: 'r1',
    online: false,
    refused: { code: 'unsupported-version' },
    lastContactMs: 5,
  });
});

test('a router whose model or list of controllers is outdated for two heartbeats is told to send hello again', (t) => {
  const { presence } = new Member();
  presence.hello(hello('r1'), null, 0);
  t.is(presence.heartbeat(beat('r1', { position: at(10) }), { ...standing, model: at(11) }, 0), null);
  t.regex(presence.heartbeat(beat('r1', { position: at(10) }), { ...standing, model: at(12) }, 0) ?? '', /model/);
  t.is(presence.heartbeat(beat('r1', { position: at(12) }), { ...standing, model: at(13) }, 0), null);
  t.regex(presence.heartbeat(beat('r1', { position: at(900) }), { ...standing, model: at(1, 2) }, 0) ?? 'null', /null/);
  t.regex(presence.heartbeat(beat('r1', { position: at(900) }), { ...standing, model: at(1, 2) }, 0) ?? '', /model/);
  presence.heartbeat(beat('r1', { position: at(1, 2) }), { model: at(1, 2), endpoints: at(9) }, 0);
  t.regex(
    presence.heartbeat(beat('r1', { position: at(1, 2) }), { model: at(1, 2), endpoints: at(9) }, 0) ?? '',
    /list/,
  );
});

test('a router that learned of a new timeline at its hello gets a grace period before it is told to send hello again', (t) => {
  const { presence } = new Member();
  const coming = (nowMs: number) =>
    presence.heartbeat(beat('r1', { position: at(900) }), { ...standing, model: at(5, 2) }, nowMs);
  presence.hello(hello('r1'), null, 0, at(1, 2));
  t.deepEqual([0, 1000, 2000, 3000, 4000, 5000].map(coming), Array(6).fill(null));
  t.regex(coming(6000) ?? '', /model/, 'it may have lost that');
  presence.hello(hello('r1'), null, 6000, at(3, 2));
  t.is(coming(7000), null);
  t.regex(
    presence.heartbeat(beat('r1', { position: at(900) }), { ...standing, model: at(5, 3) }, 8000) ?? 'null',
    /null/,
    'a heartbeat of grace, as for every change',
  );
  t.regex(
    presence.heartbeat(beat('r1', { position: at(900) }), { ...standing, model: at(5, 3) }, 9000) ?? '',
    /model/,
    'of this history it was not told',
  );
  const other = new Member().presence;
  other.hello(hello('r1'), null, 0, at(9, 2));
  t.is(other.heartbeat(beat('r1', { position: at(3, 2) }), { ...standing, model: at(9, 2) }, 0), null);
  t.regex(
    other.heartbeat(beat('r1', { position: at(3, 2) }), { ...standing, model: at(9, 2) }, 1000) ?? '',
    /model/,
    'in its own history it is told as ever',
  );
});

test("a router is shown as in sync if it has reached the model's position, and not if it is behind or has no model", (t) => {
  const { presence } = new Member();
  presence.heartbeat(beat('r1', { position: at(10) }), standing, 0);
  presence.heartbeat(beat('r2', { position: at(9) }), standing, 0);
  presence.heartbeat(beat('r3', { position: null }), standing, 0);
  t.deepEqual(
    presence.views.view(standing, 0).map((view) => view.inSync),
    [true, false, false],
  );
});

test('a frozen router is not in sync once its heartbeat is overdue, nor when it wakes up far behind', (t) => {
  for (const [frozenMs, wakesAt] of [
    [1_000, 50],
    [1_000, 60],
    [2_500, 700],
  ] as const) {
    const { presence } = new Member();
    const later = { ...standing, model: at(1_200) };
    presence.listened(0);
    presence.heartbeat(beat('r1', { position: at(50) }), { ...standing, model: at(50) }, 0);
    for (let nowMs = 500; nowMs <= frozenMs; nowMs += 500) presence.listened(nowMs);
    t.is(presence.views.view(later, frozenMs)[0]?.inSync, frozenMs === 1_000);
    presence.heartbeat(beat('r1', { position: at(wakesAt) }), later, frozenMs);
    t.false(presence.views.view(later, frozenMs)[0]?.inSync);
  }
});

test('under constant writes, a router that keeps advancing is in sync, and a stalled router is not', (t) => {
  const { presence } = new Member();
  const inSync = (): readonly boolean[] =>
    presence.views.view({ ...standing, model: at(99) }, 0).map((view) => view.inSync);
  presence.heartbeat(beat('r1', { position: at(10) }), { ...standing, model: at(10) }, 0);
  t.deepEqual(inSync(), [true], 'it had all that there was when it was heard');
  presence.heartbeat(beat('r1', { position: at(19) }), { ...standing, model: at(20) }, 0);
  t.deepEqual(inSync(), [true], 'one change was on its way');
  presence.heartbeat(beat('r1', { position: at(19) }), { ...standing, model: at(30) }, 0);
  t.deepEqual(inSync(), [false], 'it has not moved since');
});

test('the number of tracked routers is limited, and a router that was published as offline is evicted to make room', (t) => {
  const { presence } = new Member();
  for (const id of ['r1', 'r2', 'r3', 'r4']) presence.hello(hello(id), null, 0);
  t.is(presence.known, 3);
  presence.heartbeat(beat('r2', { leaving: true }), standing, 1);
  presence.published('r2', false);
  presence.hello(hello('r4'), null, 2);
  t.deepEqual(
    presence.views.view(standing, 2).map((view) => view.id),
    ['r1', 'r3', 'r4'],
  );
});

test('routers are listed in pages, in the order of their ids, each once', (t) => {
  const presence = new Presence({ ...options, routersMax: 100 });
  const ids = Array.from({ length: 25 }, (_, index) => `r${(index * 7) % 25}`);
  for (const id of ids) presence.heartbeat(beat(id), standing, 0);
  const listed: string[] = [];
  for (;;) {
    const page = presence.views.idsAfter(listed.at(-1) ?? '', 4);
    listed.push(...page);
    if (page.length < 4) break;
  }
  t.deepEqual(
    listed,
    ids.toSorted((one, other) => (one < other ? -1 : 1)),
  );
  presence.heartbeat(beat('r00'), standing, 0);
  t.is(presence.views.idsAfter('r0', 1)[0], 'r00', 'one that came meanwhile is in its place');
});

test('if two processes use one router id, the second is refused for as long as the first is online', (t) => {
  const { presence } = new Member();
  const [first, copy] = [{ incarnation: 5 }, { incarnation: 7 }];
  presence.hello(hello('r1', first), null, 0);
  presence.heartbeat(beat('r1', first), standing, 100);
  presence.hello(hello('r1', copy), null, 200);
  t.false(presence.duplicates.isTwin({ router: 'r1', ...copy }), 'it may be the same one, started again');
  presence.heartbeat(beat('r1', copy), standing, 300);
  t.is(presence.heartbeat(beat('r1', first), standing, 1100), null, 'this may have been on its way');
  t.regex(presence.heartbeat(beat('r1', first), standing, 2100) ?? '', /another process/);
  t.true(presence.duplicates.isTwin({ router: 'r1', ...copy }));
  t.false(presence.duplicates.isTwin({ router: 'r1', ...first }));
  t.is(presence.online, 1);
  for (let nowMs = 2100; nowMs <= 6000; nowMs += 500) presence.listened(nowMs);
  t.false(presence.duplicates.isTwin({ router: 'r1', ...copy }), 'the first is gone');
  presence.hello(hello('r1', copy), null, 6100);
  t.false(presence.duplicates.isTwin({ router: 'r1', ...copy }), 'the second has taken over');
  t.deepEqual(presence.duplicates.duplicated(6100), []);
});

test('every further process with the id of a router is refused, and reported while it keeps asking', (t) => {
  const { presence } = new Member();
  presence.hello(hello('r1'), null, 0);
  for (const incarnation of [2, 3]) {
    presence.hello(hello('r1', { incarnation }), null, 100);
    for (const nowMs of [200, 300]) presence.heartbeat(beat('r1'), standing, nowMs);
  }
  t.deepEqual(
    [1, 2, 3].map((incarnation) => presence.duplicates.isTwin({ router: 'r1', incarnation })),
    [false, true, true],
  );
  t.deepEqual([presence.duplicates.duplicated(1_000), presence.duplicates.duplicated(100_000)], [['r1'], []]);
  presence.duplicates.twinHeard({ router: 'r1', incarnation: 3, position: null }, 90_000);
  t.deepEqual(presence.duplicates.duplicated(100_000), ['r1']);
});

test('a router that restarts or reconnects is not mistaken for a second process with the same id', (t) => {
  const { presence } = new Member();
  for (let life = 1; life <= 5; life += 1) {
    const nowMs = life * 1000;
    presence.hello(hello('r1', { incarnation: life }), null, nowMs);
    presence.hello(hello('r1', { incarnation: life }), null, nowMs + 100);
    // The last heartbeat of the previous incarnation arrives late.
    presence.heartbeat(beat('r1', { incarnation: life - 1 }), standing, nowMs + 200);
    presence.heartbeat(beat('r1', { incarnation: life }), standing, nowMs + 300);
    t.false(presence.duplicates.isTwin({ router: 'r1', incarnation: life }));
  }
  t.is(presence.online, 1);
});

test('a router on another timeline is not in sync, however high its index is', (t) => {
  const { presence } = new Member();
  for (const [id, position] of [
    ['r1', at(10)],
    ['r2', at(500, 5)],
    ['r3', at(500, 0)],
  ] as const)
    presence.heartbeat(beat(id, { position }), standing, 0);
  t.deepEqual(
    presence.views.view(standing, 0).map(({ inSync }) => inSync),
    [true, false, false],
  );
});

test('after a controller restarts, previously known routers are listed as offline, with the time of their last contact', (t) => {
  const [before, after] = [new Member().presence, new Member().presence];
  before.heartbeat(beat('r1'), standing, 1000);
  before.heartbeat(beat('r2'), standing, 3000);
  const known = before.lastHeard(4000, 1_000_000, 1);
  t.deepEqual(known, [{ id: 'r2', version: '1', protocolMax: 1, heardAt: 999_000 }]);
  after.recall(known, 50, 1_060_000);
  const [view] = after.views.view(standing, 50);
  t.like(view, { id: 'r2', online: false, version: '1', lastContactMs: 61_000 });
  // Another member publishes that r2 is online. This member has not listened long enough to contradict it.
  after.published('r2', true);
  t.deepEqual(after.unpublished(50), []);
  after.heartbeat(beat('r2'), standing, 60);
  t.is(after.online, 1);
  t.deepEqual(after.unpublished(60), []);
});

test('a router that connects with an existing model is not in sync until its contents are compared', (t) => {
  const presence = new Presence(options);
  presence.hello(hello('r1'), null, 0);
  presence.hello(hello('r2', { position: at(3) }), null, 0);
  for (const id of ['r1', 'r2', 'r3']) presence.heartbeat(beat(id), standing, 0);
  const compared: Standing = { ...standing, contentsOf: ({ isInherited }) => (isInherited ? 'checking' : undefined) };
  const open = { inSync: false, contents: 'checking' };
  t.like(presence.views.view(compared, 0), [{ inSync: true }, open, open]);
  t.like(presence.views.states(compared), { 'in-sync': 1, behind: 2 });
});

test('a router with a longer interval is offline after three of them, and a restarted member waits only for an answer', (t) => {
  const [presence, restarted] = [new Presence(options), new Presence(options)];
  let nowMs = 0;
  const listenUntil = (untilMs: number): void => {
    for (; nowMs <= untilMs; nowMs += 500) for (const each of [presence, restarted]) each.listened(nowMs);
  };
  presence.heartbeat(beat('r1', { keepaliveMs: 10_000 }), standing, 0);
  restarted.recall(presence.lastHeard(0, 0, 1), 0, 0);
  listenUntil(3_000);
  t.true(restarted.mayBeOnline('r1'));
  listenUntil(3_500);
  t.false(restarted.mayBeOnline('r1'));
  listenUntil(30_000);
  t.deepEqual([presence.online, restarted.mayBeOnline('r1')], [1, false]);
  listenUntil(30_500);
  t.is(presence.online, 0);
});

const loading = { position: null, protocolVersion: 10 };
const stalls: readonly (readonly [string, (second: number) => Partial<Heartbeat>, RegExp])[] = [
  ['is idle', () => ({}), /^$/],
  ['loads slowly', (second) => ({ ...loading, loadedBytes: second }), /^$/],
  [
    'loads again after a restart of its controller',
    (second) => ({ ...loading, link: 'congested', loadedBytes: second || 999 }),
    /^$/,
  ],
  ['catches up slowly', (second) => ({ position: at(Math.floor(second / 30)) }), /^$/],
  ['begins its load again and again', (second) => ({ ...loading, loadedBytes: second % 5 }), /breaks off/],
  ['never gets a missing change', () => ({ ...loading, position: at(9) }), /drops large packets/],
  ['has a full link', () => ({ ...loading, link: 'congested' }), /link is full/],
  ['reports no progress', () => ({ position: null }), /link breaks off/],
  ['restarts', (incarnation) => ({ ...loading, incarnation }), /keeps restarting/],
  ['gets unreadable answers', (badReplies) => ({ ...loading, counters: { badReplies } }), /cannot read/],
];
for (const [what, beatAt, cause] of stalls)
  test(`the finding about progress for a router that ${what}`, (t) => {
    const presence = new Presence(options);
    for (let nowMs = 0; nowMs <= 70_000; nowMs += 500) {
      presence.listened(nowMs);
      presence.heartbeat(beat('r1', beatAt(Math.floor(nowMs / 1000))), standing, nowMs);
      if (nowMs === 60_000) t.deepEqual(presence.views.stalled(), []);
    }
    t.regex(presence.views.stalled()[0]?.reason ?? '', cause);
    presence.heartbeat(beat('r1', { incarnation: 99 }), standing, 70_000);
    t.deepEqual(presence.views.stalled(), []);
  });

test('a router whose link is full has a further minute before it is offline', (t) => {
  const presence = new Presence(options);
  presence.heartbeat(beat('r1', { link: 'congested' }), standing, 0);
  for (let nowMs = 0; nowMs <= 63_000; nowMs += 500) presence.listened(nowMs);
  t.is(presence.online, 1);
  presence.listened(63_500);
  t.is(presence.online, 0);
});

/** A router with a long interval. `listen` returns how often it was asked for a heartbeat. */
function metered() {
  const presence = new Presence(options);
  presence.heartbeat(beat('r1', { keepaliveMs: 300_000 }), standing, 0);
  let nowMs = 0;
  const listen = (untilMs: number, model = at(10)): number => {
    let asked = 0;
    for (; nowMs <= untilMs; nowMs += 500) {
      presence.listened(nowMs, model);
      asked += [...presence.requests.takeDueProbes()].length;
    }
    return asked;
  };
  return { presence, listen };
}

test('a router with a long interval that ignores a change is behind, then offline, also after a restart', (t) => {
  const { presence, listen } = metered();
  t.is(listen(10_000), 0);
  t.is(listen(12_000, at(11)), 1);
  t.like(presence.views.view({ ...standing, model: at(11) }, 0), [{ online: true, inSync: false }]);
  const { storedChanges } = presence;
  listen(74_000, at(11));
  t.deepEqual([presence.online, presence.storedChanges], [0, storedChanges + 1]);
  const restarted = new Presence(options);
  restarted.recall(presence.lastHeard(0, 0, 1), 0, 0);
  t.like([...restarted.views.progress(standing)], [{ presence: 'offline' }]);
});

test('a router with a long interval that is asked stays online only if it answers', (t) => {
  for (const answers of [true, false]) {
    const { presence, listen } = metered();
    presence.requests.ask('r1', 'due');
    t.is(listen(1_000), 2);
    if (answers) presence.heartbeat(beat('r1', { keepaliveMs: 300_000 }), standing, 1_000);
    listen(3_500);
    t.is(presence.mayBeOnline('r1'), answers);
    t.is(listen(9_000), 0);
  }
});

test('a disabled router is awaited only as long as a live one needs to answer', (t) => {
  const { presence, listen } = metered();
  presence.refuse('r1', new QuorateError('hello-refused').toWire(), at(11));
  t.like([...presence.views.progress(standing)], [{ disabling: { isTold: false } }]);
  listen(3_500);
  t.like([...presence.views.progress(standing)], [{ disabling: undefined }]);
});

test('a router that only repeats its hello stays a finding while it is offline in between', (t) => {
  const presence = new Presence(options);
  for (let nowMs = 0; nowMs <= 430_000; nowMs += 500) {
    presence.listened(nowMs);
    if (nowMs <= 120_000 && nowMs % 30_000 === 0) presence.hello(hello('r1'), null, nowMs, at(10));
    if (nowMs !== 140_000) continue;
    t.is(presence.online, 0);
    t.regex(presence.views.stalled()[0]?.reason ?? '', /large packets/);
  }
  t.deepEqual(presence.views.stalled(), []);
});

test('a router that is enabled again is awaited as long as a live one needs to answer', (t) => {
  const { presence, listen } = metered();
  presence.refuse('r1', new QuorateError('hello-refused').toWire(), at(11));
  presence.enabled('r1');
  t.like([...presence.views.progress(standing)], [{ presence: 'unheard' }]);
  listen(3_500);
  t.like([...presence.views.progress(standing)], [{ presence: 'offline' }]);
});

test('a router of another cluster is not stalled, unless it has been adopted and still makes no progress', (t) => {
  const presence = new Presence({ ...options, lineage: () => ({ clusterId: 'own', succeeds: ['adopted'] }) });
  for (let nowMs = 0; nowMs <= 70_000; nowMs += 500) {
    presence.listened(nowMs);
    for (const clusterId of ['own', 'adopted', 'other'])
      presence.heartbeat(beat(clusterId, { clusterId, position: at(9) }), standing, nowMs);
  }
  t.deepEqual(
    presence.views.stalled().map(({ router }) => router),
    ['own', 'adopted'],
  );
});

test('a router counts as recently online for a day after its last message', (t) => {
  const hourMs = 3_600_000;
  const presence = new Presence(options);
  const known = [1, 23, 25].map((hours) => ({ id: `r${hours}`, version: '1', heardAt: (100 - hours) * hourMs }));
  presence.recall(known, 0, 100 * hourMs);
  t.is(presence.recentlyOnline, 2);
  presence.listened(2 * hourMs);
  t.is(presence.recentlyOnline, 1);
});

test('a router is silent unless it has said goodbye, or was lost during an outage of this member', (t) => {
  const { presence } = new Member();
  presence.listened(0);
  for (const id of ['lost', 'left', 'silent']) presence.hello(hello(id), null, 0);
  presence.listenAgain();
  presence.listened(500);
  presence.heartbeat(beat('left', { leaving: true }), standing, 500);
  presence.heartbeat(beat('silent'), standing, 500);
  for (let nowMs = 1_000; nowMs <= 30_000; nowMs += 500) presence.listened(nowMs);
  t.deepEqual(
    [...presence.views.progress(standing)].flatMap(({ id, isSilent }) => (isSilent ? id : [])),
    ['silent'],
  );
});
