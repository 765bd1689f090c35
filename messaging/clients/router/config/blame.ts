/** Decides whether a change has caused a failed test: of health, of contact, or of an agent's reload. Pure. */
export interface Evidence {
  /** Whether the router passed the test just before the change. */
  readonly workedBefore: boolean;
  /** Whether an earlier attempt has left the change under suspicion. */
  readonly wasSuspected: boolean;
}

/**
 * `none`: the trouble was there before, so the change stays, because it may be the fix.
 * `suspected`: the router goes back and tries again later, because the failure may be a coincidence.
 * `proven`: the change is given up.
 */
export type Blame = 'none' | 'suspected' | 'proven';

export function blame({ workedBefore, wasSuspected }: Evidence, revertHelped: boolean | 'unknown'): Blame {
  if (workedBefore && wasSuspected && revertHelped === true) return 'proven';
  return workedBefore || wasSuspected || revertHelped === true ? 'suspected' : 'none';
}
