/** The watchdog distinguishes an answer that is queued behind a flood of messages from one that will never come. */
import test from 'ava';
import type { NatsConnection } from '../../../../../messaging/nats/connection.js';
import { watchOver } from '../../../../../messaging/nats/dial/watchdog.js';
import { eventually } from '../../../../support/wait.js';

/** The answer arrives after the watchdog has read the statistics 20 times, which is twice its timeout. */
function outcomeWith(messagesPerLook: number): Promise<string> {
  const answer = Promise.withResolvers<number>();
  let outcome = '';
  let looks = 0;
  const connection = {
    isClosed: () => outcome !== '',
    rtt: () => answer.promise,
    reconnect: async () => {
      outcome ||= 'replaced';
    },
    stats: () => {
      looks += 1;
      if (looks === 20) {
        outcome ||= 'kept';
        answer.resolve(0);
      }
      return { inMsgs: looks * messagesPerLook };
    },
  };
  void watchOver(connection as unknown as NatsConnection, 1_000);
  return eventually(() => outcome, { what: 'the verdict' });
}

test('the watchdog keeps a connection whose ping is delayed by a flood, and replaces one with little or no traffic', async (t) => {
  t.deepEqual(await Promise.all([500, 5, 0].map(outcomeWith)), ['kept', 'replaced', 'replaced']);
});
