export * from '../../messaging/testing/wait.js';

/** Options for a bare NATS request that must be answered. The library waits one second, which a busy machine may need. */
export const patiently = { timeout: 30_000 };
