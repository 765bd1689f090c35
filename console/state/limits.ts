/** Limits and intervals of the console. */
export { lagEntriesMax, listenMs, silentAfterMs, staleAfterMs } from '../../messaging/health/limits.js';

export { readingSecondsMax as seriesMax } from '../../messaging/health/readings.js';

/** How long the first frame waits for a status. */
export const firstFrameWaitMs = 100;

export const eventsMax = 2_000;
/** Events of the past: half of them those that incidents are made of. */
export const historyRowsMax = 2_000;
/** New events are heard; reading again finds what a controller that was cut off had seen. */
export const historyPollMs = 60_000;
export const historyRetryMs = 5_000;
/** Rows that may be marked in one list. */
export const marksMax = 1_000;
/** Rows that can be written to a file at once. */
export const savedRowsMax = 50_000;
export const operationsMax = 200;
export const routersMax = 50_000;
export const entitiesMax = 5_000;
export const nodesMax = 256;
export const historyMax = 50;
export const placesMax = 32;
export const inputLengthMax = 256;

export const routersPageLimit = 500;
export const entitiesPageLimit = 500;
/** Shortest pause between two readings of the list of routers. */
export const routersPollMs = 1_000;
/**
 * Additional pause for each router. Listing ten thousand routers costs the leader half a second, for every open console. Routers
 * that come or go are reported at once by events.
 */
export const routersPollMsPerRouter = 1;
/** Short enough that a list never becomes old enough to show its age. */
export const modelPollMs = 1_500;
/** While routers are still applying a change, and afterwards. */
export const rolloutPollMs = 400;
export const rolloutSettledPollMs = 1_000;
export const rejectionsPollMs = 2_000;
/** A selector makes the console read every entity of a kind. Each one lengthens the pause before the next reading. */
export const modelPollMsPerEntity = 0.3;
/** Tags that the palette offers as columns. */
export const tagColumnsOfferedMax = 50;
export const operationsPollMs = 5_000;
/** An operation without news for this time is requested from the leader. */
export const operationSilentMs = 2_000;
/** How long a failed operation stays among the reasons. */
export const operationFailedMs = 3_600_000;
/** Pause after a failed poll. */
export const retryMs = 1_000;
export const pollTimeoutMs = 2_500;
export const changeTimeoutMs = 10_000;
/** An undo may consist of thousands of changes. */
export const undoTimeoutMs = 60_000;
export const changesShownMax = 200;
/** The list of changes is read again only if the model has changed, and not more often than this. */
export const changesPollMs = 5_000;
/** Writing a large model takes a while. */
export const snapshotTimeoutMs = 120_000;

/** Snapshot files shown for all controllers together. */
export const snapshotsMax = 1_000;
export const snapshotsPollMs = 5_000;
/** Interval of the questions about the progress of a file that is prepared for a restore. */
export const preparingPollMs = 500;

export const flashMs = 6_000;
/** Errors stay longer than other messages; any key removes them. */
export const flashOfTroubleMs = 60_000;
/** Longest delay before data from the cluster is drawn. */
export const frameMs = 100;
/**
 * Shortest time between frames for the operator's keys, which are drawn at once. Together with `frameMs`, there are at most
 * thirty frames a second.
 */
export const keyFrameMs = 1_000 / 30;
export const tickMs = 250;

export const columnsMin = 40;
export const rowsMin = 12;
