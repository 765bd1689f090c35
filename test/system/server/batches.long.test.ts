/**
 * Writes that share a message: the API client against a real controller, and against one that does not support batches.
 */
import test from 'ava';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { apiResponseSchema, batchRequestsMax } from '../../../messaging/wire/schemas/api.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';

const subjects = subjectsOf('test');
/** Long timeouts prevent retries on a slow machine, so that messages can be counted. */
const patiently = { timeoutMs: 60_000, attemptMs: 60_000 };

const cluster = await startCluster({ controllers: 1 });
const create = (id: string, more = {}) =>
  cluster.api.request('model.create', { kind: 'service', id, name: id, ...more }, patiently);
const ids = (prefix: string, length: number) => Array.from({ length }, (_, number) => `${prefix}-${number}`);
const sizeOf = (body: unknown): number => (body as { requests?: unknown[] }).requests?.length ?? 1;

/** The number of requests in each message to the leader while `work` runs. */
async function messagesOf(work: () => Promise<unknown>): Promise<readonly number[]> {
  const sizes: number[] = [];
  const listener = cluster.connection.subscribe(subjects.apiTo('leader'), {
    callback: (_error, message) => void sizes.push(sizeOf(message.json())),
  });
  await work();
  await listener.drain();
  return sizes;
}

test.serial('concurrent writes are sent in batches, and each gets its own answer', async (t) => {
  const wanted = ids('many', batchRequestsMax + 6);
  const sizes = await messagesOf(async () => {
    const answers = await Promise.all(wanted.map((id) => create(id)));
    t.deepEqual(
      answers.map(({ entity }) => entity.id),
      wanted,
    );
    t.is(new Set(answers.map(({ position }) => position.index)).size, wanted.length);
  });
  t.deepEqual(sizes, [batchRequestsMax, 6]);
});

test.serial('a refused write does not affect the other writes of its batch', async (t) => {
  const writes = [
    create('first'),
    create('first'),
    create('not an id'),
    create('odd', { spec: { a: 1 } }),
    create('last'),
  ];
  const codes = await Promise.all(
    writes.map((write) => write.then(() => 'ok').catch((error) => toQuorateError(error).code)),
  );
  t.deepEqual(codes, ['ok', 'already-exists', 'invalid-request', 'invalid-entity', 'ok']);
});

test.serial('writes with different verbs are carried out in the order in which they were made', async (t) => {
  const target = { kind: 'service', id: 'ordered' };
  const update = (step: string) =>
    cluster.api.request('model.update', { ...target, patch: { tags: { step } } }, patiently);
  const remove = () => cluster.api.request('model.delete', target, patiently);
  const answers = await Promise.all([
    create('ordered'),
    update('a'),
    update('b'),
    remove(),
    create('ordered'),
    update('c'),
  ]);
  t.deepEqual(
    answers.map(({ entity }) => `${entity.version} ${entity.tags['step'] ?? '-'}`),
    ['1 -', '2 a', '3 b', '3 b', '1 -', '2 c'],
  );
});

test.serial('answers that do not fit into one message are asked for again, and nothing is done twice', async (t) => {
  const tags = Object.fromEntries(ids('tag', 60).map((key) => [key, 'x'.repeat(1_000)]));
  await create('large', { tags });
  const sizes = await messagesOf(async () => {
    const update = (step: string) =>
      cluster.api.request('model.update', { kind: 'service', id: 'large', patch: { tags: { step } } }, patiently);
    const answers = await Promise.all(ids('step', 30).map(update));
    t.deepEqual(
      answers.map(({ entity }) => entity.version),
      Array.from({ length: 30 }, (_, number) => number + 2),
    );
  });
  t.is(sizes[0], 30);
  t.true(sizes.length > 1);
});

test.serial('a long text keeps the byte order mark that begins it', async (t) => {
  await cluster.waitUntil(
    (statuses) => [...statuses.values()].every(({ gates }) => gates.includes('json-commands')),
    'commands to be JSON',
  );
  const tags = { note: `\uFEFF${'ü'.repeat(300)}` };
  t.deepEqual((await create('marked', { tags })).entity.tags, tags);
});

test.serial('a batch is refused as a whole if it is empty, is too long, or contains reads', async (t) => {
  const request = { v: 1, requestId: 'request-1', params: { kind: 'service', name: 'never' } };
  for (const [verb, length] of [
    ['model.create', 0],
    ['model.create', batchRequestsMax + 1],
    ['model.get', 2],
  ] as const) {
    const body = JSON.stringify({ v: 1, requests: Array.from({ length }, () => request) });
    const message = await cluster.connection.request(subjects.api('leader', 'test', verb), body, { timeout: 60_000 });
    t.like(apiResponseSchema.parse(message.json()), { ok: false, error: { code: 'invalid-request' } });
  }
  await t.throwsAsync(cluster.api.request('model.get', { kind: 'service', name: 'never' }), { code: 'not-found' });
});

test('the writes of a refused batch are sent one by one, and later writes are batched again', async (t) => {
  const nats = await startNatsServer();
  const connection = await openConnection({ servers: [nats.url], name: 'both' });
  const sizes: number[] = [];
  connection.subscribe(subjects.apiTo('leader'), {
    callback: (_error, message) => {
      const body = message.json<{ params?: unknown }>();
      sizes.push(sizeOf(body));
      const error = new QuorateError('invalid-request').toWire();
      const answer = body.params === undefined ? { ok: false, error } : { ok: true, result: { entity: body.params } };
      message.respond(JSON.stringify({ v: 1, node: 'n1', ...answer }));
    },
  });
  const client = createApiClient({ connection, cluster: 'test', from: 'test' });
  for (const names of [ids('first', 3), ids('second', 2)]) {
    const answers = await Promise.all(
      names.map((name) => client.request('model.create', { kind: 'service', name }, patiently)),
    );
    t.deepEqual(
      answers.map(({ entity }) => entity.name),
      names,
    );
  }
  t.deepEqual(sizes, [3, 1, 1, 1, 2, 1, 1]);
  await connection.close();
});
