/**
 * Changes the index type of a model. The model of a standalone controller becomes the first snapshot of a cluster, or the model
 * of a cluster's only member becomes that of a standalone controller. The decisions in this file are pure functions.
 * `rewriteCopy` applies them to a copy of the file, which then replaces the model as in an install (`install.ts`).
 *
 * The rows of the journal are kept, but renumbered to 0 and below, so that they sort before the rows of the new timeline
 * (`node/model/journal.ts`).
 */

import { syncFile } from '../../../messaging/files/atomic-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { expiredRows } from '../../model/journal.js';
import type { ModelMeta } from '../../model/store.js';
import { continueTimeline, legacyIndexMaxOf } from '../../model/timeline.js';
import { transitionBetween } from '../../model/transition.js';
import { invariant } from '../../raft/invariant.js';
import type { HardState } from '../../raft/types.js';
import { metaOf } from '../snapshots/inspect.js';
import type { CompactionPoint, Identity, ModeChange } from '../types.js';
import { editModelFile } from './edit-file.js';
import { recordTransition } from './record-transition.js';

/**
 * Checks that the mode can be changed, and returns the current meta and identity.
 * @throws QuorateError `ambiguous-state` if the controller is blank, is already in that mode, or is not the only member
 */
export function modeBefore(
  meta: ModelMeta | undefined,
  identity: Identity | null,
  change: ModeChange,
): { readonly meta: ModelMeta; readonly identity: Identity } {
  if (meta === undefined || identity === null)
    throw new QuorateError('ambiguous-state', 'A blank controller has no model to migrate.');
  if (meta.position.indexType === change.indexType)
    throw new QuorateError('ambiguous-state', `The model uses ${change.indexType} indexes already.`);
  const { voters, votersOutgoing, learners, learnersNext } = meta.configuration;
  const others = [...voters, ...votersOutgoing, ...learners, ...learnersNext].filter((id) => id !== identity.nodeId);
  if (others.length > 0)
    throw new QuorateError('ambiguous-state', `The cluster still has other members: ${others.join(', ')}.`);
  return { meta, identity };
}

export function metaAfter(before: ModelMeta, change: ModeChange): ModelMeta {
  invariant(change.term >= before.term, () => `the term would fall from ${before.term} to ${change.term}`);
  invariant(
    change.indexType === 'raft' ? change.index >= 1 : change.index >= legacyIndexMaxOf(before),
    () => `${change.indexType} indexes cannot continue after ${change.index}`,
  );
  const begun = continueTimeline(before, { ...change, clusterId: before.clusterId }, before.position.index);
  // Writes stay paused, because the operation is still running and ends the pause in a later step.
  return before.writesPausedBy === undefined ? begun : { ...begun, writesPausedBy: before.writesPausedBy };
}

/**
 * The initial log of a cluster that begins with this model. It starts after the snapshot, so every joining member must install
 * a snapshot first.
 */
export function logAfter({ index, term, timeline }: ModeChange): {
  readonly point: CompactionPoint;
  readonly hardState: HardState;
} {
  return { point: { index, term, timeline }, hardState: { term, vote: '', commit: index } };
}

/** Applies the change of mode to a copy of the model, and syncs the copy. */
export function rewriteCopy(path: string, change: ModeChange, nodeId: string): void {
  editModelFile(path, (copy) => {
    const before = metaOf(copy);
    if (before === undefined) throw new QuorateError('damaged', `${path} is the copy of a model without a position.`);
    copy.transaction(() => {
      const after = metaAfter(before, change);
      copy.prepare('UPDATE meta SET body = ?').run(JSON.stringify(after));
      // Shift the rows down in index order, so that no row is moved to an index that is still in use.
      copy.prepare('UPDATE journal SET idx = idx - ?').run(before.position.index);
      copy.prepare('DELETE FROM journal WHERE idx <= ?').run(expiredRows(after));
      copy.prepare("DELETE FROM records WHERE bucket = 'member' AND key <> ?").run(nodeId);
      recordTransition(copy, transitionBetween(before, after, []));
    })();
  });
  syncFile(path);
}
