/**
 * Scheduled backups: snapshots at a fixed interval, in a folder that may be mounted or synchronised from elsewhere. A
 * snapshot gets its final name only when it is complete (`write-snapshot.ts`), and counts only after it was read back and
 * verified. Then older ones are deleted, but only those written by this schedule (`backup-retention.ts`). The status shows the
 * result of the last backup; a failed or overdue backup raises an alarm.
 */
import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { QuorateError, toQuorateError } from '../../../messaging/errors.js';
import { formatPosition } from '../../../messaging/position.js';
import type { BackupStatus } from '../../../messaging/schemas/status.js';
import type { Clock } from '../../cluster/clock.js';
import type { ModelMeta } from '../../model/index.js';
import {
  manifestOf,
  namesIn,
  type SnapshotFile,
  type SnapshotManifest,
  type SnapshotOrigin,
} from '../../storage/index.js';
import type { BackupSchedule } from '../config.js';
import type { Log } from '../log/index.js';
import type { Alarms } from '../publish/alarms.js';
import { expired, newestFirst } from './backup-retention.js';

export interface BackupOptions {
  readonly schedule: BackupSchedule;
  readonly cluster: string;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly alarms: Alarms;
  /** Undefined if there is no model to back up. */
  readonly meta: () => ModelMeta | undefined;
  readonly create: (path: string, origin: SnapshotOrigin, sequence: number) => Promise<SnapshotFile>;
  /** Reads the file whole. */
  readonly verify: (path: string) => Promise<SnapshotFile>;
  readonly onChange: () => void;
}

interface OwnBackup {
  readonly path: string;
  readonly manifest: SnapshotManifest;
}

/** A controller that has just started has more urgent work. */
const firstAfterMs = 2_000;
/** After a failure, the next attempt comes before the next interval, but not at once. */
const retryMinMs = 1_000;
const retryMaxMs = 300_000;
/** Interval of checks for an overdue backup. */
const lookEveryMs = 1_000;
/** A backup is overdue when it is late by a whole interval, and by at least this. */
const graceMs = 10_000;

const failedKey = 'backup-failed';
const overdueKey = 'backup-overdue';

export class ScheduledBackups {
  readonly #options: BackupOptions;
  #last: BackupStatus['last'] = null;
  #failure: BackupStatus['failure'] = null;
  #nextAt: number;
  #cancel: (() => void) | undefined;
  #stopLooking: (() => void) | undefined;
  /** Monotonic time since when a backup has been possible. */
  #waitingSinceMs: number;
  #isRunning = false;

  constructor(options: BackupOptions) {
    this.#options = options;
    this.#nextAt = options.clock.now() + firstAfterMs;
    this.#waitingSinceMs = options.clock.monotonicMs();
  }

