/**
 * The contract between controllers, routers and the console: subjects, message schemas, versions and errors, the
 * connection to NATS, the API client and the router client. Every message is defined here, and is validated when it is
 * received. The exception is the result inside an API response, which the API client trusts unless it is a status.
 * Nothing here depends on how a controller works.
 *
 * This file lists the names that are meant for users, as docs/reference/library.md does.
 */

export { type ApiClient, type ApiClientOptions, createApiClient, type RequestOptions } from './clients/api/client.js';
export {
  type ApplyHandler,
  type ConfigContext,
  type ConfigHandler,
  connectRouter,
  type ModelView,
  type RouterAlarm,
  type RouterChange,
  type RouterClient,
  type RouterClock,
  type RouterCounters,
  type RouterEvents,
  type RouterLog,
  type RouterOptions,
  type RouterPhase,
  type RouterRefusal,
  type StaleModel,
  type TypedModelView,
  typedModel,
} from './clients/router/index.js';
export { type ConnectionOptions, type NatsConnection as Connection, openConnection } from './nats/connection.js';
export { type ErrorCode, isRetryable, QuorateError } from './wire/errors.js';
export { isKnownEntity, type KnownEntity, type KnownKind } from './wire/kinds/known-entity.js';
export type { Position } from './wire/position.js';
export type { ApiParams, ApiResult, ApiVerb } from './wire/schemas/api.js';
export type { Entity, EntityDraft, EntityPatch } from './wire/schemas/model.js';
export type { Endpoint, EndpointList } from './wire/schemas/router.js';
