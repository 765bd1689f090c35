import { basename } from 'node:path';
import { membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { memoized } from '../../../../messaging/util/memoize.js';
import { formatBytes, listed } from '../../../presentation/format.js';
import {
  type ListedSnapshot,
  mergedSnapshots,
  snapshotId,
  stagingOf,
  takeParams,
} from '../../../presentation/snapshots.js';
import { harmless } from '../../../presentation/text.js';
import { restoreBarredBy, successorHost } from '../actions/offers.js';
import { beginWorkflow } from '../actions/workflow.js';
import { flash, flashed } from '../input/navigation.js';
import { preparingPollMs, snapshotsMax, snapshotsPollMs, snapshotTimeoutMs } from '../limits.js';
import type { AnswerTo, MessageOf, Request, Step } from '../messages.js';
import type { PreparingOverlay, SnapshotListing, SnapshotPlace } from '../overlays.js';
import { answered, type Completeness, isDue, pollRequest, unread } from '../poll.js';
import {
  type Facts,
  mayAsk,
  paletteHint,
  placeOf,
  type SnapshotData,
  type State,
  withDialog,
  withList,
  withView,
} from '../state.js';
import { unansweredText } from '../unknown.js';

export interface SnapshotRow extends ListedSnapshot {
  readonly id: string;
}

/** Caches the rows of each answer, so that they are not filtered and sorted again for every frame. */
const rowsOf = memoized((byNode: SnapshotData['byNode']) =>
  mergedSnapshots([...byNode].map(([node, { views }]) => [node, views]))
    .slice(0, snapshotsMax)
    .map((each) => ({ ...each, id: snapshotId(each) })),
);

/** Snapshots, newest first. */
export function snapshotRows({ snapshots }: Pick<State, 'snapshots'>): readonly SnapshotRow[] {
  return rowsOf(snapshots.byNode);
}

/** The controllers whose snapshots are unknown, because they are silent or their answer has failed. */
export function unlistedControllers(facts: Facts, { byNode }: SnapshotData): readonly string[] {
  return membersOf(facts).flatMap(({ id, silent, membership }) =>
    (silent && membership !== 'none') || byNode.get(id)?.error != null ? id : [],
  );
}

/** The running controllers whose files can be restored now. */
function holdersOf(state: State): readonly string[] {
  const holders = successorHost(state) === undefined ? ['member', 'standalone'] : ['blank'];
  return membersOf(state).flatMap((row) =>
    !row.silent && holders.includes(row.record?.status.state ?? '') ? row.id : [],
  );
}

/** Includes the controllers whose answer is still to come. */
function unlistedSoFar(state: State): readonly string[] {
  const awaited = holdersOf(state).filter((id) => !state.snapshots.byNode.has(id));
  return [...new Set([...unlistedControllers(state, state.snapshots), ...awaited])];
}

export function snapshotsCompleteness(state: State): Completeness {
  const { snapshots, now } = state;
  const isChanging = snapshots.pending > 0 || snapshots.writing || snapshots.isOutdated || isDue(snapshots, now);
  if (holdersOf(state).some((id) => isChanging || !snapshots.byNode.has(id))) return { state: 'pending' };
  const unlisted = unlistedSoFar(state);
  return unlisted.length === 0
    ? { state: 'complete' }
    : { state: 'partial', cause: `no answer from ${listed(unlisted)}` };
}

export function listingOf(state: State, { id, name, origin, createdAt }: SnapshotRow): SnapshotListing {
  // The safety backup of a restore is on two controllers.
  const others = snapshotRows(state).filter(
    (each) => each.id !== id && !(origin === 'automatic' && each.name === name),
  );
  const newer = others.filter((each) => (each.createdAt ?? 0) > (createdAt ?? 0));
  const namesakes = others.flatMap((each) => (each.name === name ? each.id : []));
  return { origin, newer: new Set(newer.map((each) => each.name)).size, namesakes, unlisted: unlistedSoFar(state) };
}

export function noSnapshotsText(state: State): string {
  const unlisted = unlistedControllers(state, state.snapshots);
  const isServed = successorHost(state) === undefined && holdersOf(state).length > 0;
  const none = isServed
    ? `No controller has a snapshot. ${paletteHint(state, 'snapshot')} creates one.`
    : `Unknown: no member answers. For a local file: ${paletteHint(state, 'restore ./FILE')}`;
  const answer = unlisted.length > 0 ? `Unknown: no answer from ${listed(unlisted)}.` : none;
  return unansweredText(state, state.snapshots) ?? answer;
}

/**
 * Asks each controller for its files, but only while they can be chosen. A list that is no longer renewed is forgotten,
 * so that a restore never preselects a file that is out of reach, or that is no longer the newest.
 */
export function pollSnapshots(state: State): Step<State> {
  const { snapshots, now } = state;
  const isShown =
    ['backups', 'snapshot'].includes(placeOf(state).screen) ||
    ['palette', 'waiting'].includes(state.view.overlay?.kind ?? '');
  if (!isShown) return [snapshots.readAt !== null && isDue(snapshots, now) ? withoutSnapshots(state) : state, []];
  if (!mayAsk(state)) return [state, []];
  const nodes = holdersOf(state);
  const byNode = new Map([...snapshots.byNode].filter(([node]) => nodes.includes(node)));
  const isLacking = snapshots.pending === 0 && (snapshots.isOutdated || byNode.size < nodes.length);
  if (!isLacking && byNode.size === snapshots.byNode.size && (nodes.length === 0 || !isDue(snapshots, now)))
    return [state, []];
  const effects = nodes.map((node) => pollRequest({ verb: 'snapshot.list', params: {}, node }));
  return [
    { ...state, snapshots: { ...snapshots, byNode, isOutdated: false, pending: snapshots.pending + nodes.length } },
    effects,
  ];
}

export function withOutdatedSnapshots(state: State): State {
  return { ...state, snapshots: { ...state.snapshots, isOutdated: true } };
}

function withoutSnapshots(state: State): State {
  return withList(
    { ...state, snapshots: { ...unread, byNode: new Map(), writing: state.snapshots.writing } },
    'snapshots',
    { id: null, index: 0 },
  );
}

export function takeSnapshots(state: State, { request, outcome }: AnswerTo<'snapshot.list'>): State {
  const { snapshots } = state;
  const before = snapshots.byNode.get(request.node)?.views ?? [];
  const entry = outcome.ok ? { views: outcome.value.snapshots, error: null } : { views: before, error: outcome.error };
  const byNode = new Map([...snapshots.byNode, [request.node, entry]]);
  const next = answered({ ...snapshots, byNode }, state.now, snapshotsPollMs);
  // The list counts as read only when all controllers have answered.
  return { ...state, snapshots: next.pending === 0 ? next : { ...next, readAt: snapshots.readAt } };
}

export function verifySnapshot(state: State, { node, name }: SnapshotRow): Step<State> {
  const count = state.count + 1;
  const request: Request = { verb: 'snapshot.verify', node, params: { name }, requestId: `${state.nonce}-${count}` };
  return flashed({ ...state, count }, 'info', `${node} is verifying ${name} ...`, [
    { type: 'request', request, timeoutMs: snapshotTimeoutMs },
  ]);
}

export function takeVerified(state: State, answer: AnswerTo<'snapshot.verify'>): State {
  const { node, params } = answer.request;
  if (!answer.outcome.ok) return flash(state, 'bad', answer.outcome.error.message, answer.outcome.error.remedy);
  const { sizeBytes, sha256 } = answer.outcome.value;
  return flash(state, 'ok', `${params.name} on ${node} is complete and undamaged: ${formatBytes(sizeBytes)}.`, sha256);
}

// ------------------------------------------------------------------------------------------------------- before a restore

export function preparingOf(state: State): PreparingOverlay | null {
  return state.view.overlay?.kind === 'preparing' ? state.view.overlay : null;
}

/** Prepares a restore: the file is read, the leader receives it, and the checks follow. */
export function prepareRestore(state: State, { node, name, listing }: SnapshotPlace): Step<State> {
  const barred = restoreBarredBy(state);
  if (barred !== null) return flashed(state, 'warn', `Nothing can be changed: ${barred}`);
  const number = state.count + 1;
  const blank = successorHost(state, node);
  const overlay: PreparingOverlay = {
    kind: 'preparing',
    ...(blank && { blank }),
    number,
    node,
    name,
    listing,
    since: state.now,
    file: null,
    progress: `${node ?? 'the console'} is reading it`,
    asking: true,
    notBefore: 0,
    error: null,
  };
  const opened = withView({ ...state, count: number }, { overlay, prompt: null });
  if (node === null) return [opened, [{ type: 'upload', number, path: name, ...(blank && { blank }) }]];
  const request: Request = {
    verb: 'restore.take',
    node,
    params: takeParams(name),
    number,
    requestId: `${state.nonce}-${number}`,
  };
  return [opened, [{ type: 'request', request, timeoutMs: snapshotTimeoutMs }]];
}

export function takeUploadProgress(
  state: State,
  { number, phase, doneBytes, sizeBytes }: MessageOf<'uploading'>,
): State {
  const dialog = preparingOf(state);
  const progress = `${phase} ${formatBytes(doneBytes)} of ${formatBytes(sizeBytes)}`;
  return dialog?.number === number ? withDialog(state, dialog, { progress }) : state;
}

export function onRestoreFileRead(state: State, answer: Omit<MessageOf<'uploaded'>, 'type'>): Step<State> {
  const dialog = preparingOf(state);
  if (dialog === null || dialog.number !== answer.number || dialog.file !== null) return [state, []];
  if (!answer.outcome.ok) return [withDialog(state, dialog, { asking: false, error: answer.outcome.error }), []];
  const { sha256, sizeBytes } = answer.outcome.value;
  return askStaged(state, {
    ...dialog,
    file: { sha256, sizeBytes },
    progress: `${dialog.blank ?? 'the leader'} is fetching it`,
  });
}

function askStaged(state: State, dialog: PreparingOverlay): Step<State> {
  const { file, number, blank } = dialog;
  if (file === null) return [state, []];
  const count = state.count + 1;
  const request: Request = {
    verb: 'restore.stage',
    params: file,
    number,
    requestId: `${state.nonce}-${count}`,
    ...(blank && { node: blank }),
  };
  return [withDialog({ ...state, count }, dialog, { asking: true }), [pollRequest(request)]];
}

export function takeStaged(state: State, answer: AnswerTo<'restore.stage'>): Step<State> {
  const dialog = preparingOf(state);
  if (dialog === null || dialog.number !== answer.request.number || dialog.file === null) return [state, []];
  if (!answer.outcome.ok) return [withDialog(state, dialog, { asking: false, error: answer.outcome.error }), []];
  // A new leader may have nobody to fetch an uploaded file from.
  if (dialog.node === null && answer.outcome.value.state === 'missing') return prepareRestore(state, dialog);
  const staging = stagingOf(answer.outcome.value, { name: dialog.name, sizeBytes: dialog.file.sizeBytes });
  if (staging.type === 'failed')
    return [withDialog(state, dialog, { asking: false, error: staging.error.toWire() }), []];
  if (staging.type === 'ready')
    return beginWorkflow(
      state,
      {
        ...(dialog.blank === undefined ? { workflow: 'restore' } : { workflow: 'new-cluster', node: dialog.blank }),
        ...dialog.file,
        name: harmless(basename(dialog.name)),
      },
      { node: dialog.node, name: dialog.name, listing: dialog.listing },
    );
  const { progress } = staging;
  return [
    withDialog(state, dialog, { asking: false, progress, notBefore: state.now + preparingPollMs, error: null }),
    [],
  ];
}

export function pollPreparing(state: State): Step<State> {
  const dialog = preparingOf(state);
  if (dialog === null || dialog.asking || dialog.error !== null || state.now < dialog.notBefore) return [state, []];
  return askStaged(state, dialog);
}
