/**
 * Builds the pages of the model once for all routers that ask at about the same time, because after a mass reconnect a
 * thousand routers want the same bytes. All pages of one built model have the same position, and a cursor identifies
 * both the model and the page. Routers that follow only their own part share pages with all routers that are selected
 * by the same policies. Only the router's own entity is prepended.
 */
import { QuorateError } from '../../../messaging/errors.js';
import type { HistoryMark } from '../../../messaging/history-mark.js';
import { comparable, type Position } from '../../../messaging/position.js';
import { protocolVersion } from '../../../messaging/protocol.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import { type Paced, unpaced } from '../limits/answers.js';
import { serviceLimits as limits, type ServiceLimits } from './limits.js';
import { copyModel } from './model-copy.js';
import type { RouterModelReader } from './model-reader.js';
import { joinBodies, PageBodies, type PageBody } from './page-bodies.js';
import { PartIndex } from './part-index.js';
import { type Search, weightOf } from './slices.js';

export interface SharedModelOptions {
  readonly reader: RouterModelReader;
  readonly controller: string;
  /** Yields to the event loop. */
  readonly yieldTurn: () => Promise<void>;
  readonly now: () => number;
  readonly paced?: Paced;
  readonly limits?: Partial<Pick<ServiceLimits, 'replyBytesMax' | 'modelReuseMs' | 'modelKeepMs' | 'sliceEntities'>>;
}

/** A router's request for the model. */
export interface Wanted {
  /** The router's id, if it wants only its own part. */
  readonly own?: string;
  /** Whether that part includes configs. */
  readonly configs?: boolean;
  /** If true, a cursor is valid only for the pages of that part. */
  readonly isConfined?: boolean;
  /** The earliest position that the router can use. */
  readonly atLeast?: Position;
  /** The preferred size of the page. */
  readonly bytesMax?: number;
}

interface BuiltModel {
  readonly id: string;
  readonly position: Position;
  readonly history: HistoryMark | undefined;
  /** The source of the pages. Null after it was released; finished pages are still served. */
  copy: { readonly entities: ReadonlyMap<string, Entity>; readonly index: PartIndex } | null;
  whole: Pages | null;
  /** Pages of each part, keyed by the policies of its routers. A cursor refers to a part by its index in this map. */
  readonly parts: Map<string, Pages>;
  /** The part that each router has begun to read. */
  readonly partOfRouter: Map<string, Pages>;
  readonly builtAt: number;
  usedAt: number;
}

interface Pages {
  /** Index of the part in a cursor, or -1 for the whole model. */
  readonly number: number;
  /** The encoded items of each piece of a page, without the enclosing array brackets. */
  readonly bodies: Promise<readonly PageBody[]>;
}

export class SharedModel {
  readonly #options: SharedModelOptions;
  readonly #limits;
  /** The built models, oldest first. */
  #kept: BuiltModel[] = [];
  #building: Promise<BuiltModel> | null = null;
  #built = 0;
  #partsBuilt = 0;

  constructor(options: SharedModelOptions) {
    this.#options = options;
    this.#limits = { ...limits, ...options.limits };
  }

  /** Number of models built since the start. */
  get built(): number {
    return this.#built;
  }

  /** Number of parts encoded since the start. Routers that are selected by the same policies share one part. */
  get partsBuilt(): number {
    return this.#partsBuilt;
  }

  /**
   * The encoded page at `cursor`, or the first page if it is null.
   * @throws QuorateError `snapshot-required` if the cursor's model is gone, `behind` if there is no model to give
   */
  async page(cursor: string | null, wanted: Wanted = {}): Promise<Uint8Array> {
    if (cursor === null) {
      const model = this.#reusable(wanted) ?? (await this.#buildFor(wanted));
      return wanted.own === undefined
        ? this.#page(model, this.#whole(model), 0, wanted)
        : this.#firstOfPart(model, wanted.own, wanted);
    }
    const [id, number, part] = cursor.split('/');
    const model = this.#kept.find((each) => each.id === id);
    const pages = model && pagesAt(model, part, wanted);
    if (model === undefined || pages === undefined || pages === null) throw gone();
    return this.#page(model, pages, Number(number), wanted);
  }

