/**
 * Decides when a router's model is written to disk. It never overwrites data that may be the last copy. A file that was
 * ignored at the start is renamed, and if a reload removes or changes entities, the previous model is first written to
 * a separate file (`kept-models.ts`).
 */
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { isNotFound } from '../../../files/atomic-file.js';
import { SerialQueue } from '../../../util/serial-queue.js';
import { plural } from '../../../util/words.js';
import { toQuorateError } from '../../../wire/errors.js';
import type { HistoryMark } from '../../../wire/history-mark.js';
import type { Position } from '../../../wire/position.js';
import type { NewAlarm } from '../alerts.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import type { ModelView, RouterChange } from '../model-view.js';
import type { Doubt } from '../sync/reload.js';
import { KeptModels } from './kept-models.js';
import { type ModelCopy, type ModelFinding, type Owner, writeConfirmation, writeModelFile } from './model-file.js';
import { modelPathIn } from './model-path.js';

const ignoredFileName = 'model.ignored.json';

/** A model that a reload has replaced, with the number of entities that a new timeline has removed or reverted. */
interface Replaced {
  readonly copy: ModelCopy;
  readonly lost: number;
}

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
  readonly kept: KeptModels;
  readonly #options: Omit<ModelSaverOptions, 'finding' | 'scope'> & { scope: Owner['scope'] };
  /** The scope of the model in memory, while it differs from the router's. */
  #formerScope: Owner['scope'] | undefined;
  /** The replaced models that are not on disk yet. */
  #replaced: readonly Replaced[] = [];
  /** An intact model that was ignored at the start, until the controllers have judged its mark. */
  #ignored: ModelCopy | undefined;
  #history: HistoryMark | undefined;
  /** The position of the model if {@link ModelSaver.keep} has already written it. */
  #keptAt: Position | null = null;
  #hasIgnoredFile: boolean;
  #clusterId: string | null;
  #saved: Position | null;
  /** The time when a controller last confirmed the model. */
  #liveAt: number | null;
  #confirmedAt: number | null;
  #delayMs: number = limits.saveDelayMs;
  #cancelSave: (() => void) | null = null;
  #cancelConfirm: () => void = () => {};
  readonly #writes = new SerialQueue();

  constructor({ finding, ...options }: ModelSaverOptions) {
    this.#options = options;
    this.kept = new KeptModels(options);
    const copy = finding.found === 'model' ? finding.copy : null;
    this.#hasIgnoredFile = copy === null && finding.found !== 'missing';
    this.#clusterId = copy?.clusterId ?? null;
    this.#ignored = finding.found === 'missing' || finding.found === 'model' ? undefined : finding.copy;
    this.#history = copy?.history;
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

  /** Saves at once if a save is scheduled, and waits until the writes have ended. */
  async flush(): Promise<void> {
    if (this.#cancelSave === null) return this.#writes.drained();
    this.#cancelSave();
    this.#cancelSave = null;
    await this.#save();
  }

  /** The next reload brings a model of this scope. */
  changeScope(scope: Owner['scope']): void {
    this.#formerScope = this.#options.scope;
    this.#options.scope = scope;
  }

  /** Records the mark of the model's last change. */
  marked(history: HistoryMark | undefined): void {
    this.#history = history;
  }

  /** Writes a model that the controllers dispute to a file of its own. Returns false if that fails. */
  keep(doubt: Doubt): boolean {
    const copy = this.#copy() ?? this.#ignored;
    if (copy === undefined) return true;
    try {
      this.#announce(
        doubtSentences[doubt],
        this.kept.keepDoubted(copy, doubt),
        doubt === 'unverified' ? 'info' : 'warning',
      );
      this.#keptAt = copy.position;
      return true;
    } catch (error) {
      this.#failed(error);
      return false;
    }
  }

  /** Runs a reload, and keeps the previous model if the reload removes or changes entities. */
  reloading(reload: () => readonly RouterChange[]): readonly RouterChange[] {
    const { model } = this.#options;
    const copy = this.#copy();
    const changes = reload();
    this.#ignored = undefined;
    this.#formerScope = undefined;
    if (copy === null || changes.every(({ type }) => type === 'created')) return changes;
    const lost = copy.position.timeline.id === model.position?.timeline.id ? 0 : lostFrom(copy, model);
    if (lost === 0 && copy.position === this.#keptAt) return changes;
    const all = [...this.#replaced, { copy, lost }];
    this.#replaced = all.filter((each, at) => each.lost > 0 || at >= all.length - limits.earlierCopiesMax);
    return changes;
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
    return {
      clusterId: this.#clusterId,
      position: model.position,
      history: this.#history,
      entities,
      liveAt,
      scope: this.#formerScope,
    };
  }

  /** Queues a write behind the previous one. After a failure, the next change or confirmation retries it. */
  #save(): Promise<void> {
    return this.#writes
      .run(() => (this.#options.model.position === this.#saved ? this.#confirm() : this.#write()))
      .catch((error: unknown) => this.#failed(error));
  }

  #failed(error: unknown): void {
    this.#options.raise({
      code: 'router.model.unsaved',
      kind: '',
      severity: 'warning',
      message: 'the model could not be written to disk',
      details: [toQuorateError(error).message],
    });
  }

  async #confirm(): Promise<void> {
    const liveAt = this.#liveAt;
    if (this.#saved === null || liveAt === null || liveAt === this.#confirmedAt) return;
    const { directory, cluster } = this.#options;
    await writeConfirmation(directory, { cluster, clusterId: this.#clusterId, position: this.#saved, liveAt });
    this.#confirmedAt = liveAt;
  }

  async #write(): Promise<void> {
    const { directory, clock } = this.#options;
    const copy = this.#copy();
    if (copy === null) return;
    const startedAtMs = clock.now();
    const path = await modelPathIn(directory);
    if (this.#hasIgnoredFile) await rename(path, join(directory, ignoredFileName)).catch(ignoreMissing);
    this.#hasIgnoredFile = false;
    for (const replaced of this.#replaced) await this.#keepReplaced(replaced);
    await writeModelFile(path, this.#options, copy);
    this.#saved = copy.position;
    this.#confirmedAt = copy.liveAt;
    const delayMs = (clock.now() - startedAtMs) * limits.saveDelayFactor;
    this.#delayMs = Math.min(limits.saveConfirmMs, Math.max(limits.saveDelayMs, delayMs));
  }

  async #keepReplaced(replaced: Replaced): Promise<void> {
    const { copy, lost } = replaced;
    if (lost > 0)
      this.#announce(
        `a new timeline removed or reverted ${plural(lost, 'entity')}`,
        await this.kept.keepEpoch(copy),
        'info',
      );
    // If only one of the two models has a mark, no controller has confirmed that one follows from the other.
    else if ((copy.history === undefined) !== (this.#history === undefined)) this.kept.keepDoubted(copy, 'unverified');
    else await this.kept.keepPrevious(copy);
    this.#replaced = this.#replaced.filter((each) => each !== replaced);
  }

  #announce(reason: string, path: string, severity: NewAlarm['severity']): void {
    const message = `${reason}; the previous model is kept in ${path}`;
    this.#options.raise({ code: 'router.model.kept', kind: path, severity, message, details: [path] });
  }
}

const doubtSentences: Readonly<Record<Doubt, string>> = {
  lost: 'the cluster does not have the last changes of this router',
  differs: 'the entities of this router differ from those of the cluster',
  unverified: 'the cluster cannot verify the model of this router',
};

/** Number of entities that the model no longer has, or has in an older state or in another state of the same version. */
function lostFrom({ entities }: ModelCopy, model: ModelView): number {
  return entities.filter(({ kind, id, version, updatedAt }) => {
    const now = model.get(kind, id);
    return now === undefined || now.version < version || (now.version === version && now.updatedAt !== updatedAt);
  }).length;
}

function ignoreMissing(error: unknown): void {
  if (!isNotFound(error)) throw error;
}
