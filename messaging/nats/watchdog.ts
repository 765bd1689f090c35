/**
 * Proves the connection by repeated round trips through the server, and reconnects when no answer comes. A hung server, a network
 * that drops packets and a blocked socket all look connected otherwise.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection } from 'nats';
import { slottedDelay } from '../time-slots.js';

/** Time without an answer after which the connection is replaced. */
const patienceMinMs = 1_000;
const patienceMaxMs = 8_000;
/** A slow network or a busy server is not a failure, so wait this many times the slowest recent answer. */
const patienceFactor = 4;
/** Share of the slowest answer that is carried over to the next round trip. */
const remembered = 0.95;
/** Waits consist of pauses of this length, so that time during which this process was suspended hardly counts. */
const turnMs = 100;
/** If this many messages arrive in one pause, the answer is probably queued behind a flood, and the wait is extended. */
const floodMessagesMin = 100;

/** Runs until the connection is closed. `everyMs`: pause between two round trips. `wishedMs`: the caller's patience. */
export async function watchOver(
  connection: NatsConnection,
  everyMs: number,
  wishedMs = (): number => 0,
): Promise<void> {
  let slowestMs = 0;
  while (!connection.isClosed()) {
    const patienceMs = (): number =>
      Math.min(patienceMaxMs, Math.max(patienceMinMs, wishedMs(), slowestMs * patienceFactor));
    const tookMs = await roundTrip(connection, patienceMs);
    if (tookMs !== null) {
      slowestMs = Math.max(tookMs, slowestMs * remembered);
      await pause(slottedDelay(everyMs, Date.now()));
      continue;
    }
    // Give the next connection twice the time: on a slow network, reconnecting again and again would do more harm than waiting.
    slowestMs = (patienceMs() * 2) / patienceFactor;
    // The library destroys the socket at once, with any unsent data.
    await connection.reconnect().catch(() => undefined);
  }
}

/** Duration of the round trip; null if no answer came in time. */
function roundTrip(connection: NatsConnection, patienceMs: () => number): Promise<number | null> {
  return new Promise((resolve) => {
    let waitedMs = 0;
    let quietMs = 0;
    let received = connection.stats().inMsgs;
    const waiting = setInterval(() => {
      const { inMsgs } = connection.stats();
      waitedMs += turnMs;
      quietMs = inMsgs - received >= floodMessagesMin ? 0 : quietMs + turnMs;
      received = inMsgs;
      if (waitedMs >= patienceMaxMs || (quietMs >= patienceMinMs && quietMs >= patienceMs())) end(null);
    }, turnMs).unref();
    const end = (tookMs: number | null): void => {
      clearInterval(waiting);
      resolve(tookMs);
    };
    const answered = (): void => end(waitedMs);
    // `rtt` fails while there is no connection; the library is then reconnecting.
    connection.rtt().then(answered, answered);
  });
}

/** The timer does not keep a finished program alive. */
const pause = (ms: number): Promise<void> => sleep(ms, undefined, { ref: false });
