/**
 * Checks whether a router's report matches one copy of the model. Routers that are selected by the same policies differ
 * only in their own entity and configs, so the shared entities are collected and summed once. The whole part of a
 * router has to be hashed only if the router reports `entitiesSha256`.
 */
import { byKindAndId, EntityHash, hashedText } from '../../../messaging/entity-hash.js';
import { formatSum, termOf } from '../../../messaging/entity-sum.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { ModelReport, ModelSum, RouterView } from '../../../messaging/schemas/router.js';
import { mayPredateConfigs, pythonHashOf } from './older-hashes.js';
import { PartIndex } from './part-index.js';
import { inSlices, type Search } from './slices.js';

/** A router's report of its contents, with either a hash or a sum of its entities. */
export type ContentsReport = ModelReport | ModelSum;

/**
 * Caches the per-entity digests for one copy of the model. This pays off because groups of routers share entities, and
 * most entities do not change from one position to the next. The caches are not `WeakMap`s, because garbage collection
 * of a large `WeakMap` pauses the process for seconds.
 */
export class EntityDigests {
  readonly termOf = cached(termOf);
  readonly textOf = cached(hashedText);
}

/** A set of entities that several routers have in common, with its cached sum and hash. */
class Shared {
  readonly #entities: Entity[] = [];
  readonly #digests: EntityDigests;
  #sorted: readonly Entity[] | undefined;
  #sum: bigint | undefined;
  #sha256: string | undefined;

  private constructor(digests: EntityDigests) {
    this.#digests = digests;
  }

  static async of(entities: Search, digests: EntityDigests): Promise<Shared> {
    const shared = new Shared(digests);
    await inSlices(entities, (entity) => shared.#entities.push(entity));
    return shared;
  }

  async sumWith(own: readonly Entity[]): Promise<string> {
    if (this.#sum === undefined) {
      let sum = 0n;
      await inSlices(this.#entities, (entity) => {
        sum += this.#digests.termOf(entity);
      });
      this.#sum = sum;
    }
    return formatSum(own.reduce((sum, entity) => sum + this.#digests.termOf(entity), this.#sum));
  }

  async sha256With(own: readonly Entity[]): Promise<string> {
    if (own.length === 0 && this.#sha256 !== undefined) return this.#sha256;
    this.#sorted ??= this.#entities.toSorted(byKindAndId);
    const hash = new EntityHash();
    // Do not cache the text of a whole model. It is needed only once, and would double the memory of the copy.
    const textOf = own.length === 0 ? hashedText : this.#digests.textOf;
    // Sorting a list that is nearly in order takes linear time.
    await inSlices([...this.#sorted, ...own].sort(byKindAndId), (entity) => hash.addText(textOf(entity)));
    const digest = hash.digest();
    if (own.length === 0) this.#sha256 = digest;
    return digest;
  }
}

interface Expected {
  readonly shared: Shared;
  readonly own: readonly Entity[];
}

export class ExpectedContents {
  readonly #entities: ReadonlyMap<string, Entity>;
  readonly #digests: EntityDigests;
  #index: PartIndex | undefined;
  #whole: Shared | undefined;
  #pythonHash: Promise<string> | undefined;
  /** The shared entities for each set of policies, keyed by the ids of the policies. */
  readonly #parts = new Map<string, Shared>();

  /** @param entities must not change while this object is in use */
  constructor(entities: ReadonlyMap<string, Entity>, digests: EntityDigests) {
    this.#entities = entities;
    this.#digests = digests;
  }

  async matches(
    router: Pick<RouterView, 'id' | 'scope' | 'protocolVersion'>,
    report: ContentsReport,
  ): Promise<boolean> {
    const isOwn = router.scope === 'own';
    if (await isReported(await (isOwn ? this.#partOf(router.id, true) : this.#wholeModel()), report)) return true;
    if (!mayPredateConfigs(router)) return false;
    if (isOwn) return isReported(await this.#partOf(router.id, false), report);
    if ('entitiesSum' in report) return false;
    this.#pythonHash ??= pythonHashOf([...this.#entities.values()]);
    return report.entitiesSha256 === (await this.#pythonHash);
  }

  async #wholeModel(): Promise<Expected> {
    this.#whole ??= await Shared.of(this.#entities.values(), this.#digests);
    return { shared: this.#whole, own: [] };
  }

  async #partOf(router: string, withConfigs: boolean): Promise<Expected> {
    this.#index ??= await PartIndex.of(this.#entities);
    const found = this.#index.find(router);
    const policies = found?.policies ?? [];
    const key = policies.map(({ id }) => id).join(' ');
    const shared = this.#parts.get(key) ?? (await Shared.of(this.#index.joinedBy(policies), this.#digests));
    this.#parts.set(key, shared);
    if (found === null) return { shared, own: [] };
    const configs = withConfigs ? this.#index.configGroups(found).flatMap(({ entities }) => [...entities]) : [];
    return { shared, own: [found.self, ...configs] };
  }
}

async function isReported({ shared, own }: Expected, report: ContentsReport): Promise<boolean> {
  return 'entitiesSum' in report
    ? report.entitiesSum === (await shared.sumWith(own))
    : report.entitiesSha256 === (await shared.sha256With(own));
}

function cached<Value>(make: (entity: Entity) => Value): (entity: Entity) => Value {
  const known = new Map<Entity, Value>();
  return (entity) => {
    const value = known.get(entity) ?? make(entity);
    known.set(entity, value);
    return value;
  };
}
