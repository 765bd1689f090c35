/**
 * Moves a connection away from a server that it should not use. It moves only after another server has accepted a trial
 * connection: a server in lame duck mode keeps serving existing connections for a while, but would not accept a new one.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection, Status } from 'nats';
import { knownServersOf } from '../dial/move.js';
import { type ServerSearch, searchServers } from './trials.js';

export interface LeaveRule {
  readonly isDue: (event: Status['type']) => boolean;
  readonly pauseMs: () => number;
  readonly accepts: (trial: NatsConnection) => boolean;
}

/** Clients wait a random part of a second before each search, so that they do not all arrive at the other servers at once. */
export const lameDucks: LeaveRule = {
  isDue: (event) => event === 'ldm',
  pauseMs: () => Math.random() * 1_000,
  accepts: () => true,
};

/** Runs until the connection is closed. */
export async function leaveServers(from: NatsConnection, open: ServerSearch['open'], rule: LeaveRule): Promise<void> {
  /** Aborted when the connection to the unwanted server has ended. */
  let leaving: AbortController | undefined;
  for await (const { type } of from.status()) {
    if (leaving === undefined && rule.isDue(type)) {
      leaving = new AbortController();
      leave(from, open, rule, leaving.signal).catch(() => undefined);
    } else if (type === 'disconnect') {
      leaving?.abort();
      leaving = undefined;
    }
  }
  leaving?.abort();
}

async function leave(
  from: NatsConnection,
  open: ServerSearch['open'],
  rule: LeaveRule,
  signal: AbortSignal,
): Promise<void> {
  for (let isFound = false; !isFound;) {
    await sleep(rule.pauseMs(), undefined, { signal, ref: false });
    await searchServers({ from, servers: knownServersOf(from), open }, ({ connection }, isKnown) => {
      isFound = !isKnown && rule.accepts(connection);
      return isFound;
    });
  }
  // Flush first, because reconnecting drops any data that has not been sent yet.
  await from.flush();
  if (!signal.aborted) await from.reconnect();
}
