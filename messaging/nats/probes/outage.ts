/**
 * Finds out why a connection is down. While it reconnects, the library reports neither a refused socket nor a failed TLS
 * handshake, so a trial connection is made to each server, and its error is reported.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection } from 'nats';
import type { QuorateError } from '../../wire/errors.js';

/** Shorter outages, such as a move to another server, need no explanation. */
const firstTrialAfterMs = 1_000;
const trialEveryMs = 5_000;

export interface OutageOptions {
  readonly servers: readonly string[];
  /** Makes a trial connection, and returns its error; null if the server accepted it. */
  readonly failureAt: (server: string) => Promise<QuorateError | null>;
  readonly isWanted?: () => boolean;
  readonly report: (failure: QuorateError) => void;
}

/** Reports the reasons while `connecting` is pending, and during each later outage, until the connection is closed. */
export async function explainOutages(connecting: Promise<NatsConnection>, options: OutageOptions): Promise<void> {
  let endOutage = beginOutage(options);
  const connection = await connecting.catch(() => null);
  endOutage();
  for await (const { type } of connection?.status() ?? []) {
    if (type === 'disconnect' || type === 'reconnect') endOutage();
    if (type === 'disconnect') endOutage = beginOutage(options);
  }
  endOutage();
}

function beginOutage(options: OutageOptions): () => void {
  const over = new AbortController();
  reportFailures(options, over.signal).catch(() => undefined);
  return () => over.abort();
}

/** Reports the failure of each server once, and again when it changes. */
async function reportFailures(
  { servers, failureAt, isWanted, report }: OutageOptions,
  signal: AbortSignal,
): Promise<void> {
  const reported = new Map<string, string>();
  const tryServer = async (server: string): Promise<void> => {
    const failure = await failureAt(server);
    if (failure === null || signal.aborted || reported.get(server) === failure.message) return;
    reported.set(server, failure.message);
    report(failure);
  };
  for (let waitMs = firstTrialAfterMs; ; waitMs = trialEveryMs) {
    await sleep(waitMs, undefined, { signal, ref: false });
    if (isWanted?.() !== false) await Promise.all(servers.map(tryServer));
  }
}
