/**
 * Examines the data directory of a stopped controller, page by page and row by row, without changing it. For each part, it
 * reports the state, what that state means, and the remedy. `quorate doctor` adds how the controller would start, which the
 * start-up table decides.
 *
 * The doctor cannot detect a row of the model that was changed but is still well-formed. Only a comparison of the members shows
 * that (`quorate verify`).
 */

import { existsSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeBytesAt } from '../../../messaging/files/free-space.js';
import { reuseRemedy } from '../../../messaging/rules/health/advise/removed.js';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { shellOperands, shellOption, shellWord } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { plural } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { unknownLogEnd } from '../../raft/data-loss.js';
import { readModel } from '../model/check-model.js';
import { stagingFolderName } from '../model-swap/install.js';
import { finishedFilesIn, namesIn } from '../snapshots/catalogue.js';
import { inspectSnapshot, isVerdictOnFile } from '../snapshots/inspect.js';
import { incomingName } from '../snapshots/staging.js';
import { betterCopyFindings, newerSnapshot } from './better-copies.js';
import { isOnReadOnlyDisk, sizeOf, trialWrite } from './files.js';
import { type DirectoryFacts, fitOf, inspectDirectory, modelPathOf } from './inspect.js';
import { lockDirectory, lockFileName } from './lock.js';
import {
  backupsFolderName,
  modelFileName,
  raftFileName,
  restoreFolderName,
  snapshotsFolderName,
  transferFolderName,
} from './names.js';
import { withReadable } from './reading.js';
import { contentsOf, type DirectoryContents, pendingReset } from './reset.js';

export interface Examination {
  readonly contents: DirectoryContents;
  /** The result of the quick inspection that a controller performs at its start. */
  readonly factsAtStart: DirectoryFacts;
  readonly findings: readonly Finding[];
}

/**
 * The doctor warns if the free space is less than this multiple of the databases' size, or less than
 * `freeWarnMinBytes`. The next snapshot or install may then not fit.
 */
const freeWarnFactor = 3;
const freeWarnMinBytes = 256 << 20;
/** With less free space than this, writes will soon be refused. */
const freeFailBytes = 16 << 20;

/** Examines the directory, and holds its lock meanwhile if it has a lock file. Throws `data-dir-locked` if a process uses it. */
export function examineDirectory(directory: string): Examination {
  // A directory that was never opened has no lock file, and none is created.
  const lock = existsSync(join(directory, lockFileName)) ? lockDirectory(directory) : undefined;
  try {
    return leavingAsItWas(directory, () => examine(directory));
  } finally {
    lock?.release();
  }
}

function examine(directory: string): Examination {
  const factsAtStart = inspectDirectory(directory, { lockedByUs: true });
  const facts = inspectDirectory(directory, { lockedByUs: true, thorough: true });
  const contents = contentsOf(facts);
  const findings = [
    ...examineReset(directory),
    ...examineRaft(facts, contents),
    ...examineModel(facts, contents),
    ...examinePositions(facts, contents),
    ...examineMembership(facts),
    ...examineStaging(facts),
    ...examineRestore(directory),
    ...examineSnapshots(directory),
    ...betterCopyFindings(facts),
    ...(isOnReadOnlyDisk(directory)
      ? [readOnlyFinding(directory)]
      : [examineSpace(facts), ...examineWriting(directory)]),
  ];
  return { contents, factsAtStart, findings };
}

/**
 * Returns the remedy for lost votes or data. The member is replaced only if a leader proves that others have the data. A
 * controller without other voters has to continue from the data that is intact.
 */
function replaceRemedy(
  { directory, raft, model }: DirectoryFacts,
  contents: DirectoryContents,
  isModelWhole = model.damage.length === 0,
): string {
  const { node, cluster, voters, membership } = contents;
  const where = `--data-dir ${shellWord(directory)}`;
  const id = shellOption('id', node ?? 'ID');
  const alone =
    isModelWhole &&
    model.meta !== null &&
    membership !== 'standalone' &&
    newerSnapshot({ directory, raft, model }) === undefined
      ? `The model is undamaged: \`quorate recover ${where}\` starts a new log from it. If that is refused, move raft.db away, with its -wal and -shm, and then: \`quorate recover ${where} ${id} ${shellOption('owner-cluster', cluster ?? 'CLUSTER')}\`.`
      : `Make it blank with \`quorate reset ${where}\` (a backup is kept), and start from the newest undamaged snapshot: \`quorate restore --from FILE ${id} ${where}\`.`;
  if (voters === 1 || membership === 'standalone') return `No other member has this data. ${alone}`;
  return `If \`quorate status\` shows a leader, remove this controller with \`quorate members remove ${shellOperands(node ?? 'ID')}\`, make it blank with \`quorate reset ${where}\`, and join it again. Otherwise keep the directory, and start the other voters. Continue as follows only if no other voter has its data. ${alone}`;
}

