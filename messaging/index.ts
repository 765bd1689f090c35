/**
 * The contract between controllers, routers and the console: subjects, message schemas, versions and errors, the
 * connection to NATS, the API client and the router client. Every message is defined here, and is validated when it is
 * received. The exception is the result inside an API response, which the API client trusts unless it is a status.
 * Nothing here depends on how a controller works.
 */
export * from './api-client.js';
export * from './entity-hash.js';
export * from './errors.js';
export * from './feature-gates.js';
export * from './history/incidents.js';
export * from './history/kinds.js';
export * from './history/read.js';
export * from './identifiers.js';
export { configOf } from './kinds/config.js';
export * from './model-comparison.js';
export {
  asRequestError,
  type ConnectionOptions,
  type NatsConnection as Connection,
  openConnection,
} from './nats/connection.js';
export * from './nats/legacy-v2-connection.js';
export * from './position.js';
export * from './protocol.js';
export * from './raft-codec.js';
export * from './recovery.js';
export * from './rollout.js';
export * from './router/index.js';
export * from './schemas/api.js';
export * from './schemas/changes.js';
export * from './schemas/events.js';
export * from './schemas/history.js';
export * from './schemas/model.js';
export * from './schemas/operations.js';
export * from './schemas/rollout.js';
export * from './schemas/router.js';
export * from './schemas/status.js';
export * from './selection.js';
export * from './subjects.js';
export * from './version.js';
