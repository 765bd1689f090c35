/**
 * Holds keep stored contents from being freed. A config holds the contents that it refers to, an unfinished rollout holds those
 * that it will write, and a change in the journal holds those that its undo would restore. `contents.ts` releases the holds of
 * rollouts and of changes.
 */
import { referencesOf } from '../../messaging/contents/references.js';
import type { ContentStore, Hold } from './content-store.js';
import type { ChangeRow } from './store.js';

/** Replaces a hold, and returns the roots that it had. */
export function setHold(contents: ContentStore, hold: Hold): readonly string[] {
  const before = contents.hold(hold.holder, hold.id)?.roots ?? [];
  // A value that was stored before the feature `contents` may look like a reference.
  const roots = [...new Set(hold.roots)].filter((root) => contents.row(root) !== undefined);
  if (roots.join() === before.join()) return before;
  for (const root of roots) contents.use(root, 1);
  for (const root of before) contents.use(root, -1);
  contents.putHold({ ...hold, roots });
  return before;
}

const rootsOf = (kind: string, spec: unknown): readonly string[] =>
  referencesOf({ kind, spec }).map(({ root }) => root);

export function holdChange(contents: ContentStore, { type, entity, requestId }: ChangeRow): void {
  if (entity.kind !== 'config') return;
  const roots = type === 'deleted' ? [] : rootsOf(entity.kind, entity.spec);
  const lost = setHold(contents, { holder: 'config', id: entity.id, roots }).filter((root) => !roots.includes(root));
  if (lost.length > 0) setHold(contents, { holder: 'undo', id: requestId, roots: lost });
}
