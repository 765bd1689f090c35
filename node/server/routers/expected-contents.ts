/**
 * Tells whether a router's report matches one copy of the model. Routers that the same policies select share everything but their
 * own entity and configs, so the shared entities are found and summed once. Only routers that report `entitiesSha256` need their
 * whole part hashed.
 */
import { byKindAndId, EntityHash, hashedText } from '../../../messaging/entity-hash.js';
import { formatSum, termOf } from '../../../messaging/entity-sum.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { ModelReport, ModelSum, RouterView } from '../../../messaging/schemas/router.js';
import { mayPredateConfigs, pythonHashOf } from './older-hashes.js';
import { PartIndex } from './part-index.js';
import { inSlices } from './slices.js';

/** A router's answer to the question what it holds. */
export type ContentsReport = ModelReport | ModelSum;

/** Entities that several routers hold. */
class Shared {
  readonly #entities: readonly Entity[];
  #sorted: readonly Entity[] | undefined;
  #sum: bigint | undefined;
  #sha256: string | undefined;

  constructor(entities: Iterable<Entity>) {
    this.#entities = [...entities];
  }

  async sumWith(own: readonly Entity[]): Promise<string> {
    if (this.#sum === undefined) {
      let sum = 0n;
      await inSlices(this.#entities, (entity) => {
        sum += cachedTerm(entity);
      });
      this.#sum = sum;
    }
    return formatSum(own.reduce((sum, entity) => sum + cachedTerm(entity), this.#sum));
  }

  async sha256With(own: readonly Entity[]): Promise<string> {
    if (own.length === 0 && this.#sha256 !== undefined) return this.#sha256;
    this.#sorted ??= this.#entities.toSorted(byKindAndId);
    const hash = new EntityHash();
    // The text of a whole model is needed only once, and keeping it would double the memory of the copy.
    const textOf = own.length === 0 ? hashedText : cachedText;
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
  #index: PartIndex | undefined;
  #whole: Shared | undefined;
  #pythonHash: Promise<string> | undefined;
  /** By the ids of the policies. */
  readonly #parts = new Map<string, Shared>();

  /** @param entities must not change while this object is in use */
  constructor(entities: ReadonlyMap<string, Entity>) {
    this.#entities = entities;
  }

  async matches(
    router: Pick<RouterView, 'id' | 'scope' | 'protocolVersion'>,
    report: ContentsReport,
  ): Promise<boolean> {
    const isOwn = router.scope === 'own';
    if (await isReported(isOwn ? this.#partOf(router.id, true) : this.#wholeModel(), report)) return true;
    if (!mayPredateConfigs(router)) return false;
    if (isOwn) return isReported(this.#partOf(router.id, false), report);
    if ('entitiesSum' in report) return false;
    this.#pythonHash ??= pythonHashOf([...this.#entities.values()]);
    return report.entitiesSha256 === (await this.#pythonHash);
  }

  #wholeModel(): Expected {
    this.#whole ??= new Shared(this.#entities.values());
    return { shared: this.#whole, own: [] };
  }

  #partOf(router: string, withConfigs: boolean): Expected {
    this.#index ??= new PartIndex(this.#entities);
    const found = this.#index.find(router);
    const policies = found?.policies ?? [];
    const key = policies.map(({ id }) => id).join(' ');
    const shared = this.#parts.get(key) ?? new Shared(this.#index.joinedBy(policies));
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

/** Keeps results as long as the copy of the model: groups of routers share entities, and most survive from position to position. */
function cached<Value>(make: (entity: Entity) => Value): (entity: Entity) => Value {
  const known = new WeakMap<Entity, Value>();
  return (entity) => {
    const value = known.get(entity) ?? make(entity);
    known.set(entity, value);
    return value;
  };
}

const cachedTerm = cached(termOf);
const cachedText = cached(hashedText);
