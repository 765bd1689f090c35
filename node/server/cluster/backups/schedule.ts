/**
 * Writes scheduled backups: snapshots at a fixed interval, in a folder that may be mounted or synchronised from
 * elsewhere. A snapshot is written to the data directory and then copied by another process (`BackupFolder`), so that a
 * hanging folder affects only the backups. The copy gets its final name only when it is complete, and counts as a
 * backup only after it has been read back and verified. Older backups are then deleted, but only those that this
 * schedule wrote (`retention.ts`). The status shows the result of the last backup, and a failed or overdue backup
 * raises an alarm.
 */

import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { BackupStatus } from '../../../../messaging/wire/schemas/status.js';
import type { ModelMeta } from '../../../model/index.js';
import { type SnapshotFile, type SnapshotManifest, transferFolderName } from '../../../storage/index.js';
import type { BackupSchedule } from '../../config.js';
import type { Context } from '../../context/index.js';
import { expired, newestFirst } from './retention.js';

type OwnBackup = Pick<SnapshotFile, 'path' | 'sizeBytes' | 'manifest'>;

/** Delay before the first backup, because a controller that has just started has more urgent work. */
const firstAfterMs = 2_000;
/** Bounds on the retry delay after a failed backup. The delay is never longer than the interval of the schedule. */
const retryMinMs = 1_000;
const retryMaxMs = 300_000;
/** Interval of checks for an overdue backup. */
const lookEveryMs = 1_000;
/** A backup is overdue when it is late by a whole interval plus this grace period. */
const graceMs = 10_000;

const failedKey = 'backup-failed';
const overdueKey = 'backup-overdue';

export class ScheduledBackups {
  readonly #context: Context;
  readonly #schedule: BackupSchedule;
  readonly #folder: ReturnType<Context['openBackupFolder']>;
  #last: BackupStatus['last'] = null;
  #failure: BackupStatus['failure'] = null;
  #nextAt: number;
  #cancel: (() => void) | undefined;
  #stopLooking: (() => void) | undefined;
  /**
   * Monotonic time since which the next backup has been awaited: the last success, or when the controller got a model.
   */
  #waitingSinceMs: number;
  #isRunning = false;
  /** Device number of the folder's file system. Undefined until the folder has been found once. */
  #device: number | undefined;

  constructor(context: Context, schedule: BackupSchedule) {
    this.#context = context;
    this.#schedule = schedule;
    this.#folder = context.openBackupFolder(schedule.directory);
    this.#nextAt = context.clock.now() + firstAfterMs;
    this.#waitingSinceMs = context.clock.monotonicMs();
  }

  /** Continues the schedule of this controller's last run, from the files in the folder. */
  async start(): Promise<void> {
    const { clock, log } = this.#context;
    this.#stopLooking = clock.every(lookEveryMs, () => this.#look());
    try {
      await this.#findLast();
    } catch (error) {
      log.warn('backups-unreadable', 'the backup directory cannot be read', { error: toQuorateError(error).message });
    }
    if (this.#stopLooking === undefined) return;
    const { everyMs } = this.#schedule;
    const age = this.#last === null ? everyMs : clock.now() - this.#last.at;
    // A negative age means that the clock was set back, which must not delay the next backup indefinitely.
    this.#plan(Math.max(Math.min(firstAfterMs, everyMs), age < 0 ? 0 : everyMs - age));
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#stopLooking?.();
    this.#stopLooking = undefined;
    this.#folder.close();
  }

  status(): BackupStatus {
    const { directory, everyMs, keep } = this.#schedule;
    return { directory, everyMs, keep, last: this.#last, failure: this.#failure, nextAt: this.#nextAt };
  }

  /** Returns the model's metadata, or undefined if there is no model to back up. */
  #meta(): ModelMeta | undefined {
    const { state, storage } = this.#context;
    return state.hasModel ? storage.model.meta() : undefined;
  }

  async #findLast(): Promise<void> {
    const clusterId = this.#meta()?.clusterId;
    const found = await this.#folder.run('look', false);
    this.#device = found?.device;
    const [newest] = clusterId === undefined || found === null ? [] : await this.#own(found.names, clusterId);
    if (newest === undefined) return;
    const { path, sizeBytes, manifest } = newest;
    this.#last = { at: manifest.createdAt, path, sizeBytes, position: manifest.meta.position };
    this.#context.signals.emit('statusChanged');
  }

  #plan(delayMs: number): void {
    const { clock } = this.#context;
    this.#cancel?.();
    this.#nextAt = clock.now() + delayMs;
    this.#cancel = clock.after(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { everyMs } = this.#schedule;
    const clusterId = this.#meta()?.clusterId;
    if (clusterId === undefined) return this.#plan(Math.min(everyMs, retryMaxMs));
    this.#isRunning = true;
    const done = await this.#backUp(clusterId);
    this.#isRunning = false;
    if (this.#stopLooking === undefined) return;
    const retryMs = Math.min(everyMs, retryMaxMs, Math.max(retryMinMs, everyMs / 10));
    this.#plan(done ? everyMs : retryMs);
    this.#look();
    this.#context.signals.emit('statusChanged');
  }

