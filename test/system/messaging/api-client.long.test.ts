/** Tests the API client on a real nats-server, against a leader that the test impersonates. */
import { mock } from 'node:test';
import test from 'ava';
import { withRequestIds } from '../../../console/session/request-ids.js';
import type { ForeignConnection } from '../../../messaging/clients/api/client.js';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { startNatsServer } from '../../support/nats.js';
import { runQuorate } from '../../support/process.js';
import { eventually } from '../../support/wait.js';

const cluster = 'test';
const operation = '01a1fd4f-dd92-701d-9fb2-ffcd3d21ac22';

test('with `retry: false`, a request is sent once, however long its timeout is', async (t) => {
  const connection = await openConnection({ servers: [(await startNatsServer()).url], name: 'client' });
  t.teardown(() => connection.close());
  let attempts = 0;
  const options = { retry: false, timeoutMs: 3_600_000, onRetry: () => void attempts++ };
  const client = createApiClient({ connection, cluster, from: 'test' });
  await t.throwsAsync(client.request('members.list', {}, options), { code: 'no-responders' });
  t.is(attempts, 1);
});

test.serial(
  'a client in backoff retries at once, with the same request id, when a new leader is announced',
  async (t) => {
    const server = await startNatsServer();
    const [connection, leader] = await Promise.all([
      openConnection({ servers: [server.url], name: 'client' }),
      openConnection({ servers: [server.url], name: 'leader' }),
    ]);
    const subjects = subjectsOf(cluster);
    let requests = 0;
    let isLeading = false;
    const ids = new Set<string>();
    leader.subscribe(subjects.apiTo('leader'), {
      callback: (_error, message) => {
        requests += 1;
        ids.add((message.json() as { requestId: string }).requestId);
        const error = new QuorateError(isLeading ? 'not-found' : 'transferring').toWire();
        message.respond(JSON.stringify({ v: 1, ok: false, node: 'n1', error }));
      },
    });
    await leader.flush();
    const client = createApiClient({ connection, cluster, from: 'test' });
    // No timer fires, so only the announcement can end the backoff.
    mock.timers.enable({ apis: ['setTimeout'] });
    t.teardown(() => mock.timers.reset());
    const backoff = Promise.withResolvers<unknown>();
    const options = { timeoutMs: 3_600_000, onRetry: backoff.resolve };
    const refused = t.throwsAsync(client.request('operation.get', { id: operation }, options), { code: 'not-found' });
    await backoff.promise;
    await connection.flush();
    isLeading = true;
    leader.publish(subjects.event('cluster.leadership.gained'), leadershipGained(0));
    await refused;
    t.deepEqual([requests, ids.size], [2, 1]);
    mock.timers.reset();
    await Promise.all([connection.close(), leader.close()]);
    await server.stop();
  },
);

test('a last attempt that the deadline cuts short does not hide why the earlier ones failed', async (t) => {
  const server = await startNatsServer();
  const connection = await openConnection({ servers: [server.url], name: 'client' });
  let requests = 0;
  connection.subscribe(subjectsOf(cluster).apiTo('leader'), {
    callback: (_error, message) => {
      requests += 1;
      const error = new QuorateError('transferring').toWire();
      if (requests === 1) message.respond(JSON.stringify({ v: 1, ok: false, node: 'n1', error }));
    },
  });
  const client = createApiClient({ connection, cluster, from: 'test' });
  // On a busy machine even the first answer may come too late.
  const tellsTheRefusal = async (): Promise<boolean> => {
    requests = 0;
    const asked = client.request('operation.get', { id: operation }, { timeoutMs: 400 });
    const code = await asked.then(String, (error: QuorateError) => error.code);
    return requests > 1 && code === 'transferring';
  };
  await t.notThrowsAsync(eventually(tellsTheRefusal, { what: 'the refusal instead of a timeout', timeoutMs: 10_000 }));
  await connection.close();
  await server.stop();
});

const leadershipGained = (term: number): string =>
  JSON.stringify({
    v: 1,
    event_src_id: 'n1',
    event_id: `gained-${term}`,
    timestamp: new Date().toISOString(),
    namespace: 'cluster',
    eventType: 'leadership.gained',
    term,
  });

test('an unanswered request is resent when a new leader is announced, but not after a malformed event', async (t) => {
  const server = await startNatsServer();
  const [connection, leader] = await Promise.all([
    openConnection({ servers: [server.url], name: 'client' }),
    openConnection({ servers: [server.url], name: 'leader' }),
  ]);
  const subjects = subjectsOf(cluster);
  const asked: string[] = [];
  let answers = false;
  leader.subscribe(subjects.apiTo('leader'), {
    callback: (_error, message) => {
      asked.push((message.json() as { requestId: string }).requestId);
      const error = new QuorateError('not-found').toWire();
      if (answers) message.respond(JSON.stringify({ v: 1, ok: false, node: 'n1', error }));
    },
  });
  await leader.flush();
  const client = createApiClient({ connection, cluster, from: 'test' });
  const refused = t.throwsAsync(client.request('operation.get', { id: operation }, { timeoutMs: 30_000 }));
  await eventually(() => asked.length === 1, { what: 'the request', intervalMs: 1 });
  for (const text of ['', '{}', 'broken', leadershipGained(0).replace('"term":0', '"term":"x"')])
    leader.publish(subjects.event('cluster.leadership.gained'), text);
  await leader.flush();
  await connection.flush();
  t.is(asked.length, 1);
  answers = true;
  // A new leader is announced, so the client must send the unanswered request again.
  leader.publish(subjects.event('cluster.leadership.gained'), leadershipGained(2));
  await refused;
  t.is(asked.length, 2);
  t.is(new Set(asked).size, 1);
  await Promise.all([connection.close(), leader.close()]);
  await server.stop();
});

