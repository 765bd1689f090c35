/**
 * The answers of controllers to routers. A router never gets an empty list of controllers, a model whose parts stand at
 * different positions, or changes with a gap. When thousands of routers ask the same question at once, the answer is made
 * once and sent to each. This part needs a reader of the model and a few facts about the controller, as functions.
 */
export { type ArrivalReport, RouterArrival } from './arrival.js';
export type { RouterService, RouterServiceCounters, RouterServiceEvent, RouterServiceOptions } from './contract.js';
export { type EndpointSource, endpointsOf, makeEndpointList } from './endpoint-list.js';
export { knownRouters, knownRoutersFile } from './known.js';
export { serviceLimits } from './limits.js';
export { type RouterModelReader, readerOf } from './model-reader.js';
export { isBeyond, type Objection } from './objections.js';
export type { Claim, Progress, RouterStates } from './presence.js';
export type { RouterReports } from './reports.js';
export { createRouterService } from './service.js';
