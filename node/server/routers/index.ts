/**
 * The service through which controllers answer routers. A router never receives an empty list of controllers, a model
 * whose pages are from different positions, or changes with a gap. When thousands of routers send the same request at
 * once, the answer is built once and sent to each. The service needs only a reader of the model, and a few functions
 * that return the controller's state.
 */
export { type ArrivalOptions, RouterArrival } from './arrival.js';
export type { RouterService, RouterServiceCounters, RouterServiceEvent } from './contract.js';
export { endpointsOf, makeEndpointList } from './endpoint-list.js';
export { knownRouterSchema, knownRouters, knownRoutersFile } from './known.js';
export { serviceLimits } from './limits.js';
export { mayReload } from './mark-check.js';
export { type RouterModelReader, readerOf } from './model-reader.js';
export { isBeyond, type Objection } from './objections.js';
export type { RouterReports } from './reports.js';
export type { ReportedModel, RouterStates } from './router-record.js';
export type { Progress } from './router-views.js';
export { createRouterService } from './service.js';
export type { Report } from './sessions.js';
export { filterRouters } from './slices.js';
