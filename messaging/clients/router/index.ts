/**
 * The router client. Whatever NATS loses, repeats or delays, a router never ends up without controllers, never misses a change,
 * never drops a new one as old, and applies none twice. The client needs the addresses of NATS servers and a directory of its
 * own. Bad messages never cause an exception in the application.
 */
export { type RouterAgentConfig, runRouterAgent } from './agent.js';
export type { RouterAlarm } from './alerts.js';
export type { ApplyHandler } from './apply/applier.js';
export { connectRouter } from './client.js';
export type { RouterClient, RouterRefusal } from './client-api.js';
export { type RouterClock, realClock } from './clock.js';
export type { ConfigContext, ConfigHandler } from './config/config-handler.js';
export { endpointFileName } from './disk/endpoint-file.js';
export { modelFileName } from './disk/model-path.js';
export { type ModelView, type RouterChange, type TypedModelView, typedModel } from './model-view.js';
export type { RouterLog, RouterOptions } from './options.js';
export type { StaleModel } from './program/local-model.js';
export type { RouterEvents } from './program/program-events.js';
export type { RouterCounters } from './sync/counters.js';
export { decideEndpoints, type EndpointDecision, type EndpointRule } from './sync/endpoints.js';
export type { RouterPhase } from './sync/router-state.js';
