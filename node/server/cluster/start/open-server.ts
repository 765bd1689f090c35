/** Keeps a controller from running on a NATS server that anyone in the network can use. */
import type { ConnectionOptions, NatsConnection } from '../../../../messaging/nats/connection.js';
import {
  isOpenToNetwork,
  openServerRemedy,
  openServerText,
  untestedServerText,
} from '../../../../messaging/nats/probes/open-server.js';
import { pollLast } from '../../../../messaging/util/poll.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Log } from '../../log/index.js';

const testEveryMs = 3_000;

export interface ServerTest {
  readonly connection: NatsConnection;
  readonly options: ConnectionOptions;
  readonly log: Log;
  /** Whether the settings allow an open server. */
  readonly isAllowed: boolean;
}

/**
 * Tests whether the NATS server accepts anonymous clients. If it has no free connection for the test, it has none for an
 * intruder either, so the controller may start.
 * @throws QuorateError `insecure` for an open server that is not allowed
 */
export async function testServer(test: ServerTest): Promise<boolean | 'unknown'> {
  const isOpen = await isOpenToNetwork(test.connection, test.options);
  if (isOpen === 'unknown') test.log.warn('nats-login-untested', untestedServerText(test.connection.getServer()));
  if (isOpen === true) refuseOpenServer(test);
  return isOpen;
}

/**
 * Repeats an inconclusive test until it has a result.
 * @throws QuorateError like `testServer`
 */
export async function testUntilKnown(test: ServerTest, signal: AbortSignal): Promise<void> {
  const waiting = { timeoutMs: Infinity, everyMs: testEveryMs, signal };
  const isOpen = await pollLast(
    () => isOpenToNetwork(test.connection, test.options),
    (each) => each !== 'unknown',
    waiting,
  );
  if (isOpen) refuseOpenServer(test);
}

function refuseOpenServer({ connection, log, isAllowed }: ServerTest): void {
  const found = openServerText(connection.getServer());
  const remedy = `${openServerRemedy} If nobody else can reach it, give --insecure instead.`;
  if (!isAllowed) throw new QuorateError('insecure', found, remedy);
  warnOfInsecurity(log, found);
}

export function warnOfInsecurity(log: Log, because: string): void {
  log.warn('insecure', 'others can read and send messages on the connection to NATS', { because });
}
