/**
 * Decides when a router's model is written to disk. It never overwrites data that may be the last copy. A file that was
 * ignored at the start is renamed, and if a new timeline removes entities, the previous model is first written to a
 * separate file.
 */
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { toQuorateError } from '../errors.js';
import type { Position } from '../position.js';
import { isNotFound } from '../util/atomic-file.js';
import { plural } from '../util/words.js';
import type { NewAlarm } from './alerts.js';
import type { RouterClock } from './clock.js';
import { routerLimits as limits } from './limits.js';
import { type ModelCopy, type ModelFinding, type Owner, writeConfirmation, writeModelFile } from './model-file.js';
import { modelPathIn } from './model-path.js';
import type { ModelView } from './model-view.js';

const ignoredFileName = 'model.ignored.json';
const earlierFileName = /^model\.epoch-(\d+)\.json$/;

export interface ModelSaverOptions extends Owner {
  readonly directory: string;
  readonly model: ModelView;
  readonly clock: RouterClock;
  /** The result of reading the model file at the start. */
  readonly finding: ModelFinding;
  readonly ageMaxMs: number;
  readonly raise: (alarm: NewAlarm) => void;
}

export class ModelSaver {
  readonly #options: ModelSaverOptions;
  /**
   * Models of timelines that the router has left. Each is kept until it is known whether the new timeline lacks any of
   * its entities.
   */
  #earlier: readonly ModelCopy[] = [];
  #hasIgnoredFile: boolean;
  #clusterId: string | null;
  #saved: Position | null;
  #isLive = false;
  /** The time when a controller last confirmed the model. */
  #liveAt: number | null;
  #confirmedAt: number | null;
  #delayMs: number = limits.saveDelayMs;
  #cancelSave: (() => void) | null = null;
  #cancelConfirm: () => void = () => {};
  #writing: Promise<void> = Promise.resolve();

  constructor(options: ModelSaverOptions) {
    this.#options = options;
    const { finding } = options;
    const copy = finding.found === 'model' ? finding.copy : null;
    this.#hasIgnoredFile = copy === null && finding.found !== 'missing';
    this.#clusterId = copy?.clusterId ?? null;
    this.#saved = copy?.position ?? null;
    this.#liveAt = copy?.liveAt ?? null;
    this.#confirmedAt = this.#liveAt;
    this.#confirmLater();
  }

  /**
   * Schedules a save after entities or the timeline have changed. If only the position advances, it is saved by the
   * periodic confirmation instead.
   */
  changed(clusterId: string | null): void {
    this.#clusterId = clusterId;
    this.#cancelSave ??= this.#options.clock.after(this.#delayMs, () => {
      this.#cancelSave = null;
      void this.#save();
    });
  }

  /** Call this before the model changes to another timeline. */
  leavesTimeline(): void {
    const copy = this.#copy();
    if (copy !== null) this.#earlier = [...this.#earlier, copy].slice(-limits.earlierCopiesMax);
  }

  setLive(isLive: boolean): void {
    this.#isLive = isLive;
  }

  /** Records that a message from a controller has shown the model to be current. */
  confirmed(at: number): void {
    this.#liveAt = at;
  }

  /** Stops the timers, and saves any unsaved changes. */
  close(): Promise<void> {
    this.#cancelSave?.();
    this.#cancelConfirm();
    return this.#save();
  }

  #confirmLater(): void {
    const { clock, ageMaxMs } = this.#options;
    const everyMs = Math.max(limits.saveDelayMs, Math.min(limits.saveConfirmMs, ageMaxMs / 4));
    this.#cancelConfirm = clock.after(everyMs, () => {
      this.#confirmLater();
      void this.#save();
    });
  }

  #copy(): ModelCopy | null {
    const { model, clock } = this.#options;
    if (model.position === null) return null;
    const entities = model.kinds().flatMap((kind) => model.list(kind));
    const liveAt = this.#liveAt ?? clock.wallMs();
    return { clusterId: this.#clusterId, position: model.position, entities, liveAt };
  }

  /** Queues a write behind the previous one. After a failure, the next change or confirmation retries it. */
  #save(): Promise<void> {
    this.#writing = this.#writing
      .then(() => (this.#options.model.position === this.#saved ? this.#confirm() : this.#write()))
      .catch((error: unknown) =>
        this.#options.raise({
          code: 'router.model.unsaved',
          kind: '',
          severity: 'warning',
          message: 'the model could not be written to disk',
          details: [toQuorateError(error).message],
        }),
      );
    return this.#writing;
  }

  async #confirm(): Promise<void> {
    const liveAt = this.#liveAt;
    if (this.#saved === null || liveAt === null || liveAt === this.#confirmedAt) return;
    const { directory, cluster } = this.#options;
    await writeConfirmation(directory, { cluster, clusterId: this.#clusterId, position: this.#saved, liveAt });
    this.#confirmedAt = liveAt;
  }

  async #write(): Promise<void> {
    const { directory, clock, model } = this.#options;
    const copy = this.#copy();
    if (copy === null) return;
    const startedAtMs = clock.now();
    // Count the lost entities before the first `await`, because the model may change during the writes.
    const judged = this.#earlier.map((earlier) => ({ earlier, lost: lostFrom(earlier, model) }));
    const isComplete = this.#isLive;
    const path = await modelPathIn(directory);
    if (this.#hasIgnoredFile) await rename(path, join(directory, ignoredFileName)).catch(ignoreMissing);
    this.#hasIgnoredFile = false;
    for (const { earlier, lost } of judged) {
      if (lost > 0) await this.#keep(earlier, lost);
      if (lost > 0 || isComplete) this.#earlier = this.#earlier.filter((each) => each !== earlier);
    }
    await writeModelFile(path, this.#options, copy);
    this.#saved = copy.position;
    this.#confirmedAt = copy.liveAt;
    const delayMs = (clock.now() - startedAtMs) * limits.saveDelayFactor;
    this.#delayMs = Math.min(limits.saveConfirmMs, Math.max(limits.saveDelayMs, delayMs));
  }

  async #keep(earlier: ModelCopy, lost: number): Promise<void> {
    const { directory, raise } = this.#options;
    const { epoch } = earlier.position.timeline;
    const path = join(directory, `model.epoch-${epoch}.json`);
    await writeModelFile(path, this.#options, earlier);
    raise({
      code: 'router.model.kept',
      kind: String(epoch),
      severity: 'info',
      message: `a new timeline removed or reverted ${plural(lost, 'entity')}; the previous model is kept in ${path}`,
      details: [path],
    });
    const epochs = (await readdir(directory)).flatMap((name) => earlierFileName.exec(name)?.[1] ?? []).map(Number);
    for (const old of epochs.sort((a, b) => b - a).slice(limits.earlierCopiesMax))
      await rm(join(directory, `model.epoch-${old}.json`), { force: true });
  }
}

/** Number of entities that the model no longer has, or has in an older state. */
function lostFrom({ entities }: ModelCopy, model: ModelView): number {
  return entities.filter(({ kind, id, version }) => (model.get(kind, id)?.version ?? 0) < version).length;
}

function ignoreMissing(error: unknown): void {
  if (!isNotFound(error)) throw error;
}
