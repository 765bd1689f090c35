/**
 * Checks the connection with repeated round trips to the server, and reconnects if one gets no answer. Without this
 * check, the connection would still look healthy with a hung server, a network that drops packets, or a blocked socket.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection } from 'nats';
import { slottedDelay } from '../../util/time-slots.js';
import type { ConnectionOptions } from '../options.js';
import { arrivalsOn } from './received-bytes.js';

/** Minimum time without an answer after which the client reconnects. */
const patienceMinMs = 1_000;
const patienceMaxMs = 8_000;
/**
 * The timeout is this many times the slowest recent round trip, because a slow network or a busy server is not a
 * failure.
 */
const patienceFactor = 4;
/** Factor by which the remembered slowest round trip decays after each round trip. */
const remembered = 0.95;
/**
 * Waiting time is counted in ticks of this length, so that time during which this process was suspended hardly counts.
 */
const turnMs = 100;
/**
 * If this many messages arrive in one tick, the answer is probably queued behind a flood of messages, so the wait is
 * extended.
 */
const floodMessagesMin = 100;
/** A link is congested if an answer has waited this long behind arriving bytes. */
const congestedAfterMs = 2_000;
/** After a lost packet, such a link delivers nothing until the retransmission has passed through its queue. */
const retransmissionMaxMs = 30_000;

/**
 * Runs until the connection is closed. `between` is the pause between two round trips, in milliseconds or as a function
 * that waits. `wishedMs` lets the caller ask for a longer timeout. With `slowLink`, the timeout
 * starts again whenever bytes arrive.
 */
export async function watchOver(
  connection: NatsConnection,
  between: number | (() => Promise<void>),
  wishedMs = (): number => 0,
  slowLink?: ConnectionOptions['slowLink'],
  connectMs = 0,
): Promise<void> {
  /** Before the first round trip, only the time that connecting took shows how slow the link is. */
  let slowestMs: number | undefined;
  if (typeof between === 'function') await between();
  while (!connection.isClosed()) {
    const patienceMs = (): number =>
      Math.min(patienceMaxMs, Math.max(patienceMinMs, wishedMs(), (slowestMs ?? connectMs) * patienceFactor));
    const tookMs = await roundTrip(connection, patienceMs, slowLink);
    if (tookMs !== null) {
      slowestMs = Math.max(tookMs, (slowestMs ?? 0) * remembered);
      await (typeof between === 'number' ? pause(slottedDelay(between, Date.now())) : between());
      continue;
    }
    // Double the timeout for the next connection, because on a slow network repeated reconnects do more harm than
    // waiting.
    slowestMs = (patienceMs() * 2) / patienceFactor;
    // The library destroys the socket at once, with any unsent data.
    await connection.reconnect().catch(() => undefined);
  }
}

/** Duration of the round trip; null if no answer came in time. */
function roundTrip(
  connection: NatsConnection,
  patienceMs: () => number,
  slowLink: ConnectionOptions['slowLink'],
): Promise<number | null> {
  return new Promise((resolve) => {
    let waitedMs = 0;
    let quietMs = 0;
    let provenUntilMs = Math.min(retransmissionMaxMs, slowLink?.lossDelayMs?.() ?? 0);
    const hasArrived = arrivalsOn(connection);
    let received = connection.stats().inMsgs;
    const waiting = setInterval(() => {
      const { inMsgs } = connection.stats();
      waitedMs += turnMs;
      quietMs = inMsgs - received >= floodMessagesMin ? 0 : quietMs + turnMs;
      received = inMsgs;
      if (slowLink !== undefined && waitedMs < slowLink.receivingMaxMs && hasArrived()) {
        const isCongested = waitedMs >= congestedAfterMs;
        provenUntilMs = Math.max(provenUntilMs, waitedMs + (isCongested ? retransmissionMaxMs : patienceMaxMs));
        if (isCongested) slowLink.onCongested?.();
      }
      if (waitedMs < provenUntilMs) return;
      if (waitedMs >= patienceMaxMs || (quietMs >= patienceMinMs && quietMs >= patienceMs())) end(null);
    }, turnMs).unref();
    const end = (tookMs: number | null): void => {
      clearInterval(waiting);
      resolve(tookMs);
    };
    const answered = (): void => end(waitedMs);
    // `rtt` fails while there is no connection; the library is then reconnecting.
    connection.rtt().then(slowLink?.onRoundTrip).then(answered, answered);
  });
}

/** Sleeps without keeping the process alive. */
const pause = (ms: number): Promise<void> => sleep(ms, undefined, { ref: false });
