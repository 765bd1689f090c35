/** A controller finds out about routers that it may have missed, and forgets deleted ones. On injected time. */
import test from 'ava';
import type { Heartbeat } from '../../../../../../../messaging/wire/schemas/router.js';
import { Keepalives } from '../../../../../../../node/server/fleet/routers/presence/keepalives.js';
import type { KnownRouter } from '../../../../../../../node/server/fleet/routers/presence/known.js';
import { Presence } from '../../../../../../../node/server/fleet/routers/presence/presence.js';
import { Roster } from '../../../../../../../node/server/fleet/routers/presence/roster.js';
import { RouterReports } from '../../../../../../../node/server/fleet/routers/reports.js';
import { written as position } from '../../../../../../support/reports.js';

const dayMs = 86_400_000;

function controllerOf(ids: readonly string[], stored: readonly KnownRouter[] = []) {
  const state = { nowMs: 0, leads: false, entities: new Set(ids), stored };
  const presence = new Presence({
    heartbeatMs: 5_000,
    heartbeatsMissedMax: 3,
    reconnectGraceMs: 0,
    routersMax: 100_000,
  });
  const model = {
    position: () => position,
    entities: () => [...state.entities].map((id) => ({ id })),
    entity: (_: string, id: string) =>
      state.entities.has(id) ? { id, spec: {}, updatedAt: Date.now() - dayMs } : undefined,
  } as never;
  const roster = new Roster({
    presence,
    keepalives: new Keepalives(),
    directed: {} as never,
    model,
    known: { read: () => stored, write: (routers) => Object.assign(state, { stored: routers }) },
    serves: () => true,
    isLeader: () => state.leads,
    now: () => state.nowMs,
  });
  /** Returns the routers that were asked in each second. */
  const run = (seconds: number) =>
    Array.from({ length: seconds }, () => {
      roster.tick();
      state.nowMs += 1_000;
      presence.listened(state.nowMs);
      for (const { router, online } of presence.unpublished(0)) presence.published(router, online);
      return [...presence.requests.takeDueProbes()];
    });
  const hear = (router: string, more: Partial<Heartbeat> = {}) =>
    presence.heartbeat(
      {
        v: 1,
        router,
        incarnation: 1,
        position,
        endpoints: position,
        controller: 'n1',
        protocolVersion: 10,
        version: '',
        counters: {},
        ...more,
      },
      { model: position, endpoints: position },
      state.nowMs,
    );
  const remove = (id: string) => state.entities.delete(id) && roster.changed({ id, tags: {} } as never);
  const reports = new RouterReports({ presence, model, now: () => state.nowMs } as never);
  const away = () => reports.longest('away', roster.missingFor());
  return { state, presence, roster, run, hear, remove, away };
}

const metered = { keepaliveMs: 300_000 };

test('after a start, only silent routers are asked, and they are unknown until they have had time to answer', (t) => {
  const { presence, run, hear } = controllerOf(['usual', 'metered', 'absent']);
  run(2);
  hear('usual');
  t.deepEqual(run(8).flat(), ['metered', 'absent']);
  hear('metered', metered);
  t.deepEqual([presence.mayBeOnline('absent'), presence.requests.isSettled], [true, false]);
  t.deepEqual(run(100).flat(), ['absent', 'absent']);
  t.deepEqual([presence.mayBeOnline('absent'), presence.requests.isSettled, presence.known], [false, true, 2]);
});

test('after a restart, the list is provisional until each stored router is heard or overdue', (t) => {
  const ids = ['early', 'late'];
  for (const [heard, settledAfterSeconds] of [
    [ids, 0],
    [['early'], 5],
  ] as const) {
    const { presence, run, hear } = controllerOf(
      ids,
      ids.map((id) => ({ id, version: '', heardAt: Date.now() })),
    );
    run(3);
    t.false(presence.requests.isSettled);
    for (const id of heard) hear(id);
    run(settledAfterSeconds);
    t.true(presence.requests.isSettled);
  }
});

test('a new leader asks the routers that are not online, and a member that reconnects also the quiet ones', (t) => {
  const { state, presence, roster, run, hear } = controllerOf(['metered', 'absent']);
  run(60);
  hear('metered', metered);
  state.leads = true;
  t.deepEqual([run(1).flat(), presence.mayBeOnline('absent')], [['absent'], false]);
  run(60);
  roster.interrupted();
  t.deepEqual([run(1).flat(), presence.mayBeOnline('absent')], [['metered'], true]);
});

test('10,000 routers are asked within seconds, but not at once', (t) => {
  const ids = Array.from({ length: 10_000 }, (_, at) => `r${at}`);
  for (const stored of [[], ids.map((id) => ({ id, version: '', heardAt: Date.now(), ...metered }))]) {
    const asked = controllerOf(ids, stored).run(14);
    t.deepEqual([new Set(asked.flat()).size, Math.max(...asked.map(({ length }) => length))], [10_000, 2_000]);
  }
});

test('a deleted router is forgotten once it has stopped, also by a member that missed the deletion', (t) => {
  const { state, presence, run, hear, remove } = controllerOf(['stopped', 'running']);
  run(1);
  hear('running');
  for (const id of ['stopped', 'never-registered']) hear(id, { leaving: true });
  run(10);
  const restarted = controllerOf([], state.stored);
  for (const id of ['stopped', 'running']) remove(id);
  const known = (of: Presence) =>
    [...of.views.summaries(0)].map(({ id }) => id).sort((one, other) => one.localeCompare(other));
  t.deepEqual(known(presence), ['never-registered', 'running']);
  run(20);
  restarted.run(20);
  t.deepEqual([known(presence), known(restarted.presence)], [['never-registered'], ['never-registered']]);
});

test('a router that has never connected keeps its time through a restart, once it has had time to show up', (t) => {
  const { run, away } = controllerOf(['new']);
  run(60);
  t.deepEqual(away(), { new: 60 });
  run(60);
  t.deepEqual(away(), { new: dayMs / 1_000 });
});

test('sites that were never installed do not displace an outage from the metrics', (t) => {
  const { run, hear, away } = controllerOf(['dark', ...Array.from({ length: 600 }, (_, at) => `new-${at}`)]);
  run(10);
  hear('dark');
  run(200);
  t.deepEqual([Object.keys(away()).length, away()['dark']], [500, 200]);
});
