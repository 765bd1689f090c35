/**
 * Minimum requirements on NATS. A join checks them for the joining controller, and `quorate check nats` checks them for
 * the servers.
 */

import type { NatsLimit } from './failure.js';

/** Round trips slower than this delay every commit noticeably. */
export const natsRoundTripWarnMs = 20;
/** A round trip slower than this takes longer than an election timeout at the default settings. */
export const natsRoundTripFailMs = 150;
/** The smallest acceptable `max_payload`. An append message carries up to 256 KiB of entries, plus its envelope. */
export const maxPayloadNeededBytes = 512 * 1024;
/** A controller keeps this many connections open, and opens one more for a moment to test a server. */
export const connectionsPerController = 3;
/** NATS limits subscriptions per connection. The busiest connection of a leader has about 20, and more during some requests. */
export const controllerSubscriptionsNeeded = 32;
export const routerSubscriptionsNeeded = 8;

export const payloadProblem = (bytes: number): string =>
  `NATS accepts messages of up to ${bytes} bytes, but ${maxPayloadNeededBytes} are needed: larger messages are not sent`;

/** What to do about each limit of NATS that a controller runs into. */
export const limitRemedies: Readonly<Record<NatsLimit, string>> = {
  payload: `Set max_payload of the NATS servers to at least ${maxPayloadNeededBytes} (the default is 1 MiB), and reload them (\`nats-server --signal reload\`). Controllers notice within seconds.`,
  subscriptions: `Allow at least ${controllerSubscriptionsNeeded} subscriptions per connection: \`subs\` of the account and the user, and max_subscriptions of the servers. Controllers notice within seconds.`,
  connections: `Raise the limit of connections: max_connections of the servers, and \`conn\` of the account. Each controller needs ${connectionsPerController}, and each router and command one.`,
};