// ------------------------------------------------------------------------------------------------------------- databases

function examineReset(directory: string): readonly Finding[] {
  if (pendingReset(directory) === undefined) return [];
  return [
    warn(
      'reset',
      'A reset was committed and not finished: the directory counts as blank.',
      `The next start finishes it, and so does \`quorate reset --data-dir ${shellWord(directory)}\`.`,
    ),
  ];
}

function examineRaft(facts: DirectoryFacts, contents: DirectoryContents): readonly Finding[] {
  const { directory, raft } = facts;
  const path = join(directory, raftFileName);
  if (raft.schema === 'none') return [ok('raft.db', 'raft.db: nothing has been written to it.')];
  if (raft.schema === 'newer') return [newerSchema('raft.db', raft.schemaVersion)];
  const damage = raft.damage.map((sentence) => fail('raft.db', sentence, replaceRemedy(facts, contents)));
  if (damage.length > 0) return damage;
  const { compactionPoint: point, lastIndex, hardState } = raft;
  const last = (raft.droppable[0] ?? lastIndex + 1) - 1;
  const entries =
    last === point.index
      ? `no entries after ${point.index}`
      : `entries ${point.index + 1} to ${last}, without a gap, with correct checksums`;
  return [
    ok('raft.db', `raft.db is undamaged (${sizeOf(path)} bytes): ${entries}.`),
    ...examineTail(raft),
    ok(
      'promises',
      `The member is in term ${hardState.term}, has ${hardState.vote === '' ? 'not voted' : `voted for ${hardState.vote}`}, and its commit index is ${hardState.commit}.`,
    ),
    ...olderSchema('raft.db', raft.schema, raft.schemaVersion),
  ];
}

/**
 * Reports damage at the end of the log. The member repairs it automatically if it can reach a member that has the
 * entries.
 */
function examineTail({ droppable, requiredLogEnd, hardState, lastIndex }: DirectoryFacts['raft']): readonly Finding[] {
  const [first] = droppable;
  const healing =
    'Start it while the other voters are running: it repairs its log automatically. If this happens again, examine the disk, and replace the controller: `quorate members replace ID NEW`.';
  const findings: Finding[] = [];
  if (first !== undefined)
    findings.push(
      warn(
        'log-tail',
        `Entries after the commit index (${hardState.commit}) do not match their checksums: ${droppable.join(', ')}. The next start drops ${first} to ${lastIndex} and asks the others for them again; the member does not vote until it has them.`,
        healing,
      ),
    );
  if (requiredLogEnd !== null)
    findings.push(
      warn(
        'debt',
        requiredLogEnd.index === unknownLogEnd.index
          ? 'The directory is a copy, or lacks entries that its member had acknowledged: the member neither votes nor acknowledges until it has caught up.'
          : `The member lost entries that it may have acknowledged, up to ${requiredLogEnd.index} in term ${requiredLogEnd.term}: it does not vote until it has them again.`,
        healing,
      ),
    );
  return findings;
}

function examineModel(facts: DirectoryFacts, contents: DirectoryContents): readonly Finding[] {
  const { directory, raft, model } = facts;
  const path = modelPathOf(directory, raft);
  if (model.schema === 'none' && raft.compactionPoint.index > 0)
    return [fail('model.db', 'model.db is missing or empty.', replaceRemedy(facts, contents))];
  if (model.schema === 'none') return [ok('model.db', 'model.db: nothing has been written to it.')];
  if (model.schema === 'newer') return [newerSchema('model.db', model.schemaVersion)];
  const damage = model.damage.map((sentence) => fail('model.db', sentence, replaceRemedy(facts, contents)));
  if (damage.length > 0) return damage;
  const { sentence, wrong } = withReadable(path, readModel);
  return [
    ok('model.db', `model.db is undamaged (${sizeOf(path)} bytes): ${sentence}.`),
    ...wrong.map((each) => fail('model-contents', each, replaceRemedy(facts, contents, false))),
    ...olderSchema('model.db', model.schema, model.schemaVersion),
    ...(raft.pendingInstall === null
      ? []
      : [
          warn(
            'install',
            `A snapshot at index ${raft.pendingInstall.index} was being installed; its file is present.`,
            'The next start finishes it: there is nothing to do.',
          ),
        ]),
  ];
}

