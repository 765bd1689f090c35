/** All checks by subject. Each workflow lists the checks that it uses. */
export * as adoption from './adoption.js';
export * as candidate from './candidate.js';
export type { Check } from './check.js';
export * as cluster from './cluster.js';
export * as keys from './keys.js';
export * as member from './member.js';
export * as mode from './mode.js';
export * as restore from './restore.js';
