/**
 * Workflows: the operator's changes to a cluster as data (checks, steps and verifications, each with a stable name), and the
 * engine that runs them on the leader. An operation begins only after its checks pass, reports success only after a
 * verification has seen the effect, and survives the operator's terminal and a change of leader. Workflows reach the outside
 * world only through `Actions`, and never read a clock of their own.
 */
export * from './actions.js';
export * from './all.js';
export type { Check } from './checks/index.js';
export * from './definition.js';
export * from './engine/control.js';
export * from './engine/index.js';
export { evaluate } from './engine/plan.js';
export * from './facts.js';
export * from './impact.js';
export * from './leaderless.js';
