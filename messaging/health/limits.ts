/**
 * Thresholds for judging the cluster's health. Those for replication apply only to leaders of earlier versions: a leader now
 * derives them from the cluster's timing, and reports them as `stalledMsMax`.
 */

/** A status older than this is shown with its age. */
export const staleAfterMs = 2_000;
/** A controller that was not heard for this long is called silent: three of its statuses are missing. */
export const silentAfterMs = 3_500;
/** A controller outside the cluster that was not heard for this long is no longer shown. */
export const goneAfterMs = 30_000;
/** How long after its start the console waits before it reports that no controller answers. */
export const listenMs = 1_500;
/** A follower that is more entries than this behind the leader is reported as lagging. */
export const lagEntriesMax = 1_000;
/** A member whose last contact with the leader is older than this is reported. */
export const contactMsMax = 2_000;
/** A voter that was sent entries, and has acknowledged none for this long, does not count towards the failure tolerance. */
export const acknowledgedMsMax = 2_500;
/** If entries wait longer than this while nothing is committed, writes count as failing. */
export const commitMsMax = 1_000;
/**
 * Controllers whose clocks differ by more than this are reported. With a lower limit, the delivery delay of a status could be
 * mistaken for a clock offset.
 */
export const clockOffsetMsMax = 15_000;
