/**
 * Follows the journal, and keeps the graph and the log of the routers' parts up to date. Every member does this from
 * the time that it first hears of a directed router, so any member can answer a sync, and a new leader continues at once.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SerialQueue } from '../../../../../messaging/util/serial-queue.js';
import type { HistoryLink } from '../../../../../messaging/wire/history-mark.js';
import { isDisabledRouter } from '../../../../../messaging/wire/kinds/router.js';
import type { ModelGraph } from '../../../../../messaging/wire/model/graph.js';
import { comparable, isSamePosition, type Position } from '../../../../../messaging/wire/position.js';
import type { PartDelta } from '../../../../../messaging/wire/schemas/directed.js';
import type { Entity, ModelChange } from '../../../../../messaging/wire/schemas/model.js';
import type { TransitionRecord } from '../../../../model/store.js';
import { serviceLimits as limits } from '../limits.js';
import type { RouterModelReader } from '../model-reader.js';
import { copyModel, type ReadGraph } from '../sync/model-copy.js';
import { runInSlices, type Work, weightOf } from '../sync/slices.js';
import { applyChange, type Delta, mergeDeltas } from './effects.js';
import { PartLog, type Step } from './part-log.js';

export interface Tracked {
  readonly graph: ModelGraph;
  readonly log: PartLog;
  /** The log of the previous timeline, and the effects of the migration or restore that ended it, if they are known. */
  readonly earlier?: {
    readonly log: PartLog;
    readonly changed: ReadonlySet<Entity>;
    readonly deltas: ReadonlyMap<string, readonly (Delta | null)[]>;
  };
}

export interface Addressed {
  readonly step: Step;
  readonly routers: readonly string[];
}

export interface TrackerOptions {
  readonly model: RouterModelReader;
  /** Called for each new change, after it was added to the log. `disabled` is the router that it disables, if any. */
  readonly onChange: (tracked: Tracked, steps: readonly Addressed[], disabled: string | null) => void;
  /** Called after the log was built anew. Its changes were not passed to `onChange`. */
  readonly onBuilt: () => void;
  /** Called after each slice of changes. The log does not change until the promise resolves. */
  readonly afterSlice: (tracked: Tracked) => Promise<void>;
  readonly onError: (error: unknown) => void;
}

export class PartTracker {
  readonly #options: TrackerOptions;
  #tracked: Tracked | null = null;
  /** Earlier versions of entities that were derived from the journal. Their links are right, but not their times. */
  readonly #derived = new Set<Entity>();
  /** The marks of the first known change that has the newest history id. */
  #link: HistoryLink = {};
  readonly #queue = new SerialQueue();
  readonly #reads: (() => Promise<void>)[] = [];
  #isQueued = false;
  #isStopped = false;

  constructor(options: TrackerOptions) {
    this.#options = options;
  }

  get log(): PartLog | undefined {
    return this.#tracked?.log;
  }

