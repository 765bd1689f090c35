/**
 * Workflows and the engine that runs them on the leader. A workflow describes an operator's change to a cluster as
 * data: checks, steps and verifications, each with a stable name. An operation begins only after its checks pass, and
 * reports success only after a verification has observed the effect. It continues if the operator's terminal closes or
 * the leader changes. Workflows reach the outside world only through `Actions`, and never read a clock directly.
 */
export * from './actions.js';
export * from './all.js';
export * from './definition.js';
export * from './engine/control.js';
export * from './engine/index.js';
export { evaluate } from './engine/plan.js';
export * from './facts.js';
export * from './impact.js';
export * from './leaderless.js';
