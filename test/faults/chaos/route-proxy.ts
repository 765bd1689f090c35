/**
 * A TCP proxy for the route between two nats-servers. Cutting it closes its connections and refuses new ones. Stalling
 * it keeps the connections open but forwards nothing; when the stall ends, the delayed data arrives in order.
 */
import { createServer, connect as openSocket, type Socket } from 'node:net';

export type Direction = 'both' | 'there' | 'back';

export interface RouteProxy {
  readonly port: number;
  /** Number of connections that are currently open through the proxy. */
  readonly connections: number;
  cut(): void;
  /** Stalls traffic. `there` is the direction from the client to the target, and `back` is the opposite one. */
  stall(direction: Direction): void;
  mend(): void;
  close(): Promise<void>;
}

type State = 'whole' | 'cut' | Direction;

/** Both ends of one connection. */
interface Pair {
  readonly near: Socket;
  readonly far: Socket;
}

/** The proxy listens on the loopback address of its target, so that the target's certificate fits. */
export async function startRouteProxy(targetPort: number, host = '127.0.0.1'): Promise<RouteProxy> {
  const pairs = new Set<Pair>();
  let state: State = 'whole';
  const isStalled = (direction: 'there' | 'back'): boolean => state === 'both' || state === direction;

  function forward(from: Socket, to: Socket, direction: 'there' | 'back'): void {
    from.on('data', (chunk) => {
      if (to.write(chunk)) return;
      from.pause();
      to.once('drain', () => {
        if (!isStalled(direction)) from.resume();
      });
    });
    // A paused socket with unread data does not emit `end`, so a stall hides a close, as it would on a real network.
    from.on('end', () => to.end());
    from.on('error', () => to.destroy());
    from.on('close', () => to.destroy());
  }

  function applyStall({ near, far }: Pair): void {
    if (isStalled('there')) near.pause();
    else near.resume();
    if (isStalled('back')) far.pause();
    else far.resume();
  }

  const server = createServer((near) => {
    if (state === 'cut') return void near.destroy();
    const far = openSocket(targetPort, host);
    const pair = { near, far };
    pairs.add(pair);
    forward(near, far, 'there');
    forward(far, near, 'back');
    far.on('close', () => pairs.delete(pair));
    applyStall(pair);
  });
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the proxy has no port');

  const end = (): void => {
    for (const { near, far } of pairs) {
      near.destroy();
      far.destroy();
    }
  };
  return {
    port: address.port,
    get connections() {
      return pairs.size;
    },
    cut() {
      state = 'cut';
      end();
    },
    stall(direction) {
      state = direction;
      for (const pair of pairs) applyStall(pair);
    },
    mend() {
      state = 'whole';
      for (const pair of pairs) applyStall(pair);
    },
    async close() {
      state = 'cut';
      end();
      await new Promise<void>((resolve) => server.close(() => resolve()));
    },
  };
}