  /** Number of past changes that a controller with this model knows after a restart. */
  get rewoundChanges(): number {
    return rewoundChangesOf(this.#tracked?.graph);
  }

  /** Resolves when the changes that the model has now are in the log, or when that has failed. */
  catchUp(): Promise<void> {
    if (this.#isQueued) return this.#queue.drained();
    this.#isQueued = true;
    return this.#queue.run(async () => {
      // Clients get their answers first.
      await nextTurn();
      this.#isQueued = false;
      await this.#follow().catch((error: unknown) => {
        this.#tracked = null;
        if (!this.#isStopped) this.#options.onError(error);
      });
    });
  }

  readonly read: ReadGraph = (work) =>
    new Promise((resolve, reject) => {
      const read = async () => {
        const tracked = this.#tracked;
        const newest = this.#options.model.position();
        if (tracked === null || newest === null || !comparable(tracked.log.position, newest)) return undefined;
        return work({ graph: tracked.graph, position: tracked.log.position });
      };
      if (this.#reads.push(() => read().then(resolve, reject)) === 1) void this.#queue.run(() => this.#serveReads());
    });

  /** Batches of reads alternate with the changes, so that neither can starve the other. */
  async #serveReads(): Promise<void> {
    await nextTurn();
    // The first read may have to find the layers that the others share, so its time does not count.
    for (let endMs = Infinity; this.#reads.length > 0 && performance.now() < endMs; this.#reads.shift()) {
      await this.#reads[0]?.();
      endMs = Math.min(endMs, performance.now() + limits.graphReadsMs);
    }
    if (this.#reads.length > 0) void this.#queue.run(() => this.#serveReads());
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** What takes a router from the previous timeline to the start of this one. Null if it has to fetch its part. */
  restoredPartOf(router: string, from: Position): PartDelta | null {
    const earlier = this.#tracked?.earlier;
    if (earlier === undefined || !isSamePosition(earlier.log.reach(router, from), earlier.log.position)) return null;
    const deltas = earlier.deltas.get(router) ?? [];
    return deltas.every((delta) => delta !== null) ? mergeDeltas(deltas, earlier.changed) : null;
  }

  async #follow(): Promise<void> {
    const { model, onChange, onBuilt, afterSlice } = this.#options;
    const target = this.#isStopped ? null : model.position();
    if (target === null) return;
    const before = this.#tracked;
    if (before !== null && !comparable(before.log.position, target)) {
      const transition = model.transition();
      const fits = transition !== undefined && isSamePosition(transition.from, before.log.position);
      this.#tracked = fits ? await runInSlices(crossOver(before, transition)) : null;
    }
    if (this.#tracked !== null && (await this.#replay(this.#tracked, target, { onChange, afterSlice }))) return;
    this.#tracked = null;
    this.#tracked = await this.#build();
    if (this.#tracked === null) return;
    onBuilt();
    await afterSlice(this.#tracked);
  }

  /** Adds the changes up to `target` to the log. Returns false if the journal does not lead there. */
  async #replay(tracked: Tracked, target: Position, hooks?: Hooks): Promise<boolean> {
    const { model } = this.#options;
    const { log } = tracked;
    while (!this.#isStopped) {
      const newest = model.position();
      if (newest === null || !comparable(newest, log.position) || newest.index < log.position.index) return false;
      const isCurrent = newest.index === log.position.index;
      const changes = isCurrent ? [] : model.changesAfter(log.position.index, limits.trackedSliceChanges);
      if (changes === 'snapshot-required') return false;
      await runInSlices(this.#apply(tracked, changes, hooks));
      if (changes.length === 0) log.advance(newest, 0);
      await hooks?.afterSlice(tracked);
      if (log.position.index >= target.index) break;
      await nextTurn();
    }
    return true;
  }

  *#apply(tracked: Tracked, changes: readonly ModelChange[], hooks?: Hooks): Work<void> {
    const { graph, log } = tracked;
    for (const change of changes) {
      const { position, previousIndex: modelPreviousIndex, entity, history } = change;
      if (history?.id !== this.#link.history?.id) this.#link = change;
      const place = { position, modelPreviousIndex, history, previousHistory: this.#link.previousHistory };
      const disables = isDisabledRouter(entity) && !isDisabledRouter(graph.get(entity.kind, entity.id));
      const steps = (yield* applyChange(graph, change)).map(({ routers, delta }) => {
        const isExact = delta?.put.every((each) => !this.#derived.has(each));
        return { routers, step: { ...place, routers: routers.length, delta: isExact ? delta : null } };
      });
      for (const { step, routers } of steps) log.add(step, routers);
      log.advance(position, steps.length === 0 ? 0 : JSON.stringify(entity).length);
      hooks?.onChange(tracked, steps, disables ? entity.id : null);
      yield steps.reduce((sum, { routers }) => sum + routers.length, weightOf(entity.kind));
    }
  }

  /**
   * Builds the graph from a copy of the model. The graph is then wound back and forward again through the newest
   * changes, so that routers which are slightly behind need not fetch their parts because a controller has restarted.
   */
  async #build(): Promise<Tracked | null> {
    const copy = await copyModel(this.#options.model, nextTurn, limits.sliceEntities);
    if (copy === null) return null;
    const { graph } = copy;
    const index = await runInSlices(this.#rewind(graph, copy.position.index));
    const tracked = { graph, log: new PartLog({ ...copy.position, index }) };
    const isComplete = await this.#replay(tracked, copy.position);
    this.#derived.clear();
    return isComplete ? tracked : null;
  }

  /** Undoes the newest changes in the graph, and returns the index at which it then stands. */
  *#rewind(graph: ModelGraph, from: number): Work<number> {
    const countMax = rewoundChangesOf(graph);
    let index = from;
    let count = 0;
    let bytes = 0;
    for (const { entity, before, previousIndex } of this.#options.model.changesBack?.(from) ?? []) {
      const size = JSON.stringify(entity).length;
      count += 1;
      bytes += size;
      if (before === undefined || count > countMax || bytes > limits.partLogBytesMax / 4) break;
      const earlier = before === null ? undefined : { ...entity, ...before };
      if (earlier !== undefined) this.#derived.add(earlier);
      graph.replace(graph.get(entity.kind, entity.id), earlier);
      index = previousIndex;
      yield size / 10;
    }
    return index;
  }
}

type Hooks = Pick<TrackerOptions, 'onChange' | 'afterSlice'>;

/** Moves the graph to the next timeline. */
function* crossOver({ graph, log }: Tracked, { to, changes }: TransitionRecord): Work<Tracked> {
  const restored = new Map<string, (Delta | null)[]>();
  for (const change of changes) {
    for (const { routers, delta } of yield* applyChange(graph, change)) {
      for (const router of routers) restored.getOrInsert(router, []).push(delta);
      yield routers.length;
    }
  }
  log.dropThrough(Infinity);
  return {
    graph,
    log: new PartLog(to),
    earlier: { log, changed: new Set(changes.map(({ entity }) => entity)), deltas: restored },
  };
}

function rewoundChangesOf(graph: ModelGraph | undefined): number {
  return Math.max(limits.rewoundChangesMin, limits.rewoundChangesPerRouter * (graph?.routers.size ?? 0));
}