  /** Releases models that have not been requested recently, and large copies that are too old for reuse. */
  expire(): void {
    const now = this.#options.now();
    this.#kept = this.#kept.filter((each) => now - each.usedAt <= this.#limits.modelKeepMs);
    for (const each of this.#kept) {
      const isLarge = each.copy !== null && each.copy.entities.size > limits.copyKeptEntitiesMax;
      if (isLarge && now - each.builtAt > this.#limits.modelReuseMs) each.copy = null;
    }
  }

  #whole(model: BuiltModel): Pages {
    model.whole ??= { number: -1, bodies: this.#encode(copyOf(model).entities.values(), limits.sharedEntityBytesMin) };
    return model.whole;
  }

  #firstOfPart(model: BuiltModel, router: string, { configs, bytesMax }: Wanted): Promise<Uint8Array> {
    const { index } = copyOf(model);
    const found = index.find(router);
    const policies = found?.policies ?? [];
    const key = policies.map((policy) => policy.id).join(' ');
    let pages = model.parts.get(key);
    if (pages === undefined) {
      this.#partsBuilt += 1;
      pages = { number: model.parts.size, bodies: this.#encode(index.joinedBy(policies)) };
      model.parts.set(key, pages);
    }
    // Put configs into separate pieces before the shared ones, so that routers with their own configs still share the
    // rest.
    for (const group of configs === true && found !== null ? index.configGroups(found) : []) {
      const rest: Pages = pages;
      pages = model.parts.get(group.key) ?? {
        number: model.parts.size,
        bodies: Promise.all([this.#encode(group.entities), rest.bodies]).then((both) =>
          both.flat().filter(({ length }) => length > 0),
        ),
      };
      model.parts.set(group.key, pages);
    }
    model.partOfRouter.set(router, pages);
    return this.#page(model, pages, 0, { bytesMax, first: found?.self });
  }

  async #page(
    model: BuiltModel,
    pages: Pages,
    number: number,
    { bytesMax = Infinity, first }: Pick<Wanted, 'bytesMax'> & { readonly first?: Entity },
  ): Promise<Uint8Array> {
    model.usedAt = this.#options.now();
    const bodies = await pages.bodies;
    const { body, next } = joinBodies(bodies, number, Math.min(bytesMax, this.#limits.replyBytesMax));
    if (bodies[number] === undefined) throw new QuorateError('invalid-request', 'the model has no such page');
    const part = pages.number < 0 ? '' : `/${pages.number}`;
    const cursor = next === bodies.length ? null : `${model.id}/${next}${part}`;
    const { controller, paced = unpaced } = this.#options;
    const { position, history } = model;
    const head = JSON.stringify({ v: protocolVersion, what: 'model', controller, position, history, cursor }).slice(
      0,
      -1,
    );
    const before = first === undefined ? '' : `${JSON.stringify(first)}${body.length === 0 ? '' : ','}`;
    const chunks = [Buffer.from(`${head},"entities":[${before}`), ...body, Buffer.from(']}')];
    return paced(() => Buffer.concat(chunks));
  }

  #reusable({ own, atLeast }: Wanted): BuiltModel | null {
    const newest = this.#kept.at(-1);
    const position = this.#options.reader.position();
    if (
      newest === undefined ||
      position === null ||
      !comparable(newest.position, position) ||
      position.index < newest.position.index
    )
      return null;
    const hasIt = newest.copy !== null || (own === undefined && newest.whole !== null);
    if (!hasIt) return null;
    if (newest.position.index === position.index) return newest;
    if (atLeast !== undefined && comparable(atLeast, newest.position) && newest.position.index < atLeast.index)
      return null;
    const isYoung = this.#options.now() - newest.builtAt <= this.#limits.modelReuseMs;
    // Reuse an older model only if the router can still fetch the changes since its position.
    return isYoung && this.#options.reader.changesAfter(newest.position.index, 1) !== 'snapshot-required'
      ? newest
      : null;
  }

  /**
   * Builds a model, or waits for the build in progress. Builds a second one only if the result is too old for this
   * request.
   */
  async #buildFor({ atLeast }: Wanted): Promise<BuiltModel> {
    const built = await this.#build();
    const isTooEarly =
      atLeast !== undefined && comparable(atLeast, built.position) && built.position.index < atLeast.index;
    const position = isTooEarly ? this.#options.reader.position() : null;
    return position !== null && position.index > built.position.index ? this.#build() : built;
  }

  #build(): Promise<BuiltModel> {
    this.#building ??= this.#buildOnce().finally(() => {
      this.#building = null;
    });
    return this.#building;
  }

  async #buildOnce(): Promise<BuiltModel> {
    const { reader, yieldTurn } = this.#options;
    const { sliceEntities } = this.#limits;
    for (let attempt = 0; attempt < limits.buildAttemptsMax; attempt += 1) {
      const copy = await copyModel(reader, yieldTurn, sliceEntities);
      if (copy === null) continue;
      const { position, entities } = copy;
      const history = reader.historyAt(position.index);
      const index = await PartIndex.of(entities);
      this.#built += 1;
      const now = this.#options.now();
      const id = `${position.timeline.epoch}-${position.index}-${this.#built}`;
      const model: BuiltModel = {
        id,
        position,
        history,
        copy: { entities, index },
        whole: null,
        parts: new Map(),
        partOfRouter: new Map(),
        builtAt: now,
        usedAt: now,
      };
      // Release older copies, because each costs as much memory as the model.
      for (const older of this.#kept) older.copy = null;
      this.#kept = [...this.#kept, model].slice(-limits.modelsKeptMax);
      return model;
    }
    throw new QuorateError('overloaded', 'the model changes faster than it can be read');
  }

  /** Encodes items into the pieces of which pages consist. */
  async #encode(entities: Search, sharedBytesMin = 0): Promise<readonly PageBody[]> {
    const { yieldTurn } = this.#options;
    const { replyBytesMax, sliceEntities } = this.#limits;
    const bodies = new PageBodies(Math.min(replyBytesMax, limits.pagePieceBytes), sharedBytesMin);
    let inSlice = 0;
    for (const entity of entities) {
      if (entity === null) {
        await yieldTurn();
        continue;
      }
      bodies.add(entity);
      inSlice += weightOf(entity.kind);
      if (inSlice >= sliceEntities) {
        inSlice = 0;
        await yieldTurn();
      }
    }
    return bodies.finish();
  }
}

/** The pages that a cursor names. `part` is undefined for the whole model. */
function pagesAt(model: BuiltModel, part: string | undefined, { own, isConfined }: Wanted): Pages | null | undefined {
  const ownPages = own === undefined ? undefined : model.partOfRouter.get(own);
  if (ownPages?.number === Number(part)) return ownPages;
  if (isConfined === true) return undefined;
  return part === undefined ? model.whole : [...model.parts.values()][Number(part)];
}

function copyOf(model: BuiltModel): NonNullable<BuiltModel['copy']> {
  if (model.copy === null) throw gone();
  return model.copy;
}

function gone(): QuorateError {
  return new QuorateError('snapshot-required', 'the model that this page belongs to is no longer kept');
}
