/** The limits per sender: a flood from one sender blocks neither the event loop nor the answers to other senders. */
import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { type ApiResponse, apiResponseSchema } from '../../../messaging/wire/schemas/api.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { systemClock } from '../../../node/member/clock.js';
import type { ApiHandlers } from '../../../node/server/api/dispatch.js';
import { ApiServer } from '../../../node/server/api/index.js';
import { SenderLimits } from '../../../node/server/limits/senders.js';
import { TurnQueue, type TurnQueueOptions } from '../../../node/server/limits/turn-queue.js';
import { Log } from '../../../node/server/log/index.js';
import { fakeContext } from '../../support/context.js';
import { startNatsServer } from '../../support/nats.js';
import { eventually, patiently } from '../../support/wait.js';

test('the rate limit allows each sender a burst and then a steady rate, independently of other senders', (t) => {
  let now = 0;
  const limits = new SenderLimits({ perSecondMax: 10, sendersMax: 100, now: () => now });
  for (let time = 0; time < 10; time += 1) t.is(limits.take('a'), 0);
  t.is(limits.take('a'), 100, 'one is due in a tenth of a second');
  t.is(limits.take('b'), 0);
  now = 100;
  t.is(limits.take('a'), 0);
  t.true(limits.take('a') > 0);
  now = 60_000;
  for (let time = 0; time < 10; time += 1) t.is(limits.take('a'), 0);
  t.true(limits.take('a') > 0, 'what was not sent in a minute is not saved');
});

test('the rate limiter tracks a bounded number of senders', (t) => {
  const limits = new SenderLimits({ perSecondMax: 1, sendersMax: 3, now: () => 0 });
  for (const sender of ['a', 'b', 'c', 'd', 'e']) limits.take(sender);
  t.is(limits.senders, 3);
});

interface Work {
  readonly number: number;
  readonly bytes?: number;
  readonly from?: string;
  /** The duration of one step of the work, and the number of steps. */
  readonly ms?: number;
  readonly steps?: number;
}

/** Creates a queue with a fake clock, which each step of work advances by its `ms`. */
function queueOf(done: number[], limits: Partial<TurnQueueOptions<Work>> = {}) {
  let nowMs = 0;
  const steps = new Map<Work, number>();
  return new TurnQueue<Work>({
    handle: (work) => {
      nowMs += work.ms ?? 0;
      const step = (steps.get(work) ?? 0) + 1;
      steps.set(work, step);
      if (step < (work.steps ?? 1)) return false;
      done.push(work.number);
      return true;
    },
    senderOf: ({ from = 'a' }) => from,
    bytesOf: ({ bytes = 1 }) => bytes,
    perTurnMax: 3,
    perTurnBytesMax: 100,
    perTurnMsMax: 5,
    now: () => nowMs,
    waitingMax: 5,
    waitingOfSenderMax: 5,
    waitingBytesMax: 1_000,
    ...limits,
  });
}

async function turns(queue: TurnQueue<Work>, done: readonly number[]): Promise<number[]> {
  const lengths: number[] = [];
  while (queue.depth > 0) {
    await new Promise((resolve) => setImmediate(resolve));
    lengths.push(done.length);
  }
  return lengths;
}

test('the queue handles a bounded number of items per turn, keeps the rest in order, and refuses items when full', async (t) => {
  const done: number[] = [];
  const queue = queueOf(done);
  const taken = Array.from({ length: 10 }, (_, number) => queue.push({ number }));
  t.deepEqual(done, [0, 1, 2], 'at once');
  t.deepEqual(taken, [...Array.from({ length: 8 }, () => true), false, false]);
  t.is(queue.depth, 5);
  t.deepEqual(await turns(queue, done), [6, 8]);
  t.deepEqual(done, [0, 1, 2, 3, 4, 5, 6, 7]);
  t.true(queue.push({ number: 8 }));
});

test('the queue also bounds the bytes that it handles per turn and the bytes that wait', async (t) => {
  const done: number[] = [];
  const queue = queueOf(done);
  const taken = Array.from({ length: 5 }, (_, number) => queue.push({ number, bytes: 400 }));
  t.deepEqual(done, [0]);
  t.deepEqual(taken, [true, true, true, false, false]);
  t.deepEqual(await turns(queue, done), [2, 3]);
  t.true(queue.push({ number: 3, bytes: 400 }), 'there is room again');
});

