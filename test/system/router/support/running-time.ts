/**
 * Time that passes only while this process and its nats-servers are running, for tests with short heartbeats. A stall
 * of any length counts as one short step, so it cannot make a heartbeat late or a request time out.
 *
 * The globals are replaced, because the NATS library and the watchdog of a connection take no clock.
 */
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ManualClock } from './manual-clock.js';

/** Well below the shortest heartbeat interval, so that messages are delivered between two heartbeats. */
const stepMs = 10;
const servers = new Set<Server>();

interface Server {
  readonly url: URL;
  socket?: Socket;
}

/** Makes running time wait for this server. Returns a function that ends that. */
export function keepPaceWith(url: string): () => void {
  const server: Server = { url: new URL(url) };
  servers.add(server);
  return () => {
    servers.delete(server);
    server.socket?.destroy();
  };
}

/** Puts the timers and `performance.now` of this process on running time. Call it before the first test of a file. */
export function installRunningTime(): void {
  const [clock, beganAtMs, clearReal] = [new ManualClock(), performance.now(), clearTimeout];
  const clear = (timer?: Timer | NodeJS.Timeout) => (timer instanceof Timer ? timer.cancel() : clearReal(timer));
  const once = (work: () => void, delayMs = 0) => new Timer(clock.after(Math.max(1, delayMs), work));
  const repeat = (work: () => void, intervalMs: number): Timer => {
    const again = (): void => {
      timer.cancel = once(again, intervalMs).cancel;
      work();
    };
    const timer = once(again, intervalMs);
    return timer;
  };
  Object.assign(globalThis, { setTimeout: once, setInterval: repeat, clearTimeout: clear, clearInterval: clear });
  performance.now = () => beganAtMs + clock.now();
  void run(clock);
}

async function run(clock: ManualClock): Promise<never> {
  for (;;) {
    await Promise.all([sleep(stepMs), ...servers.values().map(ping)]);
    clock.advance(stepMs);
  }
}

/** Resolves when the server answers, or is gone: time must go on while a test has killed it. */
function ping(server: Server): Promise<void> {
  if (server.socket?.destroyed !== false)
    server.socket = connect(Number(server.url.port), server.url.hostname).on('error', () => undefined);
  const { socket } = server;
  return new Promise((resolve) => {
    const end = (): void => {
      socket.off('data', end).off('close', end);
      resolve();
    };
    socket.on('data', end).on('close', end).write('PING\r\n');
  });
}

class Timer {
  cancel: () => void;

  constructor(cancel: () => void) {
    this.cancel = cancel;
  }

  unref(): this {
    return this;
  }
}
