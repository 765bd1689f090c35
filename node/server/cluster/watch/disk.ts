/** Reports in the status, the log and events when this member's disk is full or slow, and when it recovers. */
import { formatDuration } from '../../../../messaging/util/words.js';
import type { Context } from '../../context/index.js';

/**
 * The alarm is cleared only after the disk has had room for this long, because a nearly full disk accepts an occasional
 * small write.
 */
const calmMs = 3_000;
const alarmKey = 'storage-full';

export class DiskNews {
  readonly #context: Context;
  #told = false;
  #cancel: (() => void) | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  changed(full: boolean): void {
    this.#cancel?.();
    this.#cancel = undefined;
    if (!full) this.#cancel = this.#context.clock.after(calmMs, () => this.#free());
    else if (!this.#told) this.#full();
  }

  /**
   * Call this before a new replica is created. A replica reports only changes, and starts by assuming that the disk has
   * room, so it would never clear the alarm of its predecessor.
   */
  replicaReplaced(): void {
    if (this.#told) this.changed(false);
  }

  /**
   * Reports that a snapshot which this member needs did not fit on the disk. The member falls behind until there is
   * room.
   */
  noRoomForSnapshot(message: string): void {
    this.#cancel?.();
    if (!this.#told) this.#full(message);
    // Clear the alarm after a while. If the next transfer fails too, the alarm is raised again.
    this.#cancel = this.#context.clock.after(3 * calmMs, () => this.#free());
  }

  speedChanged(isSlow: boolean, syncMs: number): void {
    const { nodeId, dataDirectory, log, alarms } = this.#context;
    if (!isSlow) {
      log.info('the disk is no longer reported as slow');
      return alarms.clear('disk-slow');
    }
    const message = `the disk of ${nodeId} is slow: a sync took ${formatDuration(syncMs)} or more, which can delay writes and elections`;
    const remedy = `Check the load and the I/O limits of the disk of ${dataDirectory} (\`iostat -x 1\`), or move the directory to a faster disk.`;
    const summary = 'the disk is slow';
    alarms.raise('disk-slow', { code: 'disk-slow', severity: 'warning', message, remedy, summary, fields: { syncMs } });
  }

  stop(): void {
    this.#cancel?.();
  }

  #full(why?: string): void {
    const { nodeId, dataDirectory, alarms } = this.#context;
    this.#told = true;
    const message = why ?? `the disk of ${nodeId} is full: it accepts no writes, but serves reads`;
    const remedy = `Free space on the disk of ${dataDirectory}; ${nodeId} then resumes automatically.`;
    const summary = 'the disk is full';
    alarms.raise(alarmKey, {
      code: alarmKey,
      severity: 'error',
      message,
      remedy,
      summary,
      fields: { found: message },
      event: { type: 'storage.full', peers: [{ id: nodeId }] },
    });
  }

  #free(): void {
    const { nodeId, log, alarms, events } = this.#context;
    if (!this.#told) return;
    this.#told = false;
    log.info('there is room on the disk again');
    alarms.clear(alarmKey);
    events.cluster('storage.free', { peers: [{ id: nodeId }], message: `the disk of ${nodeId} has free space again` });
  }
}
