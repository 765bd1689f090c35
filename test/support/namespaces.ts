import { findNamespace } from '../../console/agent/commands/real-paths.js';

/** Whether rules with `checkPaths: real` work on this machine. Most containers do not allow that. */
export const hasRealPaths = findNamespace(process.env).problem === undefined;
