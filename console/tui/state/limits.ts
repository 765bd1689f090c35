/** Limits and intervals of the console. */
export { silentAfterMs, staleAfterMs } from '../../../messaging/rules/health/judge/limits.js';

export { readingSecondsMax as seriesMax } from '../../../messaging/rules/health/judge/readings.js';

/** How long the first frame waits for a status. */
export const firstFrameWaitMs = 100;

export const eventsMax = 2_000;
/** Maximum number of past events. Half of them are reserved for the kinds of events that incidents consist of. */
export const historyRowsMax = 2_000;
/**
 * New events arrive by subscription. Polling the history only finds events that a disconnected controller had recorded.
 */
export const historyPollMs = 60_000;
export const historyRetryMs = 5_000;
/** Rows that may be marked in one list. */
export const marksMax = 1_000;
/** Rows that can be written to a file at once. */
export const savedRowsMax = 50_000;
export const operationsMax = 200;
export const routersMax = 50_000;
export const entitiesMax = 5_000;
/** Size of the shown entities, and of each list of events, as JSON. */
export const entityBytesMax = 32 * 1024 * 1024;
export const eventBytesMax = 16 * 1024 * 1024;
export const nodesMax = 256;
export const historyMax = 50;
export const placesMax = 32;
export const inputLengthMax = 1_000;

export const entitiesPageLimit = 500;
/** Minimum pause between two polls of the list of routers. */
export const routersPollMs = 1_000;
/** The names of routers are read again after this time, in case the event of a change was missed. */
export const routerNamesPollMs = 60_000;
/**
 * Pause for each router in the list, so that long lists are polled less often. Listing ten thousand routers costs the
 * leader half a second for every open console. Routers that connect or disconnect are reported at once by events.
 */
export const routersPollMsPerRouter = 1;
/** Pause between two polls of the model. It is short enough that a list is not shown as stale between polls. */
export const modelPollMs = 1_500;
/** Poll intervals of a rollout: while routers are still applying the change, and afterwards. */
export const rolloutPollMs = 400;
export const rolloutSettledPollMs = 1_000;
export const rejectionsPollMs = 2_000;
export const runningPollMs = 3_000;
/**
 * Pause before the next poll for each entity that was read, because a selector makes the console read every entity of a
 * kind.
 */
export const modelPollMsPerEntity = 0.3;
/** Maximum number of tags that the palette offers as columns. */
export const tagColumnsOfferedMax = 50;
export const operationsPollMs = 5_000;
/** If no update of an operation arrives for this long, its record is requested from the leader. */
export const operationSilentMs = 2_000;
/** Pause after a failed poll. */
export const retryMs = 1_000;
export const refusedRetryMs = 60_000;
export const logPollMs = 1_000;
/** Size of the lines that the console keeps of the log that it follows. */
export const logBytesMax = 1024 * 1024;
export const pollTimeoutMs = 2_500;
/** How long a typed command waits for the list that holds its target. */
export const listWaitMaxMs = 5_000;
export const changeTimeoutMs = 10_000;
/** Timeout of an undo, which may consist of thousands of changes. */
export const undoTimeoutMs = 60_000;
export const changesPageLimit = 500;
export const changesFirstLimit = 50;
/** The list of changes has room for the whole journal, unless most of its entities are large. */
export const changesMax = 200_000;
export const changeBytesMax = 128 * 1024 * 1024;
/** The list of changes is read again only if the model has changed, and not more often than this. */
export const changesPollMs = 5_000;
/** Timeout of a request for a snapshot. It is long, because writing a large model takes a while. */
export const snapshotTimeoutMs = 15 * 60_000;

/** Snapshot files shown for all controllers together. */
export const snapshotsMax = 1_000;
export const snapshotsPollMs = 5_000;
/** Number of entries that are read from the register of keys. The schema limits the size of each. */
export const registerMax = 50_000;
export const registerPollMs = 5_000;
export const registerPollMsPerEntry = 1;
/** How often to poll the progress of a file that is being prepared for a restore. */
export const preparingPollMs = 500;

export const flashMs = 6_000;
/** Warnings and errors stay longer than other flash messages. Any key dismisses them. */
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

/** Larger than the number of lines of any text. The screen itself stops scrolling at the last page. */
export const scrollMax = 100_000;
