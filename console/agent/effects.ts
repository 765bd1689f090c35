/** Finds the configs of a rule whose newest data has no effect on its files, so that this router is no test of them. */
import { isDeepStrictEqual } from 'node:util';
import { dataOfType, withDataOfType } from '../../messaging/clients/router/config/data-by-type.js';
import { sha256Of } from './files/file-version.js';
import type { SavedSet } from './record/record.js';

type Effects = Pick<SavedSet, 'earlier' | 'unchanged'>;

interface Change {
  readonly types: readonly string[];
  readonly data: unknown;
  readonly previous: unknown;
  readonly hasNewFiles: boolean;
  /** Whether other data gives other files than `data` does, under the same revision. */
  readonly differs: (other: unknown) => Promise<boolean>;
}

/** With one type, no other data has to be rendered: it is enough to compare the files, apart from their revisions. */
export function effectsOfOneType(type: string, set: SavedSet, hasNewFiles: boolean, before?: SavedSet): Effects {
  if (isDeepStrictEqual(set.data, before?.data)) return { unchanged: before?.unchanged ?? [] };
  const isSame = (path: string): boolean => {
    const { bytes, sha256 } = set.files[path] ?? {};
    if (set.files[path]?.isExecutable !== before?.files[path]?.isExecutable) return false;
    if (set.files[path]?.root !== undefined || !bytes?.includes(set.revision))
      return before?.files[path]?.sha256 === sha256;
    const text = bytes.toString('latin1').replaceAll(set.revision, before?.revision ?? '');
    return before?.files[path]?.sha256 === sha256Of(Buffer.from(text, 'latin1'));
  };
  const isAllSame = () =>
    isDeepStrictEqual(set.emptyFolders, before?.emptyFolders) &&
    Object.keys({ ...before?.files, ...set.files }).every(isSame);
  return { unchanged: !hasNewFiles || isAllSame() ? [type] : [] };
}

export async function effectsOf(change: Change, before: Effects = {}): Promise<Effects> {
  const { types, data, previous, hasNewFiles } = change;
  const differs = (other: unknown) => other === null || change.differs(other);
  const changed = types.filter(
    (type) => !isDeepStrictEqual(dataOfType(types, data, type), dataOfType(types, previous, type)),
  );
  const earlier = { ...before.earlier };
  for (const type of changed) earlier[type] = dataOfType(types, previous, type);
  const known = types.filter((type) => Object.hasOwn(earlier, type));
  if (!hasNewFiles || (changed.length > 0 && !(await differs(previous))))
    return { earlier, unchanged: known.filter((type) => changed.includes(type) || before.unchanged?.includes(type)) };
  // The configs of one rollout may arrive one by one, and a later one may override an earlier one, so all are judged again.
  const unchanged: string[] = [];
  for (const type of known) {
    const other = withDataOfType(types, data, type, earlier[type]);
    if (!isDeepStrictEqual(other, previous) && !(await differs(other))) unchanged.push(type);
  }
  return { earlier, unchanged };
}
