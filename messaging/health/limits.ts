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
/** Entries behind the leader from which a follower is called lagging. */
export const lagEntriesMax = 1_000;
/** A member whose last contact with the leader is older than this is reported. */
export const contactMsMax = 2_000;
/** A voter that was sent entries and has acknowledged none for this long is not counted as reserve. */
export const acknowledgedMsMax = 2_500;
/** Entries that wait longer than this while nothing is committed mean that writes fail. */
export const commitMsMax = 1_000;
/** Controllers whose clocks differ by more than this are reported. Lower values would count the travel time of a status. */
export const clockOffsetMsMax = 15_000;
