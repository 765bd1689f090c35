/**
 * A TCP proxy in front of a nats-server that can break individual connections. Clients send their name when they
 * connect, and a fault selects connections by that name.
 */
import { createServer, connect as openSocket, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export type LaneFault =
  /** Connections are closed, and new ones are closed as soon as they have sent their name. */
  | 'cut'
  /** Connections, including new ones, stay open but forward nothing until the fault is healed. */
  | 'paused'
  /** Existing connections stay open, but never forward anything again. New connections work. */
  | 'half-open'
  /** Throughput is limited to a few kilobytes a second. */
  | 'slowed';

export interface LaneProxy {
  readonly port: number;
  break(fault: LaneFault, isHit: (name: string) => boolean): void;
  /** Drops everything that the selected open connections send, while they still receive. New connections work. */
  mute(isHit: (name: string) => boolean): void;
  mend(): void;
  close(): Promise<void>;
}

interface Pair {
  readonly near: Socket;
  readonly far: Socket;
  name: string;
  isHalfOpen: boolean;
  isMuted?: boolean;
}

const slowChunkBytes = 4 * 1024;
const slowChunkMs = 250;

export async function startLaneProxy(targetPort: number): Promise<LaneProxy> {
  const pairs = new Set<Pair>();
  let broken: { readonly fault: LaneFault; readonly isHit: (name: string) => boolean } | undefined;
  let mended = Promise.withResolvers<void>();
  const faultOf = (pair: Pair): LaneFault | undefined => {
    if (pair.isHalfOpen) return 'half-open';
    return broken !== undefined && broken.fault !== 'half-open' && broken.isHit(pair.name) ? broken.fault : undefined;
  };

  /** Forwards data from one socket to the other, at the rate that the current fault allows. */
  async function carry(pair: Pair, from: Socket, to: Socket): Promise<void> {
    try {
      for await (const read of from) {
        if (from === pair.near && pair.isMuted) continue;
        const chunk = read as Buffer;
        if (from === pair.near && pair.name === '')
          pair.name = /"name":"([^"]*)"/.exec(chunk.toString('latin1'))?.[1] ?? '';
        for (let at = 0; at < chunk.length;) {
          const fault = faultOf(pair);
          if (fault === 'half-open') return await new Promise(() => undefined);
          if (fault === 'cut') return end(pair);
          if (fault === 'paused') await mended.promise;
          if (fault === 'slowed') await sleep(slowChunkMs);
          const next = fault === 'slowed' ? at + slowChunkBytes : chunk.length;
          if (!to.write(chunk.subarray(at, next)))
            await new Promise<void>((resolve) => {
              to.once('drain', resolve);
              to.once('close', resolve);
            });
          at = next;
        }
      }
    } catch {
      // One socket failed. Both are closed below.
    }
    end(pair);
  }

  function end(pair: Pair): void {
    pair.near.destroy();
    pair.far.destroy();
    pairs.delete(pair);
  }

  const server = createServer((near) => {
    const far = openSocket(targetPort, '127.0.0.1');
    const pair: Pair = { near, far, name: '', isHalfOpen: false };
    pairs.add(pair);
    for (const socket of [near, far])
      socket
        .setNoDelay(true)
        .on('error', () => end(pair))
        .on('close', () => end(pair));
    void carry(pair, near, far);
    void carry(pair, far, near);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the proxy has no port');

  const mend = (): void => {
    broken = undefined;
    mended.resolve();
  };
  return {
    port: address.port,
    break(fault, isHit) {
      mended = Promise.withResolvers();
      broken = { fault, isHit };
      for (const pair of pairs) {
        if (!isHit(pair.name)) continue;
        if (fault === 'cut') end(pair);
        if (fault === 'half-open') pair.isHalfOpen = true;
      }
    },
    mute(isHit) {
      for (const pair of pairs) pair.isMuted = isHit(pair.name);
    },
    mend,
    async close() {
      mend();
      for (const pair of pairs) end(pair);
      await new Promise<void>((resolve) => server.close(() => resolve()));
    },
  };
}