function newerSchema(check: string, version: number): Finding {
  return fail(
    check,
    `${check} has schema version ${version}, which a newer version wrote; its contents were not checked.`,
    'Examine and start it with that version.',
  );
}

function olderSchema(check: string, age: string, version: number): readonly Finding[] {
  if (age !== 'older') return [];
  return [warn(check, `${check} has the older schema version ${version}.`, 'The next start brings it up to date.')];
}

// ---------------------------------------------------------------------------------------- consistency of log and model

function examinePositions(facts: DirectoryFacts, contents: DirectoryContents): readonly Finding[] {
  const { raft, model } = facts;
  const meta = model.meta;
  const damaged = contents.damage.length > 0;
  if (meta === null || damaged || raft.schema === 'newer' || model.schema === 'newer') return [];
  const { index, timeline } = meta.position;
  const stands = `The model is at ${formatPosition(meta.position)}, on timeline ${timeline.id} (epoch ${timeline.epoch})`;
  const misfit = (sentence: string) => [fail('positions', sentence, replaceRemedy(facts, contents))];
  const point = raft.compactionPoint;
  switch (fitOf(facts)) {
    case 'fits': {
      if (raft.identity === null) return [ok('positions', `${stands}.`)];
      const behind = Math.max(0, Math.min(raft.hardState.commit, raft.lastIndex) - index);
      const replayed =
        behind === 0 ? 'nothing is left to apply' : `${plural(behind, 'entry')} will be applied again at the start`;
      return [
        ok('positions', `${stands}; the log begins after ${point.index} and ends at ${raft.lastIndex}: ${replayed}.`),
      ];
    }
    case 'model-behind-log':
      return misfit(`${stands}, and the log begins only after ${point.index}: the entries between are lost.`);
    case 'model-ahead-of-log':
      return misfit(`${stands}, and the log ends at ${raft.lastIndex}: acknowledged entries are lost.`);
    case 'other-timeline':
      return misfit(`${stands}; the log continues another timeline (epoch ${point.timeline?.epoch}).`);
    case 'other-cluster':
      return misfit(`The model belongs to the cluster ${meta.clusterId}, but the log to ${raft.identity?.clusterId}.`);
  }
}

function examineMembership({ directory, raft }: DirectoryFacts): readonly Finding[] {
  if (raft.removed === null) return [];
  return [
    warn(
      'removed',
      `The controller was removed from its cluster (reported by ${raft.removed.by}, index ${raft.removed.index}) and serves no requests.`,
      reuseRemedy(raft.identity?.nodeId ?? 'ID', raft.removed.leftBehindBy != null, directory),
    ),
  ];
}

// ----------------------------------------------------------------------------------------------------- snapshots and space

function examineStaging({ directory, raft }: DirectoryFacts): readonly Finding[] {
  const bytes = sizeOf(join(directory, stagingFolderName, incomingName));
  if (bytes === 0 || raft.pendingInstall !== null) return [];
  return [
    ok('staging', `A snapshot was being received (${bytes} bytes so far): the transfer resumes at the next start.`),
  ];
}

/** Reports the file that a restore, or its dry run, has left here. */
function examineRestore(directory: string): readonly Finding[] {
  const folder = join(directory, restoreFolderName);
  const folders = ['', ...namesIn(folder).filter((name) => name.startsWith('file-'))];
  const bytes = folders.reduce((sum, name) => sum + sizeOf(join(folder, name, incomingName)), 0);
  if (bytes === 0) return [];
  return [ok('restore', `A file is staged for a restore (${bytes} bytes): the next restore uses it, or deletes it.`)];
}