  /** Continues the schedule of this controller's last run, from the files in the folder. */
  async start(): Promise<void> {
    const { clock, log } = this.#options;
    this.#stopLooking = clock.every(lookEveryMs, () => this.#look());
    try {
      await this.#findLast();
    } catch (error) {
      log.warn('backups-unreadable', 'the folder for backups cannot be read', { error: toQuorateError(error).message });
    }
    if (this.#stopLooking === undefined) return;
    const { everyMs } = this.#options.schedule;
    const age = this.#last === null ? everyMs : clock.now() - this.#last.at;
    // After a clock was set back, the next backup must not be delayed for ever.
    this.#schedule(Math.max(Math.min(firstAfterMs, everyMs), age < 0 ? 0 : everyMs - age));
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#stopLooking?.();
    this.#stopLooking = undefined;
  }

  status(): BackupStatus {
    const { directory, everyMs, keep } = this.#options.schedule;
    return { directory, everyMs, keep, last: this.#last, failure: this.#failure, nextAt: this.#nextAt };
  }

  async #findLast(): Promise<void> {
    const clusterId = this.#options.meta()?.clusterId;
    const [newest] = clusterId === undefined ? [] : await this.#own(clusterId);
    if (newest === undefined) return;
    const { path, manifest } = newest;
    this.#last = { at: manifest.createdAt, path, sizeBytes: statSync(path).size, position: manifest.meta.position };
    this.#options.onChange();
  }

  #schedule(delayMs: number): void {
    const { clock } = this.#options;
    this.#cancel?.();
    this.#nextAt = clock.now() + delayMs;
    this.#cancel = clock.after(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { schedule, meta, onChange } = this.#options;
    const clusterId = meta()?.clusterId;
    if (clusterId === undefined) return this.#schedule(Math.min(schedule.everyMs, retryMaxMs));
    this.#isRunning = true;
    const done = await this.#backUp(clusterId);
    this.#isRunning = false;
    if (this.#stopLooking === undefined) return;
    const retryMs = Math.min(schedule.everyMs, retryMaxMs, Math.max(retryMinMs, schedule.everyMs / 10));
    this.#schedule(done ? schedule.everyMs : retryMs);
    this.#look();
    onChange();
  }

  async #backUp(clusterId: string): Promise<boolean> {
    const { schedule, create, verify, clock, log, alarms, nodeId } = this.#options;
    const at = clock.now();
    try {
      mkdirSync(schedule.directory, { recursive: true });
      this.#removeUnfinished();
      const older = await this.#own(clusterId);
      const sequence = (older[0]?.manifest.sequence ?? 0) + 1;
      const written = await create(join(schedule.directory, this.#nameAt(at)), 'scheduled', sequence);
      const read = await verify(written.path);
      if (read.sha256 !== written.sha256)
        throw new QuorateError('snapshot-invalid', `${written.path} has changed since it was written.`);
      const { position } = written.manifest.meta;
      this.#last = { at, path: written.path, sizeBytes: written.sizeBytes, position };
      this.#failure = null;
      this.#waitingSinceMs = clock.monotonicMs();
      alarms.clear(failedKey);
      log.info('wrote a backup', { path: written.path, index: position.index, sizeBytes: written.sizeBytes });
      for (const { path } of expired(older, written, schedule.keep)) {
        rmSync(path, { force: true });
        log.debug('deleted an old backup', { path });
      }
      return true;
    } catch (error) {
      const { code, message } = toQuorateError(error);
      this.#failure = { at, code, message };
      log.error('backup-failed', 'a scheduled backup failed', { error: message });
      alarms.raise(failedKey, {
        code: failedKey,
        severity: 'error',
        message: `the scheduled backup on ${nodeId} failed: ${message}`,
        remedy: `Check that ${schedule.directory} exists, is writable and has free space. The controller retries by itself. For a snapshot elsewhere: \`quorate snapshot create --node ${nodeId}\`.`,
      });
      return false;
    }
  }

  /** Backups that this schedule wrote for this cluster id, newest first. */
  async #own(clusterId: string): Promise<readonly OwnBackup[]> {
    const { directory } = this.#options.schedule;
    const own: OwnBackup[] = [];
    for (const name of namesIn(directory).filter((each) => this.#isOwn(each))) {
      const path = join(directory, name);
      const { manifest } = manifestOf(path);
      if (this.#hasWritten(manifest)) own.push({ path, manifest });
      // Each takes about a millisecond.
      await nextTurn();
    }
    return newestFirst(own, clusterId);
  }

  /** Removes the unfinished file of a process that was killed while it wrote. */
  #removeUnfinished(): void {
    const { directory } = this.#options.schedule;
    for (const name of readdirSync(directory)) {
      const finished = /^\.(.+)\.unfinished(-wal|-shm|-journal)?$/.exec(name)?.[1];
      if (finished !== undefined && this.#isOwn(finished)) rmSync(join(directory, name), { force: true });
    }
  }

  #look(): void {
    const { schedule, clock, alarms, nodeId, meta } = this.#options;
    if (meta() === undefined) this.#waitingSinceMs = clock.monotonicMs();
    const waitedMs = clock.monotonicMs() - this.#waitingSinceMs;
    if (waitedMs <= schedule.everyMs * 2 + graceMs) return alarms.clear(overdueKey);
    alarms.raise(overdueKey, {
      code: overdueKey,
      severity: 'error',
      message: `the scheduled backup on ${nodeId} is overdue: the last one ${this.#last === null ? 'was never made' : `stands at ${formatPosition(this.#last.position)}, of ${new Date(this.#last.at).toISOString()}`}${this.#isRunning ? '; one is being written' : ''}`,
      remedy: `Read the log of ${nodeId}, and check that writes to ${schedule.directory} are fast enough.`,
    });
  }

  /** `CLUSTER-NODE-scheduled-20261121T073053123Z.snapshot`. */
  #nameAt(at: number): string {
    return `${this.#prefix}${new Date(at).toISOString().replace(/[-:.]/g, '')}.snapshot`;
  }

  #isOwn(name: string): boolean {
    return name.startsWith(this.#prefix) && /^\d{8}T\d{9}Z\.snapshot$/.test(name.slice(this.#prefix.length));
  }

  /**
   * Checks the manifest, because names are ambiguous: controller `n` of cluster `a-b` and controller `b-n` of cluster `a`
   * use the same, and may share a folder.
   */
  #hasWritten(manifest: SnapshotManifest | null): manifest is SnapshotManifest {
    const { nodeId, cluster } = this.#options;
    return manifest?.createdBy === nodeId && manifest.clusterName === cluster && manifest.origin === 'scheduled';
  }

  get #prefix(): string {
    return `${this.#options.cluster}-${this.#options.nodeId}-scheduled-`;
  }
}
