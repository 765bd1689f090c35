/**
 * A router must not be marked offline while its heartbeats wait in the controller's queue. The test drives the
 * service's connection and clock, and fires timers before it delivers pending messages, as happens in a busy process.
 */
import test from 'ava';
import type { Msg, NatsConnection } from '../../../../../../../messaging/nats/connection.js';
import type { Heartbeat } from '../../../../../../../messaging/wire/schemas/router.js';
import { subjectsOf } from '../../../../../../../messaging/wire/subjects.js';
import {
  RouterService,
  type RouterServiceEvent,
  serviceLimits,
} from '../../../../../../../node/server/fleet/routers/index.js';

const subjects = subjectsOf('test');
const heartbeatMs = 5_000;
const tickMs = heartbeatMs / 4;
const position = { timeline: { id: 'a', epoch: 1 }, indexType: 'raft', index: 1 } as const;

/** A connection that delivers messages in order, and only when the test calls `deliver`. */
class SlowConnection {
  readonly #handlers = new Map<string, (error: null, message: Msg) => void>();
  #queue: (() => void)[] = [];

  subscribe(subject: string, { callback }: { callback: (error: null, message: Msg) => void }) {
    this.#handlers.set(subject, callback);
    return { unsubscribe: () => undefined };
  }

  publish(): void {}

  async *status() {
    await new Promise(() => undefined);
    yield { type: 'never' };
  }

  flush(): Promise<void> {
    return new Promise((resolve) => this.#queue.push(resolve));
  }

  arrive(router: string): void {
    const heartbeat: Heartbeat = {
      v: 1,
      router,
      incarnation: 1,
      position,
      endpoints: position,
      controller: 'n1',
      protocolVersion: 1,
      version: '1',
      counters: {},
    };
    const data = new TextEncoder().encode(JSON.stringify(heartbeat));
    const message = { subject: subjects.routerRequest(router, 'heartbeat'), data, json: () => heartbeat };
    this.#queue.push(() => this.#handlers.get(subjects.routerRequests('heartbeat'))?.(null, message as unknown as Msg));
  }

  async deliver(): Promise<void> {
    const arrived = this.#queue;
    this.#queue = [];
    for (const handle of arrived) handle();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Each reading of the clock advances it by `readMs`, so handling a message takes at least that long. */
function busyController(routers: number, readMs = 0) {
  const connection = new SlowConnection();
  const events: RouterServiceEvent[] = [];
  let nowMs = 0;
  let lookedMs = 0;
  let tick = (): void => undefined;
  let tickedMs = 0;
  const gone = new Set<string>();
  const service = new RouterService({
    connection: connection as unknown as NatsConnection,
    subjects,
    nodeId: 'n1',
    model: {
      position: () => position,
      transition: () => undefined,
      historyAt: () => undefined,
      judge: () => 'known',
      kinds: () => [],
      entity: () => undefined,
      entities: () => [],
      changesAfter: () => [],
    },
    serves: () => true,
    isLeader: () => true,
    isCurrent: () => true,
    endpoints: () => null,
    publishEvent: (event) => events.push(event),
    log: () => undefined,
    heartbeatMs,
    now: () => {
      lookedMs += readMs;
      return nowMs + lookedMs;
    },
    every: (_intervalMs, work) => {
      tick = work;
      return () => undefined;
    },
  });
  const ids = Array.from({ length: routers }, (_, index) => `r${index}`);
  /** Advances time without running the controller. Each router sends heartbeats at its own offset. */
  const pass = (durationMs: number): void => {
    const stepMs = 50;
    for (const until = nowMs + durationMs; nowMs < until; nowMs += stepMs)
      for (const [place, id] of ids.entries())
        if (!gone.has(id) && (nowMs + ((place * 37) % 100) * stepMs) % heartbeatMs === 0) connection.arrive(id);
  };
  const runs = async (durationMs: number): Promise<void> => {
    for (const until = nowMs + durationMs; nowMs < until;) {
      pass(50);
      if (nowMs - tickedMs >= tickMs) {
        tickedMs = nowMs;
        tick();
      }
      await connection.deliver();
    }
  };
  return {
    service,
    gone,
    events,
    runs,
    /** The service is blocked: its timers fire late, and before the messages that arrived meanwhile. */
    async stalls(durationMs: number): Promise<void> {
      pass(durationMs);
      tickedMs = nowMs;
      tick();
    },
    /** Timers fire in time, but messages wait behind other work. */
    lags(durationMs: number): void {
      for (const until = nowMs + durationMs; nowMs < until;) {
        pass(tickMs);
        tick();
      }
      tickedMs = nowMs;
    },
    deliver: () => connection.deliver(),
    /** Advances time by one tick, during which no router sends a heartbeat. */
    ticks(): void {
      nowMs += tickMs;
      tickedMs = nowMs;
      tick();
    },
    offline: () =>
      events.flatMap((event) =>
        event.namespace === 'router' && event.event_type === 'router-offline' ? [event.router_id] : [],
      ),
    now: () => nowMs,
  };
}

test('a busy controller marks no router offline while its heartbeats wait in the queue', async (t) => {
  const controller = busyController(200);
  await controller.runs(6_000);
  t.is(controller.service.presence().online, 200);
  for (const busyMs of [9_900, 14_000, 16_000, 40_000]) {
    await controller.stalls(busyMs);
    await controller.deliver();
    controller.lags(busyMs);
    await controller.deliver();
    await controller.runs(2_500);
    t.deepEqual(controller.offline(), [], `busy for ${busyMs} ms`);
  }
  // Stalls follow each other almost without a break, as on an overloaded machine.
  for (let round = 0; round < 20; round += 1) {
    await controller.stalls(4_900);
    await controller.deliver();
  }
  t.deepEqual(controller.offline(), []);
  t.is(controller.service.presence().online, 200);
  controller.service.stop();
});

test('a controller marks no router offline while it works through received heartbeats over several turns', async (t) => {
  const controller = busyController(200, serviceLimits.perTurnMsMax / 12);
  await controller.runs(6_000);
  t.is(controller.service.presence().online, 200);
  await controller.stalls(14_000);
  // The server answered the ping long ago, but earlier messages are still being read, a few in each turn.
  for (let turn = 0; turn < 30; turn += 1) {
    await controller.deliver();
    controller.ticks();
  }
  t.deepEqual(controller.offline(), []);
  t.is(controller.service.presence().online, 200);
  controller.service.stop();
});

test('a silent router is marked offline within four heartbeat intervals, while other routers keep sending', async (t) => {
  const controller = busyController(50);
  await controller.runs(6_000);
  controller.gone.add('r7');
  const goneAtMs = controller.now();
  while (controller.offline().length === 0 && controller.now() < goneAtMs + 60_000) await controller.runs(50);
  t.deepEqual(controller.offline(), ['r7']);
  t.true(controller.now() - goneAtMs > 2 * heartbeatMs);
  t.true(controller.now() - goneAtMs <= 4 * heartbeatMs, `${controller.now() - goneAtMs} ms`);
  controller.service.stop();
});