function examineSnapshots(directory: string): readonly Finding[] {
  const findings: Finding[] = [];
  let whole = 0;
  for (const folder of [backupsFolderName, snapshotsFolderName, transferFolderName]) {
    for (const path of finishedFilesIn(join(directory, folder))) {
      try {
        inspectSnapshot(path);
        whole += 1;
      } catch (error) {
        if (!isVerdictOnFile(error)) throw error;
        const sentence = error instanceof Error ? error.message : String(error);
        const isNewer = error instanceof QuorateError && error.code === 'newer-schema';
        if (isNewer) findings.push(warn('snapshots', sentence, 'Verify it with that version.'));
        else if (folder === transferFolderName)
          findings.push(warn('snapshots', sentence, 'The next start deletes it: there is nothing to do.'));
        else if (error instanceof QuorateError && error.code === 'snapshot-unreadable')
          findings.push(fail('snapshots', sentence, error.remedy));
        else
          findings.push(
            fail('snapshots', sentence, 'Do not rely on it; write another one: `quorate snapshot create`.'),
          );
      }
    }
  }
  if (whole > 0) findings.unshift(ok('snapshots', `The directory contains ${plural(whole, 'undamaged snapshot')}.`));
  return findings;
}

export function examineSpace({ directory }: Pick<DirectoryFacts, 'directory'>): Finding {
  const free = freeBytesAt(directory);
  const held = sizeOf(join(directory, modelFileName)) + sizeOf(join(directory, raftFileName));
  const wanted = Math.max(freeWarnMinBytes, freeWarnFactor * held);
  const sentence = `${mebibytes(free)} are free on the disk; ${mebibytes(wanted)} are recommended for the log, a new snapshot and an incoming one.`;
  if (free < freeFailBytes) return fail('free-space', sentence, 'Free space before you start the controller.');
  return free < wanted ? warn('free-space', sentence, 'Free or add space.') : ok('free-space', sentence);
}

function readOnlyFinding(directory: string): Finding {
  return warn(
    'read-only',
    'The disk is read-only, so no controller can start on it.',
    `It may hold the last copy, so leave it as it is until you have saved its model on another disk: \`quorate snapshot save FILE --data-dir ${shellWord(directory)}\`.`,
  );
}

/** Tries a write, because only a write reveals an exhausted quota or a lack of inodes. */
function examineWriting(directory: string): readonly Finding[] {
  const error = trialWrite(directory);
  if (error === undefined) return [];
  const { code, message, remedy } = toQuorateError(error);
  // A missing permission is only a warning, because the controller may run as a different user than the doctor.
  const finding = code === 'permission-denied' ? warn : fail;
  return [finding('writable', `No file can be written: ${message}.`, remedy)];
}

function mebibytes(bytes: number): string {
  return `${Math.floor(bytes / (1 << 20))} MiB`;
}

// ----------------------------------------------------------------------------------------------------- leaving no trace

/**
 * Runs an examination and restores the side files afterwards. To read a database that still has a write-ahead log, SQLite
 * rebuilds the index of that log in `-shm`. That file holds no data, but the doctor promises to leave every byte unchanged.
 */
function leavingAsItWas<Result>(directory: string, work: () => Result): Result {
  if (isOnReadOnlyDisk(directory)) return work();
  const databases = [raftFileName, modelFileName].map((name) => join(directory, name));
  const staging = join(directory, stagingFolderName);
  const all = [...databases, ...finishedFilesIn(staging)];
  const before = all.map((path) => ({ path, index: indexOf(`${path}-shm`), hadLog: existsSync(`${path}-wal`) }));
  try {
    return work();
  } finally {
    for (const { path, index, hadLog } of before) {
      const shared = `${path}-shm`;
      if (index === undefined) rmSync(shared, { force: true });
      else if (existsSync(shared) && !readFileSync(shared).equals(index.bytes)) {
        writeFileSync(shared, index.bytes);
        // Only the owner of a file may set its time.
        tryOr(() => utimesSync(shared, index.changedAt, index.changedAt), undefined);
      }
      if (!hadLog && sizeOf(`${path}-wal`) === 0) rmSync(`${path}-wal`, { force: true });
    }
  }
}

function indexOf(path: string): { readonly bytes: Buffer; readonly changedAt: Date } | undefined {
  return existsSync(path) ? { bytes: readFileSync(path), changedAt: statSync(path).mtime } : undefined;
}
