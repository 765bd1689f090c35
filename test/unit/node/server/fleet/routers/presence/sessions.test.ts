/** Tests a controller's record of when a router was lost or stuck. */
import test from 'ava';
import type { Position } from '../../../../../../../messaging/index.js';
import type { Heartbeat } from '../../../../../../../messaging/wire/schemas/router.js';
import { Presence } from '../../../../../../../node/server/fleet/routers/presence/presence.js';

const at = (index: number): Position => ({ timeline: { id: 't', epoch: 1 }, indexType: 'raft', index });

function tracked() {
  const presence = new Presence({ heartbeatMs: 1000, heartbeatsMissedMax: 3, reconnectGraceMs: 5000, routersMax: 3 });
  let nowMs = 0;
  const standing = (model: number) => ({ model: at(model), endpoints: null });
  const pass = (ms: number, model: number): void => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 250) presence.listened(nowMs + 250, at(model));
  };
  const beat = (model: number, applied: number, more: Partial<Heartbeat> = {}): void => {
    const report = { position: at(model), applied: { position: at(applied), rejected: [], rejectedCount: 0 } };
    const sender = { v: 1, router: 'a', incarnation: 1, controller: 'n1', protocolVersion: 1, version: '1' };
    presence.heartbeat({ ...sender, endpoints: null, counters: {}, ...report, ...more }, standing(model), nowMs);
    pass(1000, model);
  };
  const view = (model: number) => presence.views.view(standing(model), nowMs)[0];
  return { beat, pass, view, ended: () => [...presence.views.progress(standing(1))][0]?.ended };
}

test('a router is stuck after a minute without progress, but not while it trails constant writes', (t) => {
  const { beat, view } = tracked();
  for (let model = 2; model <= 100; model += 1) beat(model, model - 1);
  t.is(view(100)?.stuck, undefined);
  for (let second = 0; second < 62; second += 1) beat(100, 99);
  t.like(view(100), { stuck: true, inSync: false });
  beat(100, 100);
  t.like(view(100), { stuck: undefined, inSync: true });
});

test('a restart and a silence each end a session, with its last report', (t) => {
  const { beat, pass, ended } = tracked();
  beat(5, 5);
  beat(6, 6, { incarnation: 2 });
  pass(5000, 7);
  t.like(ended(), [
    { cause: 'restarted', from: at(5), until: at(6), applied: { position: at(5) } },
    { cause: 'offline', from: at(6), until: at(7), applied: { position: at(6) } },
  ]);
});

test('a router is not stuck on a change that has not reached it', (t) => {
  const { beat, view } = tracked();
  for (let second = 0; second < 62; second += 1) beat(100, 99, { position: at(99) });
  t.like(view(100), { stuck: undefined, inSync: false });
});
