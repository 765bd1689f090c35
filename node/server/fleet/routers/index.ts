/**
 * The service through which controllers answer routers. A router never receives an empty list of controllers, a model
 * whose pages are from different positions, or changes with a gap. When thousands of routers send the same request at
 * once, the answer is built once and sent to each. The service needs only a reader of the model, and a few functions
 * that return the controller's state.
 */

export type { RouterServiceCounters, RouterServiceEvent } from './contract.js';
export { endpointsOf, makeEndpointList } from './greeting/endpoint-list.js';
export { whyNotInspectable } from './inspections.js';
export { serviceLimits } from './limits.js';
export { type RouterModelReader, readerOf } from './model-reader.js';
export { knownRouterSchema, knownRouters, knownRoutersFile } from './presence/known.js';
export type { ReportedModel, RouterStates } from './presence/router-record.js';
export type { Progress } from './presence/router-views.js';
export type { Report } from './presence/sessions.js';
export type { RouterReports } from './reports.js';
export { RouterService } from './service.js';
export { filterRouters } from './sync/slices.js';
export { type ArrivalOptions, RouterArrival } from './verification/arrival.js';
export { mayReload } from './verification/mark-check.js';
export { isBeyond, type Objection } from './verification/objections.js';