test('the queue ends a turn after a slow item, and yields between the slow steps of one item', async (t) => {
  const done: number[] = [];
  const queue = queueOf(done);
  for (const [number, ms] of [7, 1, 1, 7].entries()) queue.push({ number, ms });
  t.deepEqual(done, [0], 'it took the turn');
  t.deepEqual(await turns(queue, done), [4], 'what is short shares one');
  const stepped = [{ number: 4, ms: 6, steps: 3 }, { number: 5 }];
  for (const work of stepped) queue.push(work);
  t.deepEqual(await turns(queue, done), [4, 4, 5, 6], 'each of its steps takes a turn');
  t.deepEqual(done, [0, 1, 2, 3, 4, 5]);
});

test('waiting senders are served round-robin, so that a flood from one sender does not block the others', async (t) => {
  const done: number[] = [];
  const queue = queueOf(done, { perTurnMax: 1, waitingMax: 10 });
  const floods = [0, 1, 2, 3, 4, 5, 6].map((number) => queue.push({ number, from: 'flood' }));
  t.deepEqual(floods, [true, true, true, true, true, true, false], 'of one sender not so many wait as of all');
  t.true(queue.push({ number: 10, from: 'b' }));
  t.true(queue.push({ number: 20, from: 'c', steps: 2 }));
  t.true(queue.push({ number: 11, from: 'b' }));
  await turns(queue, done);
  t.deepEqual(done, [0, 1, 10, 2, 11, 20, 3, 4, 5]);
});

test('clearing the queue returns the waiting items, and the queue stays usable', async (t) => {
  const done: number[] = [];
  const queue = queueOf(done, { perTurnMax: 1 });
  for (const [number, from] of ['a', 'b', 'a'].entries()) queue.push({ number, from });
  t.deepEqual(
    queue.clear().map(({ number }) => number),
    [1, 2],
  );
  t.is(queue.depth, 0);
  t.true(queue.push({ number: 3 }));
  await turns(queue, done);
  t.deepEqual(done, [0, 3]);
});

test('the handler of an item may clear its own queue', async (t) => {
  const queue: TurnQueue<Work> = queueOf([], {
    perTurnMax: 1,
    handle: ({ number }) => {
      if (number === 1) queue.clear();
      return true;
    },
  });
  for (const number of [0, 1, 2]) queue.push({ number });
  await turns(queue, []);
  t.is(queue.depth, 0);
});

test('the items of a sender with a long, continuous backlog are all handled in order', async (t) => {
  const done: number[] = [];
  const unbounded = { waitingOfSenderMax: 10_000, waitingBytesMax: 10_000, perTurnBytesMax: 10_000 };
  const queue = queueOf(done, { perTurnMax: 1_000, waitingMax: 10_000, ...unbounded });
  for (let number = 0; number < 4_000; number += 1) queue.push({ number });
  await new Promise((resolve) => setImmediate(resolve));
  for (let number = 4_000; number < 8_000; number += 1) queue.push({ number });
  await turns(queue, done);
  t.deepEqual(
    done,
    Array.from({ length: done.length }, (_, number) => number),
  );
  t.is(done.length, 8_000);
});

const subjects = subjectsOf('test');

async function serverWith(requestsPerSecondMax: number) {
  const nats = await startNatsServer();
  const [connection, client, other] = await Promise.all([
    openConnection({ servers: [nats.url], name: 'controller' }),
    openConnection({ servers: [nats.url], name: 'client', inbox: subjects.inbox('operator', 'flood') }),
    openConnection({ servers: [nats.url], name: 'other', inbox: subjects.inbox('operator', 'other') }),
  ]);
  const log = new Log({ clock: systemClock, write: () => undefined });
  const handlers = {
    'operation.list': () => ({ operations: [] }),
    'model.delete': () => ({}),
  } as unknown as ApiHandlers;
  // The clock is frozen, so the rate limit's allowance is not refilled.
  const server = new ApiServer(fakeContext({ connection, subjects, log, config: { requestsPerSecondMax } }));
  server.start(handlers);
  await connection.flush();
  const ask = async (from: 'flood' | 'other'): Promise<ApiResponse> => {
    const sender = from === 'flood' ? client : other;
    const body = JSON.stringify({ v: 1, requestId: 'request-1', params: {} });
    return apiResponseSchema.parse(
      (await sender.request(subjects.api('n1', from, 'operation.list'), body, patiently)).json(),
    );
  };
  const end = async (): Promise<void> => {
    await Promise.all([connection.close(), client.close(), other.close()]);
    await nats.stop();
  };
  return { server, client, connection, ask, end };
}

