/**
 * Serves the model, or a router's part of it, in pages. All pages of a load have the same position, and a cursor names
 * the load and the next entity. The contents come from the graph of directed delivery. A controller that has no such
 * graph keeps one here for as long as routers are loading.
 */
import { randomUUID } from 'node:crypto';
import { SerialQueue } from '../../../../../messaging/util/serial-queue.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { comparable, type Position } from '../../../../../messaging/wire/position.js';
import { protocolVersion } from '../../../../../messaging/wire/protocol.js';
import type { ReceivedPages } from '../../../../../messaging/wire/schemas/router.js';
import { type Paced, unpaced } from '../../../limits/answers.js';
import { serviceLimits as limits, type ServiceLimits } from '../limits.js';
import type { RouterModelReader } from '../model-reader.js';
import { layersOf } from './layers.js';
import { type Contents, type Load, type LoadLimits, Loads } from './loads.js';
import { advanceCopy, copyModel, type ModelCopy, type ReadGraph } from './model-copy.js';
import { PageBodies } from './page-bodies.js';
import { beginWith, inPageOrder } from './page-order.js';

export interface SharedModelOptions {
  readonly reader: RouterModelReader;
  readonly readGraph?: ReadGraph;
  readonly controller: string;
  /** Yields to the event loop. */
  readonly yieldTurn: () => Promise<void>;
  readonly now: () => number;
  readonly paced?: Paced;
  readonly limits?: Partial<Pick<ServiceLimits, 'replyBytesMax' | 'modelReuseMs' | 'sliceEntities'> & LoadLimits>;
}

/** A router's request for the model. */
export interface Wanted {
  readonly router?: string;
  /** The router's id, if it wants only its own part. */
  readonly own?: string;
  /** Whether that part includes configs. */
  readonly configs?: boolean;
  /** If true, a cursor is valid only for the pages of that part. */
  readonly isConfined?: boolean;
  /** The earliest position that the router can use. */
  readonly atLeast?: Position;
  /** What the router has from a load that broke off. */
  readonly resume?: ReceivedPages;
  /** The preferred size of the page. */
  readonly bytesMax?: number;
}

const partsInSlice = 100;

interface Dated {
  readonly position: Position;
  readonly builtAt: number;
}

export class SharedModel {
  readonly #options: SharedModelOptions;
  readonly #limits;
  readonly #loads: Loads;
  readonly #copyQueue = new SerialQueue();
  #copy: (ModelCopy & Dated) | null = null;
  #whole: (Contents & Dated) | null = null;
  #bodies: PageBodies | null = null;
  #built = 0;
  #partsBuilt = 0;

  constructor(options: SharedModelOptions) {
    this.#options = options;
    this.#limits = { ...limits, ...options.limits };
    this.#loads = new Loads(this.#limits);
  }

  /** Number of times that a copy of the model was made or advanced here. */
  get built(): number {
    return this.#built;
  }

  /** Number of parts that were taken from a graph. */
  get partsBuilt(): number {
    return this.#partsBuilt;
  }