test('the error for an unanswered write says that it may have succeeded, and names the command to check', async (t) => {
  const server = await startNatsServer();
  const leader = await openConnection({ servers: [server.url], name: 'leader' });
  const asked = new Set<string>();
  leader.subscribe(subjectsOf(cluster).apiTo('leader'), {
    callback: (_error, message) => void asked.add((message.json() as { requestId: string }).requestId),
  });
  await leader.flush();
  const reach = ['--nats', server.url, '--cluster', cluster, '--timeout', '2s'];
  const { code, stderr } = await runQuorate(['model', 'create', 'service', '--name', 'perhaps', ...reach]);
  const [id] = asked;
  t.is(code, 1);
  t.regex(stderr, /may still have been carried out/);
  t.true(stderr.includes(`\`quorate model get service perhaps --nats ${server.url} --cluster ${cluster}\``), stderr);
  t.true(stderr.includes(`--request-id ${id}`), stderr);
  const read = await runQuorate(['model', 'get', 'service', 'perhaps', ...reach]);
  t.notRegex(read.stderr, /may still have been carried out/);
  await leader.close();
  await server.stop();
});

test('an attempt gets more time only after one without an answer, not after a refusal during an election', async (t) => {
  const answers = ['not-leader', 'transferring', 'none', 'not-leader', 'none', 'done'];
  const timeouts: (number | undefined)[] = [];
  const connection: ForeignConnection = {
    async request(subject, _payload, options) {
      timeouts.push(options?.timeout);
      const answer = answers.shift();
      if (answer === 'none') throw Object.assign(new Error('timeout'), { name: 'TimeoutError' });
      const refusal = { ok: false, node: 'n1', error: { code: answer, message: 'not now', remedy: 'Wait.' } };
      const response = { v: 1, ...(answer === 'done' ? { ok: true, node: 'n1', result: {} } : refusal) };
      return { subject, json: <T>() => response as T };
    },
    requestMany: () => Promise.reject(new Error('not needed')),
    subscribe: () => ({ unsubscribe: () => undefined }),
    async *status() {},
  };
  const client = createApiClient({ connection, cluster, from: 'test' });
  await client.request('model.create', { kind: 'service', name: 'new' }, { timeoutMs: 60_000 });
  t.deepEqual(timeouts, [600, 600, 600, 1_200, 1_200, 2_400]);
});

test('an answer that is not JSON fails the request with a code and a remedy', async (t) => {
  const connection: ForeignConnection = {
    request: async (subject) => ({ subject, json: () => JSON.parse('not JSON') }),
    requestMany: () => Promise.reject(new Error('not needed')),
    subscribe: () => ({ unsubscribe: () => undefined }),
    async *status() {},
  };
  const client = createApiClient({ connection, cluster, from: 'test' });
  await t.throwsAsync(client.request('members.list', {}), {
    instanceOf: QuorateError,
    code: 'internal',
    message: 'the answer to the request members.list is not JSON',
  });
});

test('when a command with several writes times out, the error gives the request id that repeats the whole command', async (t) => {
  const details = { mayBeDone: true };
  const answering: Pick<ApiClient, 'request'> = {
    request: (_verb, _params, { requestId } = {}) =>
      requestId === 'command-1'
        ? Promise.resolve({} as never)
        : Promise.reject(new QuorateError('timeout', undefined, { details })),
  };
  const client = withRequestIds(answering as ApiClient, 'command-1');
  await client.request('model.create', { kind: 'service', name: 'first' });
  const error = await t.throwsAsync(client.request('model.create', { kind: 'service', name: 'second' }));
  t.true(error instanceof QuorateError && error.remedy?.includes('--request-id command-1`'));
});

test('a long-running request is not resent while the controller works on it', async (t) => {
  const server = await startNatsServer();
  const [connection, leader] = await Promise.all([
    openConnection({ servers: [server.url], name: 'client' }),
    openConnection({ servers: [server.url], name: 'leader' }),
  ]);
  let requests = 0;
  leader.subscribe(subjectsOf(cluster).apiTo('leader'), {
    callback: (_error, message) => {
      requests += 1;
      const error = new QuorateError('not-found').toWire();
      // Answer later than both the timeout of an ordinary attempt and the client's overall timeout.
      setTimeout(() => message.respond(JSON.stringify({ v: 1, ok: false, node: 'n1', error })), 3_000);
    },
  });
  await leader.flush();
  const client = createApiClient({ connection, cluster, from: 'test', timeoutMs: 500 });
  await t.throwsAsync(client.request('operation.plan', { workflow: 'migrate' }), { message: /does not exist/ });
  t.is(requests, 1);
  await Promise.all([connection.close(), leader.close()]);
  await server.stop();
});

test('600 clients share two subscriptions, and closing the connection ends an open request', async (t) => {
  const connection = await openConnection({ servers: [(await startNatsServer()).url], name: 'client' });
  const subscribe = mock.method(connection, 'subscribe');
  const ask = () =>
    createApiClient({ connection, cluster, from: 'test' }).request('members.list', {}, { retry: false });
  for (let at = 0; at < 600; at++) await t.throwsAsync(ask(), { code: 'no-responders' });
  t.is(subscribe.mock.callCount(), 2);
  connection.subscribe(subjectsOf(cluster).apiTo('leader'), { callback: () => void connection.close() });
  await t.throwsAsync(ask(), { code: 'nats-unreachable' });
  await t.throwsAsync(ask(), { code: 'nats-unreachable' });
});