test('requests over the rate limit are refused as overloaded with a time to retry after, while other senders are answered', async (t) => {
  const { ask, end } = await serverWith(20);
  const answers = await Promise.all(Array.from({ length: 30 }, () => ask('flood')));
  const refused = answers.flatMap((answer) => (answer.ok ? [] : [answer.error]));
  t.is(refused.length, 10);
  for (const { code, details } of refused) {
    t.is(code, 'overloaded');
    t.true(Number(details?.['retryAfterMs']) >= 50);
  }
  t.like(await ask('other'), { ok: true });
  t.like(await ask('flood'), { ok: false, error: { code: 'overloaded' } }, 'the first sender is still over its limit');
  await end();
});

test('each request of a batch counts against the limit, and one batch may overdraw it', async (t) => {
  const { server, client, end } = await serverWith(20);
  const request = { v: 1, requestId: 'request-1', params: { kind: 'service', id: 'web' } };
  const body = JSON.stringify({ v: 1, requests: Array.from({ length: 15 }, () => request) });
  const send = async (): Promise<string> => {
    const message = await client.request(subjects.api('n1', 'flood', 'model.delete'), body, patiently);
    const answer = apiResponseSchema.parse(message.json());
    return answer.ok ? 'ok' : answer.error.code;
  };
  t.deepEqual([await send(), await send(), await send()], ['ok', 'ok', 'overloaded']);
  t.is(server.counters.requests, 31);
  t.is(server.running, 0);
  await end();
});

test('a flood of requests gets a bounded number of refusals, not an answer to each message', async (t) => {
  const { server, client, connection, end } = await serverWith(1);
  let answers = 0;
  const inbox = `${subjects.inbox('operator', 'flood')}.answers`;
  client.subscribe(inbox, {
    callback: () => {
      answers += 1;
    },
  });
  for (let time = 0; time < 5_000; time += 1)
    client.publish(subjects.api('n1', 'flood', 'operation.list'), '{}', { reply: inbox });
  await client.flush();
  await eventually(() => server.counters.requests >= 5_000, { what: 'all to have arrived' });
  await connection.flush();
  await client.flush();
  t.true(answers >= 1_000 && answers <= 1_002, `${answers} answers`);
  t.is(server.refusedBy['overloaded'], 4_999);
  await end();
});

test("a request is answered only if its reply subject is the sender's own inbox or a default NATS inbox", async (t) => {
  const { server, client, connection, end } = await serverWith(1_000);
  const heard: string[] = [];
  const listener = client.subscribe('quorate.test.>', {
    callback: (_error, message) => void heard.push(message.subject),
  });
  const body = JSON.stringify({ v: 1, requestId: 'request-1', params: {} });
  const asked = subjects.api('n1', 'flood', 'operation.list');
  const [own, shared] = [`${subjects.inbox('operator', 'flood')}.1`, '_INBOX.flood'];
  const replies = [
    subjects.event('cluster.leadership.gained'),
    subjects.raft('n2', 'n1', 'control'),
    `${subjects.inbox('operator', 'other')}.1`,
    `${subjects.inbox('router', 'flood')}.1`,
    subjects.inbox('operator', 'flood'),
  ];
  const answered = client.subscribe(shared, { callback: (_error, message) => void heard.push(message.subject) });
  for (const reply of [...replies, own, shared]) client.publish(asked, body, { reply });
  await client.flush();
  await eventually(() => heard.includes(shared), { what: 'the last answer' });
  await connection.flush();
  await client.flush();
  t.deepEqual(
    heard.filter((subject) => subject !== asked),
    [own, shared],
  );
  t.is(server.counters.requests, 7);
  listener.unsubscribe();
  answered.unsubscribe();
  await end();
});
