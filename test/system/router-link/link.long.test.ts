/** Answers that reach a router while its process is blocked. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import test from 'ava';
import * as z from 'zod';
import { realClock } from '../../../messaging/clients/router/clock.js';
import {
  outageWaitMs,
  ReconnectSchedule,
  SearchSchedule,
} from '../../../messaging/clients/router/connection/backoff.js';
import { RouterLink } from '../../../messaging/clients/router/connection/link.js';
import type { LinkOptions } from '../../../messaging/clients/router/connection/link-options.js';
import { routesOf } from '../../../messaging/clients/router/connection/servers.js';
import { contactIn, isWorthMoving, judgeRefusal } from '../../../messaging/clients/router/connection/trials.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { startNatsServer } from '../../support/nats.js';
import { eventually } from '../../support/wait.js';
import { clusterName } from '../router/support/fake-cluster.js';

const answerSchema = z.object({ ok: z.literal(true) });
const nothing = (): void => undefined;

async function connectedLink(url: string, options: Partial<LinkOptions> = {}): Promise<RouterLink> {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  const link = new RouterLink({
    cluster: clusterName,
    router: 'r1',
    connection: {},
    servers: () => [[url]],
    clock: realClock,
    ...options,
    handlers: {
      connected: resolve,
      disconnected: nothing,
      unreachable: nothing,
      change: nothing,
      endpoints: nothing,
      direct: nothing,
      undecodable: nothing,
      failed: nothing,
    },
  });
  link.start();
  await promise;
  return link;
}

/** Blocks this thread; messages arrive and wait. */
function standStill(forMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

test("a reply that arrived while the router's event loop was blocked does not time out", async (t) => {
  const nats = await startNatsServer();
  const answerer = new Worker(new URL('../router/support/answering-worker.js', import.meta.url), {
    workerData: nats.url,
  });
  await once(answerer, 'message');
  const link = await connectedLink(nats.url);
  const timeoutMs = 1_000;
  const answer = link.request('hello', {}, answerSchema, timeoutMs);
  // Give the request time to be sent.
  for (let turns = 0; turns < 5; turns += 1) await turn();
  standStill(2 * timeoutMs);
  t.deepEqual(await answer, { ok: true });

  answerer.postMessage('end');
  await once(answerer, 'exit');
  t.is(await link.request('hello', {}, answerSchema, 50), null, 'nobody is there any more');
  await link.close();
  await nats.kill();
});

test('a request that is not answered in time returns null', async (t) => {
  const nats = await startNatsServer();
  const link = await connectedLink(nats.url);
  // A subscriber receives the request, and does not answer.
  const silent = await openConnection({ servers: [nats.url], name: 'silent' });
  silent.subscribe(subjectsOf(clusterName).routerRequests('hello'), { callback: nothing });
  await silent.flush();
  const beganAt = performance.now();
  t.is(await link.request('hello', {}, answerSchema, 100), null);
  t.true(performance.now() - beganAt < 30_000);
  await Promise.all([link.close(), silent.close()]);
  await nats.kill();
});

test('attempts are spaced out only in a long outage of a metered or refused router', (t) => {
  const hourMs = 3_600_000;
  const rows = [
    [hourMs, false, 0, 5_000],
    [hourMs, true, 0, 75_000],
    [30_000, true, 60_000, 5_000],
    [300_000, false, 60_000, 30_000],
    [hourMs, false, 60_000, 60_000],
    [24 * hourMs, true, 300_000, 900_000],
  ] as const;
  for (const [lastedMs, isRefused, keepaliveMs, expectedMs] of rows)
    t.is(outageWaitMs(5_000, { lastedMs, isRefused, keepaliveMs }), expectedMs);
});

test('a metered router with a revoked key connects fewer than 300 times a day', async (t) => {
  const dayOver = Promise.withResolvers<void>();
  let [nowMs, attempts] = [0, 0];
  const after = (ms: number, work: () => void) => {
    nowMs += ms;
    setImmediate(nowMs < 86_400_000 ? work : dayOver.resolve);
    return nothing;
  };
  new RouterLink({
    cluster: clusterName,
    router: 'r1',
    connection: {},
    keepaliveMs: 60_000,
    open: () => Promise.reject(new QuorateError('nats-refused', 'revoked')),
    servers: () => [['nats://127.0.0.1']],
    clock: { ...realClock, now: () => nowMs, after },
    handlers: { unreachable: () => attempts++ } as never,
  }).start();
  await dayOver.promise;
  t.true(attempts > 96 && attempts < 300, `${attempts} attempts`);
});

test.serial(
  'a router leaves a server without controllers only for one through which a controller answers',
  async (t) => {
    const [first, second] = await Promise.all([startNatsServer(), startNatsServer()]);
    const opened: Awaited<ReturnType<typeof openConnection>>[] = [];
    let nowMs = 0;
    const link = await connectedLink(first.url, {
      servers: () => [[first.url, second.url]],
      clock: { ...realClock, now: () => nowMs },
      async open(options) {
        const connection = await openConnection(options);
        opened.push(connection);
        return connection;
      },
    });
    const isAnswered = async (): Promise<boolean> => {
      nowMs += 60_000;
      await link.search.afterHello({});
      return (await link.request('hello', {}, answerSchema, 1_000)) !== null;
    };
    await eventually(async () => !(await isAnswered()) && opened.length > 2, { what: 'two searches' });
    t.false(opened[0]?.isClosed());

    const controller = await openConnection({ servers: [second.url], name: 'controller' });
    for (const verb of ['hello', 'sync'] as const)
      controller.subscribe(subjectsOf(clusterName).routerRequest('r1', verb), {
        callback: (_, message) => void message.respond('{"ok":true}'),
      });
    await eventually(isAnswered, { what: 'the move' });
    t.true(opened[0]?.isClosed());
    await Promise.all([link.close(), controller.close()]);
    await Promise.all([first.kill(), second.kill()]);
  },
);

test('searches become rare, above all on a metered link, and start over after a session', (t) => {
  const searchesOf = (schedule: SearchSchedule, seconds: number) =>
    [...Array(seconds).keys()].filter((second) => schedule.failed(second * 1_000));
  t.deepEqual(searchesOf(new SearchSchedule(), 240), [15, 45, 105, 165, 225]);
  const metered = new SearchSchedule(300_000);
  t.true(searchesOf(metered, 86_400).length < 60);
  metered.accepted();
  t.deepEqual(searchesOf(metered, 1_000), [15, 45, 105, 225, 465, 915]);
});

test('only its own cluster makes a router move', (t) => {
  const position = { timeline: { id: 'a', epoch: 2 }, indexType: 'raft', index: 1 } as const;
  for (const [code, contact, leavesSilence, leavesRefusal] of [
    ['snapshot-required', 'own', true, true],
    ['hello-refused', 'refused', true, false],
    ['behind', 'foreign', false, false],
    ['timeline-conflict', 'foreign', false, false],
  ] as const) {
    const answer = Buffer.from(JSON.stringify({ v: 1, what: 'refused', error: new QuorateError(code).toWire() }));
    t.is(contactIn(answer, { clusterId: 'c', position }), contact);
    t.not(contactIn(answer, undefined), 'foreign');
    const moves = (['none', 'foreign', 'refused', 'own'] as const).map((here) => isWorthMoving(here, contact));
    t.deepEqual(moves, [leavesSilence, leavesSilence, leavesRefusal, false]);
  }
});

test('a router obeys a refusal only from its own cluster or a successor, on a timeline that it trusts', (t) => {
  const at = (id: string, epoch: number) => ({ timeline: { id, epoch }, indexType: 'raft', index: 1 }) as const;
  const origin = { clusterId: 'c', position: at('a', 2) };
  const rows = [
    ['its own cluster', { clusterId: 'c', succeeds: [], position: at('a', 2) }, 'obey'],
    ['its own cluster after a restore', { clusterId: 'c', succeeds: [], position: at('b', 3) }, 'obey'],
    ['a successor', { clusterId: 'd', succeeds: ['c'], position: at('b', 3) }, 'obey'],
    ['another cluster', { clusterId: 'd', succeeds: [], position: at('b', 3) }, 'ignore'],
    ['another cluster that names no predecessors', { clusterId: 'd', position: at('b', 3) }, 'ignore'],
    ['a copy from before a migration', { clusterId: 'c', succeeds: [], position: at('z', 1) }, 'ignore'],
    ['a rival timeline', { clusterId: 'c', succeeds: [], position: at('b', 2) }, 'ignore'],
    ['a controller that names no cluster', undefined, 'warn'],
  ] as const;
  for (const [who, by, verdict] of rows) {
    const error = new QuorateError('hello-refused', 'disabled', { details: { disabled: true, by } }).toWire();
    t.is(judgeRefusal(error, origin), verdict, who);
    const answer = Buffer.from(JSON.stringify({ v: 1, what: 'refused', error }));
    if (by !== undefined) t.is(contactIn(answer, origin), verdict === 'obey' ? 'refused' : 'foreign', who);
  }
  t.is(judgeRefusal(new QuorateError('unsupported-version').toWire(), origin), 'obey', 'it stops no program');
});

for (const place of ['its own server', 'another server'] as const)
  test.serial(`a foreign cluster on ${place} hears a router often, at the cost of one search a minute`, async (t) => {
    const [home, other] = [await startNatsServer(), await startNatsServer()];
    const foreign = await openConnection({
      servers: [place === 'its own server' ? home.url : other.url],
      name: 'foreign',
    });
    const refusal = { v: 1, what: 'refused', error: new QuorateError('timeline-conflict').toWire() };
    let [nowMs, opened, hellos] = [0, 0, 0];
    for (const verb of ['hello', 'sync'] as const)
      foreign.subscribe(subjectsOf(clusterName).routerRequest('r1', verb), {
        callback: (_, message) => {
          hellos += Number(verb === 'hello');
          message.respond(JSON.stringify(refusal));
        },
      });
    await foreign.flush();
    const servers = place === 'its own server' ? [home.url] : [home.url, other.url];
    const link = await connectedLink(home.url, {
      servers: () => [servers],
      origin: () => ({ clusterId: 'c', position: { timeline: { id: 'a', epoch: 1 }, indexType: 'raft', index: 0 } }),
      clock: { ...realClock, now: () => nowMs },
      open(options) {
        opened += 1;
        return openConnection(options);
      },
    });
    t.teardown(async () => void (await Promise.all([link.close(), foreign.close()])));
    for (; nowMs < 240_000; nowMs += 5_000) await link.search.afterHello({});
    t.is(opened, 1 + 5 * servers.length);
    // On its own server, the regular hellos reach that cluster.
    t.is(hellos, place === 'its own server' ? 5 : 45);
  });

test('short-lived connections back off, until one lasts or carries a load', (t) => {
  const schedule = new ReconnectSchedule(300_000);
  const waits = (length: number) => Array.from({ length }, () => schedule.lost(1_000) / 1_000);
  t.deepEqual(waits(13), [0, 0, 0, 3, 7, 15, 31, 63, 127, 255, 511, 599, 599]);
  t.deepEqual([schedule.lost(120_000), ...waits(4)], [0, 0, 0, 0, 3]);
  schedule.progressed();
  t.deepEqual(waits(1), [0]);
});

test('a search requires TLS wherever the usual connection does', (t) => {
  t.deepEqual(
    [...routesOf([['nats://b', 'tls://a']], undefined).values()],
    [
      { servers: ['nats://b'], tls: {} },
      { servers: ['tls://a'], tls: {} },
    ],
  );
});

/** Each reading of this clock is a minute after the one before. */
function hurriedClock(): LinkOptions['clock'] {
  let readings = 0;
  return { ...realClock, now: () => 60_000 * readings++ };
}

test.serial('a router leaves a server to which its only address no longer leads', async (t) => {
  const [old, own] = [await startNatsServer(), await startNatsServer()];
  const controller = await openConnection({ servers: [own.url], name: 'controller' });
  controller.subscribe(subjectsOf(clusterName).routerRequest('r1', 'sync'), {
    callback: (_, message) => void message.respond('{}'),
  });
  let target = old.url;
  const link = await connectedLink('nats://balancer.invalid', {
    clock: hurriedClock(),
    open: (options) => openConnection({ ...options, servers: [target] }),
  });
  t.teardown(async () => void (await Promise.all([link.close(), controller.close()])));
  t.is(await link.contact(), 'none');
  target = own.url;
  await eventually(() => link.search.afterHello({}).then(async () => (await link.contact()) === 'own'), {
    what: 'the move',
  });
});

test.serial('the last page of a slow load waits for what was sent after it', async (t) => {
  const nats = await startNatsServer();
  const connection = await openConnection({ servers: [nats.url], name: 'both' });
  const link = await connectedLink(nats.url, { clock: hurriedClock(), open: async () => connection });
  t.teardown(() => link.close());
  let isNewsRead = false;
  connection.subscribe('news', {
    callback: () => {
      isNewsRead = true;
    },
  });
  link.download.fetch = async () => {
    connection.publish('news');
    return Buffer.from('{"what":"model"}');
  };
  await link.sync({ v: 1, router: 'r1', want: { what: 'model', cursor: null } }, z.object({ what: z.string() }));
  t.true(isNewsRead);
});
