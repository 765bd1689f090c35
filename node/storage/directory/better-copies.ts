/**
 * Finds evidence that the databases of a directory are not its best copy of the model. SQLite silently drops a damaged
 * or missing write-ahead log, so databases that verify may still have lost acknowledged writes.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ok, warn } from '../../../messaging/rules/operations/finding.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { comparable, formatPosition, type Position } from '../../../messaging/wire/position.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { finishedFilesIn, manifestOf, namesIn } from '../snapshots/catalogue.js';
import { inspectSnapshot } from '../snapshots/inspect.js';
import type { ModelFacts, RaftFacts } from './facts.js';
import { sizeOf } from './files.js';
import { backupsFolderName, modelFileName, raftFileName, snapshotsFolderName } from './names.js';
import { WriteMark } from './write-mark.js';

/** What the databases hold. `directory` has the other files, even if the databases were read from a copy. */
interface Held {
  readonly directory: string;
  readonly raft: Pick<RaftFacts, 'identity' | 'lastIndex' | 'writeCount' | 'notes'>;
  readonly model: Pick<ModelFacts, 'meta'>;
}

const pathsIn = (folder: string): string[] => tryOr(() => namesIn(folder), []).map((name) => join(folder, name));

const byAge = (one: Position, other: Position): number =>
  one.timeline.epoch - other.timeline.epoch || one.index - other.index;

/**
 * The newest intact snapshot of this cluster in the directory, if it is ahead of both the model and the log. A folder that
 * cannot be read is skipped, because it must not prevent the rescue of the databases.
 */
export function newerSnapshot({ directory, raft, model: { meta } }: Held) {
  const clusterId = raft.identity?.clusterId ?? meta?.clusterId;
  const isAhead = (position: Position): boolean =>
    meta === null ||
    (byAge(position, meta.position) > 0 && (!comparable(position, meta.position) || position.index > raft.lastIndex));
  return [backupsFolderName, snapshotsFolderName]
    .flatMap((folder) => tryOr(() => finishedFilesIn(join(directory, folder)), []))
    .flatMap((path) => {
      const found = manifestOf(path).manifest?.meta;
      return found !== undefined && found.clusterId === clusterId ? [{ path, position: found.position }] : [];
    })
    .filter(({ position }) => isAhead(position))
    .sort((one, other) => byAge(other.position, one.position))
    .find(({ path }) => tryOr(() => inspectSnapshot(path), null) !== null);
}

/** The directories of earlier controllers, which a reset or `deploy uninstall --set-aside` has moved into this one. */
function earlierDirectories(directory: string): readonly string[] {
  return pathsIn(directory)
    .flatMap(pathsIn)
    .filter((path) => existsSync(join(path, modelFileName)));
}

export const hasWriteAheadLog = (directory: string): boolean => sizeOf(join(directory, `${raftFileName}-wal`)) > 0;

/** The evidence in the databases themselves, or that which an earlier start has kept. */
export function lostWritesOf(
  { directory, raft, model: { meta } }: Held,
  hadLog = hasWriteAheadLog(directory),
): string | undefined {
  if (raft.identity === null) return undefined;
  const mark = new WriteMark(directory);
  if (mark.isMissing && raft.writeCount !== undefined && !hadLog)
    return 'Only the .db files were copied, so the latest writes are missing unless the controller had been stopped cleanly.';
  if (mark.isAheadOf(raft.writeCount ?? 0))
    return 'raft.db lacks writes that it once had: it is an older copy, or raft.db-wal is damaged or missing.';
  const { synced, lostWrites } = raft.notes ?? {};
  const isBehind =
    synced !== undefined && meta !== null && comparable(synced, meta.position) && synced.index > meta.position.index;
  return isBehind
    ? 'model.db lacks writes that it once had: it is an older copy, or model.db-wal is damaged or missing.'
    : lostWrites;
}

/** Empty if nothing points to a better copy. A warning means that the databases have lost writes. */
export function betterCopyFindings(held: Held): readonly Finding[] {
  const { directory, model } = held;
  const findings: Finding[] = [];
  const lost = lostWritesOf(held);
  if (lost !== undefined)
    findings.push(
      warn(
        'lost-writes',
        lost,
        'Other voters repair this. If there are none, copy the directory again with its -wal files, or look for the writes in a backup or the model of a router.',
      ),
    );
  const newer = newerSnapshot(held);
  if (newer !== undefined)
    findings.push(
      warn(
        'newer-snapshot',
        `The snapshot ${newer.path}, at ${formatPosition(newer.position)}, is a better copy than the databases.`,
        `Unless another member has the data, restore it on a blank controller: \`quorate bootstrap --recover-from ${shellWord(newer.path)}\`.`,
      ),
    );
  for (const path of model.meta === null ? earlierDirectories(directory) : [])
    findings.push(
      ok(
        'earlier-data',
        `Earlier data was set aside here. To read it: \`quorate snapshot save FILE --data-dir ${shellWord(path)}\`.`,
      ),
    );
  return findings;
}