  /**
   * The encoded page at `cursor`, or the first page if it is null.
   * @throws QuorateError `snapshot-required` if the cursor's load is gone, `behind` if there is no model to give,
   * `overloaded` if there is no room for another load
   */
  async page(cursor: string | null, wanted: Wanted = {}): Promise<Uint8Array> {
    const { now, paced = unpaced } = this.#options;
    const [id = '', first = '0'] = cursor?.split('/') ?? [];
    const load = cursor === null ? await this.#begin(wanted) : this.#loads.get(id);
    if (load === undefined || (wanted.isConfined === true && load.own !== wanted.own))
      throw new QuorateError('snapshot-required', 'the model that this page belongs to is no longer kept');
    const count = load.layers.reduce((sum, { length }) => sum + length, 0);
    if (cursor !== null && !(/^\d+$/.test(first) && Number(first) < count))
      throw new QuorateError('invalid-request', 'the model has no such page');
    const { resume } = wanted;
    const isResumed = cursor === null && resume !== undefined && (await beginWith(load.layers, resume));
    const start = isResumed ? resume.entities : Number(first);
    if (start > load.reached) [load.reached, load.reachedAt] = [start, now()];
    return paced(() => this.#encode(load, start, wanted, isResumed || undefined));
  }

  /** Drops abandoned loads, and releases everything else after the last one. */
  async expire(): Promise<void> {
    await this.#loads.expire(this.#options.now());
    const builtAt = this.#copy?.builtAt ?? -Infinity;
    if (this.#loads.size === 0 && this.#options.now() - builtAt > this.#limits.modelReuseMs)
      this.#copy = this.#whole = this.#bodies = null;
  }

  #encode(load: Load, first: number, { bytesMax = Infinity }: Wanted, resumed: true | undefined): Uint8Array {
    const { id, position, history, layers } = load;
    const { replyBytesMax, pagePieceBytes } = this.#limits;
    this.#bodies ??= new PageBodies(Math.min(replyBytesMax, pagePieceBytes));
    const { body, next } = this.#bodies.take(layers, first, Math.min(bytesMax, replyBytesMax));
    if (next !== null && this.#loads.get(id) === undefined)
      throw new QuorateError('overloaded', 'too many routers are loading', {
        details: { retryAfterMs: limits.retryAfterMaxMs },
      });
    load.isOver = next === null;
    const cursor = next === null ? null : `${id}/${next}`;
    const { controller } = this.#options;
    const head = JSON.stringify({ v: protocolVersion, what: 'model', controller, position, history, cursor, resumed });
    return Buffer.concat([Buffer.from(`${head.slice(0, -1)},"entities":[`), ...body, Buffer.from(']}')]);
  }

  async #begin({ router, own, configs = false, atLeast }: Wanted): Promise<Load> {
    const { reader, now, yieldTurn } = this.#options;
    const take = async ({ graph, position, builtAt = now() }: ModelCopy & Partial<Dated>): Promise<Contents> => {
      if (own === undefined && this.#whole !== null && this.#isReusable(this.#whole, atLeast)) return this.#whole;
      const history = reader.historyAt(position.index);
      const contents = { position, history, builtAt, layers: await layersOf(graph, own, configs) };
      if (own === undefined) this.#whole = contents;
      else if (++this.#partsBuilt % partsInSlice === 0) await yieldTurn();
      return contents;
    };
    const live = await Promise.resolve(this.#options.readGraph?.(take));
    if (live !== undefined) this.#copy = null;
    const contents = live ?? (await this.#copyQueue.run(async () => take(await this.#copyFor(atLeast))));
    const layers = await Promise.all(contents.layers.map(inPageOrder));
    const load = { ...contents, layers, id: randomUUID(), router, own, reached: 0, reachedAt: now(), isOver: false };
    await this.#loads.offer(load);
    return load;
  }

  #isReusable({ position, builtAt }: Dated, atLeast: Position | undefined): boolean {
    const { reader, now } = this.#options;
    const newest = reader.position();
    if (newest === null || !comparable(position, newest) || newest.index < position.index) return false;
    if (position.index === newest.index) return true;
    if (atLeast !== undefined && comparable(atLeast, position) && position.index < atLeast.index) return false;
    // Reuse an older model only if the router can still fetch the changes since its position.
    return (
      now() - builtAt <= this.#limits.modelReuseMs && reader.changesAfter(position.index, 1) !== 'snapshot-required'
    );
  }

  async #copyFor(atLeast: Position | undefined): Promise<ModelCopy & Dated> {
    const { reader, yieldTurn, now } = this.#options;
    const before = this.#copy;
    if (before !== null && this.#isReusable(before, atLeast)) return before;
    this.#copy = null;
    let copy = before && (await advanceCopy(before, reader, reader.position()?.index ?? 0, yieldTurn));
    for (let attempt = 0; copy === null && attempt < limits.buildAttemptsMax; attempt += 1)
      copy = await copyModel(reader, yieldTurn, this.#limits.sliceEntities);
    if (copy === null) throw new QuorateError('overloaded', 'the model changes faster than it can be read');
    this.#built += 1;
    this.#copy = { ...copy, builtAt: now() };
    return this.#copy;
  }
}
