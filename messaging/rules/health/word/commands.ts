/**
 * The commands that appear in remedies. The command line and the console spell them differently, so the caller supplies
 * them.
 */
import { shellOperands } from '../../../util/shell-word.js';
export interface RemedyCommands {
  readonly join: (id: string) => string;
  readonly remove: (id: string) => string;
  readonly promote: (id: string) => string;
  readonly replace: (id: string, blank: string) => string;
  readonly migrate: (id: string) => string;
  readonly offlineRouters: string;
  /** These two include their quotes. `restore` begins a new cluster on a running blank controller. */
  readonly recover: string;
  readonly restore: string;
  /** Commands for processes. They exist only for those that the caller itself can start. */
  readonly start?: (id: string) => string | undefined;
  /** Undefined unless the process is known to run. */
  readonly kill?: (id: string) => string | undefined;
  readonly reset?: (id: string) => string | undefined;
  readonly startRouter?: string | undefined;
}

/** The commands as they are typed in a shell. */
export const shellCommands: RemedyCommands = {
  join: (id) => `quorate members join ${shellOperands(id)}`,
  remove: (id) => `quorate members remove ${shellOperands(id)}`,
  promote: (id) => `quorate members promote ${shellOperands(id)}`,
  replace: (id, blank) => `quorate members replace ${shellOperands([id, blank])}`,
  migrate: () => 'quorate migrate',
  offlineRouters: 'quorate routers --offline',
  recover: '`quorate recover`',
  restore: '`quorate bootstrap --recover-from FILE`',
};
