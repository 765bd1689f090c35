/**
 * An import continues while the cluster answers other requests, however late one answer is. It stops when all answers
 * stop.
 */
import test from 'ava';
import { runImport } from '../../../../../console/change/reconcile/run-import.js';
import type { ApiClient, Entity } from '../../../../../messaging/index.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { commandIdOf } from '../../../../../node/model/index.js';

const wanted = ['a', 'b', 'c'].map((id) => {
  const about = { kind: 'service', id, name: id, tags: {}, spec: {} };
  const entity: Entity = { ...about, version: 1, createdAt: 1, updatedAt: 1 };
  return { ...about, entity };
});

/** A cluster that leaves the first `lost` requests for the service a without an answer. */
function clusterThatLoses(lost: number, others: 'answered' | 'lost') {
  const asked: string[] = [];
  const request = async (_verb: string, { entity }: { entity: Entity }, options: { requestId: string }) => {
    if (entity.id === 'a') asked.push(options.requestId);
    const isLost = entity.id === 'a' ? asked.length <= lost : others === 'lost';
    if (!isLost) return { existed: false, position };
    // The request times out only after the other requests were answered.
    await new Promise((resolve) => setImmediate(resolve));
    throw new QuorateError('timeout');
  };
  return { asked, client: { request } as unknown as ApiClient };
}
const options = { signal: new AbortController().signal, onProgress: () => undefined, total: 3 };
const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 7 } as const;

test('a request that times out is retried with the same request id while other requests are answered', async (t) => {
  const { asked, client } = clusterThatLoses(1, 'answered');
  t.deepEqual(await runImport([wanted], { ...options, client }), {
    imported: 3,
    existed: 0,
    refused: [],
    written: position,
  });
  t.is(asked.length, 2);
  t.is(new Set(asked).size, 1);
});

test('an import stops when nothing is answered, and says how to continue', async (t) => {
  const { client } = clusterThatLoses(9, 'lost');
  const error = await t.throwsAsync(runImport([wanted], { ...options, client }), { instanceOf: QuorateError });
  t.regex(error.message, /stopped after at least 0 of 3 entities/);
  t.regex(error.remedy, /same import again: it continues where it stopped/);
});

test('the changes of an import count as one command, so that they are undone together', async (t) => {
  const ids: string[] = [];
  const request = async (_verb: string, _params: unknown, { requestId }: { requestId: string }) => {
    ids.push(requestId);
    return { existed: false, position };
  };
  await runImport([wanted], { ...options, client: { request } as unknown as ApiClient });
  t.is(new Set(ids).size, 3);
  t.is(new Set(ids.map((requestId) => commandIdOf({ requestId }))).size, 1);
});