  async #backUp(clusterId: string): Promise<boolean> {
    const { clock, log, alarms, nodeId } = this.#context;
    const at = clock.now();
    try {
      const names = await this.#namesInSameFolder();
      await this.#removeUnfinished(names);
      const older = await this.#own(names, clusterId);
      const written = await this.#write(this.#nameAt(at), (older[0]?.manifest.sequence ?? 0) + 1);
      for (const { path } of expired(older, written, this.#schedule.keep)) {
        await this.#folder.run('remove', basename(path));
        log.debug('deleted an old backup', { path });
      }
      const { position } = written.manifest.meta;
      this.#last = { at, path: written.path, sizeBytes: written.sizeBytes, position };
      this.#failure = null;
      this.#waitingSinceMs = clock.monotonicMs();
      alarms.clear(failedKey);
      log.info('wrote a backup', { path: written.path, index: position.index, sizeBytes: written.sizeBytes });
      return true;
    } catch (error) {
      if (this.#stopLooking === undefined) return false;
      const { code, message, remedy } = toQuorateError(error);
      this.#failure = { at, code, message };
      alarms.raise(failedKey, {
        code: failedKey,
        summary: 'a scheduled backup failed',
        fields: { error: message },
        severity: 'error',
        message: `the scheduled backup on ${nodeId} failed: ${message}`,
        remedy: `${remedy} The controller retries automatically. To write a snapshot to the data directory instead: \`quorate snapshot create ${shellOption('node', nodeId)}\`.`,
      });
      return false;
    }
  }

  /**
   * Lists the folder, and throws if it has vanished or is on another file system. The folder is created only if it has
   * never been found. When a mount disappears, its mount point remains, and backups written there would fill the local
   * disk while the operator believes that they are stored elsewhere.
   */
  async #namesInSameFolder(): Promise<readonly string[]> {
    const { directory } = this.#schedule;
    const found = await this.#folder.run('look', this.#device === undefined);
    const remedy = 'Mount its file system again. If the change is intended, restart the controller.';
    if (found === null) throw new QuorateError('invalid-path', `${directory} has vanished`, { remedy });
    // A file system may get another device number when it is remounted. It is then recognised by the last backup in it.
    const holdsLast = this.#last !== null && found.names.includes(basename(this.#last.path));
    if (found.device !== (this.#device ?? found.device) && !holdsLast)
      throw new QuorateError('invalid-path', `${directory} is no longer on the same file system`, { remedy });
    this.#device = found.device;
    return found.names;
  }

  /** Writes a backup into the folder, and reads it back. */
  async #write(name: string, sequence: number): Promise<SnapshotFile> {
    const { storage, dataDirectory } = this.#context;
    // The snapshot stays in the data directory until it is copied.
    const localPath = join(dataDirectory, transferFolderName, 'scheduled.snapshot');
    try {
      const local = await storage.createSnapshot(localPath, 'scheduled', sequence);
      await this.#folder.run('put', localPath, name);
      const read = await this.#folder.run('verify', name);
      if (read.sha256 === local.sha256) return read;
      throw new QuorateError('snapshot-invalid', `${read.path} has changed since it was written.`);
    } finally {
      await rm(localPath, { force: true });
    }
  }

  /** Backups that this schedule wrote for this cluster id, newest first. */
  async #own(names: readonly string[], clusterId: string): Promise<readonly OwnBackup[]> {
    const named = await this.#folder.run(
      'describe',
      names.filter((name) => this.#isOwn(name)),
    );
    const own = named.flatMap(({ path, sizeBytes, manifest }) =>
      this.#hasWritten(manifest) ? [{ path, sizeBytes, manifest }] : [],
    );
    return newestFirst(own, clusterId);
  }

  /** Removes the unfinished file of a process that was killed while it wrote. */
  async #removeUnfinished(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const finished = /^\.(.+)\.unfinished(-wal|-shm|-journal)?$/.exec(name)?.[1];
      if (finished !== undefined && this.#isOwn(finished)) await this.#folder.run('remove', name);
    }
  }

  #look(): void {
    const { clock, alarms, nodeId } = this.#context;
    if (this.#meta() === undefined) this.#waitingSinceMs = clock.monotonicMs();
    const waitedMs = clock.monotonicMs() - this.#waitingSinceMs;
    if (waitedMs <= this.#schedule.everyMs * 2 + graceMs) return alarms.clear(overdueKey);
    alarms.raise(overdueKey, {
      code: overdueKey,
      severity: 'error',
      message: `the scheduled backup on ${nodeId} is overdue: ${this.#last === null ? 'none has been written yet' : `the last one is from ${new Date(this.#last.at).toISOString()}, at ${formatPosition(this.#last.position)}`}${this.#isRunning ? '; one is being written' : ''}`,
      remedy: `Read the log of ${nodeId}, and check that writes to ${this.#schedule.directory} are fast enough.`,
    });
  }

  /** Returns a file name such as `CLUSTER-NODE-scheduled-20261121T073053123Z.snapshot`. */
  #nameAt(at: number): string {
    return `${this.#prefix}${new Date(at).toISOString().replace(/[-:.]/g, '')}.snapshot`;
  }

  #isOwn(name: string): boolean {
    return name.startsWith(this.#prefix) && /^\d{8}T\d{9}Z\.snapshot$/.test(name.slice(this.#prefix.length));
  }

  /**
   * Whether this schedule wrote the backup, according to its manifest. File names are ambiguous: controller `n` of
   * cluster `a-b` and controller `b-n` of cluster `a` use the same names, and may share a folder.
   */
  #hasWritten(manifest: SnapshotManifest | null): manifest is SnapshotManifest {
    const { nodeId, cluster } = this.#context;
    return manifest?.createdBy === nodeId && manifest.clusterName === cluster && manifest.origin === 'scheduled';
  }

  get #prefix(): string {
    return `${this.#context.cluster}-${this.#context.nodeId}-scheduled-`;
  }
}
