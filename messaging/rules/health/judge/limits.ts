/**
 * Thresholds for evaluating the cluster's health. The replication thresholds are fallbacks for leaders of older
 * versions. Newer leaders derive them from the cluster's timing, and report them as `stalledMsMax`.
 */

/** A status older than this is shown with its age. */
export const staleAfterMs = 2_000;
/**
 * A controller counts as silent if no status has arrived for this long, which means that three statuses were missed.
 */
export const silentAfterMs = 3_500;
/** A controller that is not a member is no longer shown after it has been silent for this long. */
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
/** Certificates of NATS servers, and their authority, are reported this many days before they expire. */
export const certificateWarnDays = 30;
/** A member reports its stalls and its unrequested elections for this long. */
export const instabilityWindowMs = 600_000;
/**
 * Contact or silence between two members is reported after this time. It is longer than a status stays valid, so that the
 * reports from before and after a death or a restart cannot disagree.
 */
export const lastingMs = 6_000;
