/** Hands a file over from one rule to another, so that the second rule does not take the first rule's output for the original. */
import { existsSync, readdirSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { syncEntry } from '../../../messaging/files/atomic-file.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { FileSet, FileVersion } from '../files/file-version.js';
import { emptyRecord, hasRendered, lostPath, readRecord, type Scope, withContents } from '../record/record.js';

/** Reads the records of all other rules. @param folder the record folder of this rule */
function readOtherRecords(folder: string) {
  const all = tryOr(() => readdirSync(dirname(folder)), []).map((name) => join(dirname(folder), name));
  const others = all.filter((each) => each !== folder && existsSync(join(each, 'files.json')));
  return Promise.all(
    others.map(async (each) => ({ folder: each, record: await readRecord(each, []).catch(() => emptyRecord) })),
  );
}

/** For each present file that another rule has written, returns the original from that rule's record. */
export async function inheritedOriginals(folder: string, present: FileSet): Promise<FileSet> {
  const found: Record<string, FileVersion | null> = {};
  const paths = Object.keys(present).filter((path) => present[path]);
  for (const other of paths.length > 0 ? await readOtherRecords(folder) : [])
    for (const path of paths) {
      const original = other.record.originals[path];
      if (original === undefined || !hasRendered(other.record, path, present[path])) continue;
      const complete = withContents(other, { [path]: original });
      if (lostPath(complete) === undefined) Object.assign(found, complete);
    }
  return found;
}

/**
 * Moves the record of a rule that was only renamed to the rule's new folder.
 * @param former the record folders of the rules that are gone
 */
export async function followRename(folder: string, scope: Scope, former: readonly string[]): Promise<void> {
  if (former.length === 0 || existsSync(folder)) return;
  const partsOf = ({ files, folder }: Scope) => [new Set(files), folder];
  const same = (await readOtherRecords(folder)).find(
    ({ folder: each, record }) =>
      former.includes(each) && record.scope !== undefined && isDeepStrictEqual(partsOf(record.scope), partsOf(scope)),
  );
  if (same === undefined) return;
  renameSync(same.folder, folder);
  syncEntry(folder);
}
