/** Tests the limits that a server applies only after login: those of the account and of the user. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  type ConnectionOptions,
  type NatsConnection,
  NatsEvents,
  openConnection,
} from '../../../messaging/nats/connection.js';
import { exceededLimitOf } from '../../../messaging/nats/failure.js';
import {
  connectionsPerController,
  controllerSubscriptionsNeeded,
  routerSubscriptionsNeeded,
} from '../../../messaging/nats/needs.js';
import { isHangUp } from '../../../messaging/nats/probes/hang-up.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Limits, Role } from './facts.js';

/** The number of connections that three controllers and one operator need. */
const connectionsOfCluster = 3 * connectionsPerController + 1;

/**
 * Returns the limits that a role needs. An operator is checked against the needs of the controllers, because it checks
 * for the whole deployment, whose controllers share the limits of the account.
 */
export function needsOf(role: Role) {
  return role === 'router'
    ? { who: 'a router', subscriptions: routerSubscriptionsNeeded, connections: 1, connectionsWished: 1 }
    : {
        who: 'a controller',
        subscriptions: controllerSubscriptionsNeeded,
        connections: connectionsPerController,
        connectionsWished: connectionsOfCluster,
      };
}

/**
 * Measures the limits. `connection` must have been opened with `options`, and must have completed a round trip, because
 * only then has the server announced the user's own payload limit.
 */
export async function tryLimits(connection: NatsConnection, options: ConnectionOptions, role: Role): Promise<Limits> {
  const needs = needsOf(role);
  return {
    payloadBytes: connection.info?.max_payload ?? 0,
    subscriptions: await countSubscriptions(connection, `${options.inbox}.quorate-check`, needs.subscriptions),
    connections: 1 + (await countConnections(options, needs.connectionsWished - 1)),
  };
}

/** Counts the subscriptions that the connection may have, up to `wanted`. `subject` must be allowed, and unused. */
async function countSubscriptions(connection: NatsConnection, subject: string, wanted: number): Promise<number> {
  let refused = 0;
  void (async () => {
    for await (const status of connection.status())
      if (status.type === NatsEvents.Error && exceededLimitOf(status.error) === 'subscriptions') refused += 1;
  })();
  const made = Array.from({ length: wanted }, (_, at) =>
    connection.subscribe(`${subject}.${at}`, { callback: () => undefined }),
  );
  try {
    await connection.flush();
    // The event stream is processed in its own turn of the event loop.
    await nextTurn();
    return wanted - refused;
  } finally {
    for (const subscription of made) subscription.unsubscribe();
  }
}

/** Counts the further connections that the server accepts now, up to `wanted`, and closes them again at once. */
async function countConnections(options: ConnectionOptions, wanted: number): Promise<number> {
  const opened: NatsConnection[] = [];
  try {
    while (opened.length < wanted) opened.push(await openConnection(options));
    return wanted;
  } catch (error) {
    // A server that hangs up without a reason also counts as being at its limit, because it accepted the same
    // credentials a moment ago.
    const { cause } = toQuorateError(error);
    if (exceededLimitOf(cause) === 'connections' || isHangUp(cause)) return opened.length;
    throw error;
  } finally {
    await Promise.allSettled(opened.map((connection) => connection.close()));
  }
}
