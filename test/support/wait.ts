export * from '../../messaging/testing/wait.js';

/**
 * Options for a plain NATS request that must be answered. The library's default timeout of one second can be too short
 * on a busy machine.
 */
export const patiently = { timeout: 30_000 };
