/** The position that a command with many writes waits for. */
import test from 'ava';
import { Writes } from '../../../../../console/change/reconcile/run-writes.js';
import type { Position } from '../../../../../messaging/wire/position.js';

test('the last change of a command is on the newest timeline, although its index is lower', async (t) => {
  const legacy: Position = { timeline: { id: 'alone', epoch: 1 }, indexType: 'legacy', index: 900 };
  const raft: Position = { timeline: { id: 'cluster', epoch: 2 }, indexType: 'raft', index: 7 };
  const items = [legacy, raft, { ...legacy, index: 901 }].map((position) => ({ kind: 'service', position }));
  const writes = new Writes({ signal: new AbortController().signal, onProgress: () => undefined });
  await writes.run<(typeof items)[number]>([items], async ({ position }) => position);
  t.deepEqual(writes.position, raft);
});
