/**
 * Watches the data directory for faults that no write would report: files that were deleted or replaced while they are
 * open, a disk that became read-only while the controller is idle, and a lack of space, inodes or file descriptors.
 */
import { closeSync, openSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { freeBytesIn } from '../../../../messaging/files/free-space.js';
import { shellOption, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { raftFileName } from '../../../storage/index.js';
import type { Context } from '../../context/index.js';

const lookEveryMs = 250;
/** File systems refuse writes a little before their last block is used. */
const freeBytesMin = 256 * 1024;

export class DataDirectoryWatch {
  readonly #context: Context;
  #stopLooking: (() => void) | undefined;
  #lacking: string | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  start(): void {
    this.#stopLooking = this.#context.clock.every(lookEveryMs, () => this.#look());
  }

  stop(): void {
    this.#stopLooking?.();
  }

  /** Reports that the controller is out of service because its files are gone. */
  reportLoss(found: string): void {
    const { nodeId, dataDirectory, alarms, storage } = this.#context;
    const message = `${nodeId} is out of service, because ${found}`;
    const remedy = lostFilesRemedy(nodeId, dataDirectory, Boolean(storage.raft.standalone()));
    const code = 'data-dir-lost';
    const summary = 'the data directory is gone: out of service';
    alarms.raise(code, { code, severity: 'error', message, remedy, summary, fields: { found } });
  }

  /**
   * Emits `failed` with the error `data-dir-lost` on every check while files are missing, or once with
   * `read-only-disk`.
   */
  #look(): void {
    const { storage, dataDirectory, signals } = this.#context;
    const lost = storage.lostFile();
    if (lost !== null) return void signals.emit('failed', new QuorateError('data-dir-lost', lost));
    const { problem, isFull } = examine(dataDirectory);
    if (problem?.code === 'read-only-disk') {
      this.stop();
      return void signals.emit('failed', problem);
    }
    this.#reportLack(problem?.code === 'too-many-files' || problem?.code === 'storage-full' ? problem : undefined);
    this.#reportSpace(isFull);
  }

  /** Only a warning, because writes continue in the space that the files have. `storage-full` replaces it when one fails. */
  #reportSpace(isFull: boolean): void {
    const { nodeId, dataDirectory, alarms } = this.#context;
    const code = 'no-free-space';
    const summary = 'the disk has no free space';
    if (!isFull || alarms.list().some((alarm) => alarm.code === 'storage-full')) return alarms.clear(code);
    const message = `the disk of ${nodeId} is full: backups fail, and the next write may fail too`;
    const remedy = `Free space on the disk of ${dataDirectory}.`;
    alarms.raise(code, { code, severity: 'warning', message, remedy, summary });
  }

  /**
   * Raises or clears the alarm `cannot-open-files`. It is only a warning, because the open databases need no new inode
   * or descriptor, so writes continue.
   */
  #reportLack(problem: QuorateError | undefined): void {
    const { nodeId, alarms } = this.#context;
    if (problem?.code === this.#lacking) return;
    this.#lacking = problem?.code;
    if (problem === undefined) return alarms.clear('cannot-open-files');
    const { message: found, remedy } = problem;
    const message = `${nodeId} cannot open new files, which snapshots and backups need: ${found}`;
    const code = 'cannot-open-files';
    const summary = 'new files cannot be opened';
    alarms.raise(code, { code, severity: 'warning', message, remedy, summary, fields: { found } });
  }
}

export function lostFilesRemedy(nodeId: string, dataDirectory: string, isStandalone: boolean): string {
  const next = isStandalone
    ? 'Then put the directory back, and restart the controller. If the directory is lost, stop the controller'
    : 'Then put the directory back, or restart the controller, so that it receives the data from a healthy majority. If no majority has its data, stop all controllers';
  return `Do not stop it yet: first save its model with \`quorate snapshot save FILE ${shellOption('node', nodeId)}\`. ${next} and begin from the newest saved file: \`quorate restore --from FILE ${shellOption('id', nodeId)} --data-dir ${shellWord(dataDirectory)}\`.`;
}

function examine(directory: string): { readonly problem?: QuorateError; readonly isFull: boolean } {
  try {
    // Opening a file for writing detects a disk that the kernel has made read-only, without writing anything. SQLite
    // holds no lock on this file.
    closeSync(openSync(join(directory, `${raftFileName}-wal`), 'r+'));
    const disk = statfsSync(directory);
    const { files, ffree, blocks } = disk;
    // Some file systems have no fixed number of inodes or blocks, and report zero for both.
    const isFull = blocks > 0 && freeBytesIn(disk) < freeBytesMin;
    if (files === 0 || ffree > 0) return { isFull };
    const problem = new QuorateError('storage-full', `the file system of ${directory} has no free inodes`, {
      remedy: 'Delete files on that file system; `df -i` shows the free inodes.',
    });
    return { problem, isFull };
  } catch (error) {
    return { problem: toQuorateError(error), isFull: false };
  }
}
