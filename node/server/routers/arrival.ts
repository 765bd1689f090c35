/**
 * Verifies that the connected routers hold the present model. Each router is asked for the hash of its contents, which is
 * compared with a copy of the model at exactly the position that the router names, so writes can go on. A router that
 * follows only its own part is compared with that part.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { byKindAndId, EntityHash, hashedText } from '../../../messaging/entity-hash.js';
import { comparable } from '../../../messaging/position.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { ModelReport, RouterView } from '../../../messaging/schemas/router.js';
import type { RouterService } from './contract.js';
import { serviceLimits as limits } from './limits.js';
import { advanceCopy, copyModel, type ModelCopy } from './model-copy.js';
import type { RouterModelReader } from './model-reader.js';
import { PartIndex } from './part-index.js';

export interface ArrivalOptions {
  readonly routers: () => Pick<RouterService, 'routers' | 'askReports' | 'reportOf' | 'hasLeft'> | undefined;
  readonly reader: RouterModelReader;
  /** Milliseconds that never go back. */
  readonly now: () => number;
}

export interface ArrivalReport {
  readonly connected: number;
  /** Routers on the model's present timeline. */
  readonly arrived: number;
  /** Routers with the same contents as the model at the position that they named. */
  readonly verified: number;
  readonly waitingFor: readonly string[];
  /** Routers with other contents. They take the whole model again when told to, which a migration never does by itself. */
  readonly different: readonly string[];
}

/** First pause before a silent router is asked again. The pause grows, because its machine may be busy. */
const askAgainMs = 1_000;
const askAgainMaxMs = 16_000;
/** Routers asked in one look; with thousands of routers, the rest follow in the next looks. */
const asksOfOneLookMax = 1_000;
/** A router that stays silent for this long without a goodbye counts as away. */
const silentMaxMs = 60_000;
/** Positions for which one look hashes the whole model. Routers that follow ongoing writes name many positions. */
const hashedPositionsMax = 4;
/** Parts that are hashed before other work gets its turn. */
const partsInSlice = 20;

interface Asked {
  readonly atMs: number;
  /** Time until the router is asked again. */
  readonly waitMs: number;
  /** The router's last report before the question. */
  readonly answer: ModelReport | null;
}

export class RouterArrival {
  readonly #options: ArrivalOptions;
  readonly #verified = new Set<string>();
  readonly #different = new Set<string>();
  readonly #asked = new Map<string, Asked>();
  #timeline = '';
  #copy: ModelCopy | null = null;
  #looking: Promise<ArrivalReport> | null = null;

  constructor(options: ArrivalOptions) {
    this.#options = options;
  }

  /** @param except routers that need not arrive */
  look(except: readonly string[]): Promise<ArrivalReport> {
    this.#looking ??= this.#look(new Set(except)).finally(() => {
      this.#looking = null;
    });
    return this.#looking;
  }

  /** The result for one router so far. `no-reports`: the router was asked five times, and has never sent a report. */
  verdictOf(router: string, timeline: string): 'open' | 'same' | 'differs' | 'no-reports' {
    if (timeline !== this.#timeline) return 'open';
    if (this.#verified.has(router)) return 'same';
    if (this.#different.has(router)) return 'differs';
    const asked = this.#asked.get(router);
    return asked?.answer === null && asked.waitMs === askAgainMaxMs ? 'no-reports' : 'open';
  }

  /** Releases the copy of the model. */
  end(): void {
    this.#copy = null;
  }

  async #look(except: ReadonlySet<string>): Promise<ArrivalReport> {
    const { routers, reader } = this.#options;
    const service = routers();
    const position = reader.position();
    if (service === undefined || position === null)
      return { connected: 0, arrived: 0, verified: 0, waitingFor: [], different: [] };
    const views = service.routers().filter(({ id }) => !except.has(id));
    if (this.#timeline !== position.timeline.id) this.#begin(position.timeline.id);
    const connected = views.filter((router) => router.online || isMissed(service, router));
    const arrived = connected.filter((router) => router.position !== null && comparable(router.position, position));
    const open = arrived.filter(({ id }) => !this.#verified.has(id));
    const reports = open.flatMap((router) => {
      const report = service.reportOf(router.id);
      return report !== null && comparable(report.position, position) ? [{ router, report }] : [];
    });
    await this.#judge(reports);
    this.#ask(service, open);
    return {
      connected: connected.length,
      arrived: arrived.length,
      verified: connected.filter(({ id }) => this.#verified.has(id)).length,
      waitingFor: connected.filter(({ id }) => !this.#verified.has(id)).map(({ id }) => id),
      different: connected.filter(({ id }) => this.#different.has(id)).map(({ id }) => id),
    };
  }

  #begin(timeline: string): void {
    this.#timeline = timeline;
    this.#copy = null;
    for (const known of [this.#verified, this.#different, this.#asked]) known.clear();
  }

  #ask(service: Pick<RouterService, 'askReports' | 'reportOf'>, open: readonly RouterView[]): void {
    const now = this.#options.now();
    const due: string[] = [];
    for (const { id, online } of open) {
      if (due.length === asksOfOneLookMax) break;
      const before = this.#asked.get(id);
      if (!online || this.#verified.has(id) || (before !== undefined && now - before.atMs < before.waitMs)) continue;
      const answer = service.reportOf(id);
      const isAnswered = before === undefined || answer !== before.answer;
      const waitMs = isAnswered ? askAgainMs : Math.min(before.waitMs * 2, askAgainMaxMs);
      this.#asked.set(id, { atMs: now, waitMs, answer });
      due.push(id);
    }
    service.askReports(due);
  }

  async #judge(reports: readonly { readonly router: RouterView; readonly report: ModelReport }[]): Promise<void> {
    if (reports.length === 0) return;
    const { reader } = this.#options;
    this.#copy ??= await copyModel(reader, () => nextTurn(), limits.sliceEntities);
    const byIndex = Map.groupBy(reports, ({ report }) => report.position.index);
    const indexes = [...byIndex.keys()]
      .sort((a, b) => a - b)
      .filter((index) => index >= (this.#copy?.position.index ?? 0));
    for (const index of indexes.slice(0, hashedPositionsMax)) {
      if (this.#copy === null) return;
      this.#copy = advanceCopy(this.#copy, reader, index, limits.sliceEntities);
      if (this.#copy !== null) await this.#compare(this.#copy, byIndex.get(index) ?? []);
    }
  }

  async #compare(
    { entities }: ModelCopy,
    reports: readonly { readonly router: RouterView; readonly report: ModelReport }[],
  ): Promise<void> {
    const parts = reports.some(({ router }) => router.scope === 'own') ? new PartHashes(entities) : null;
    const whole = reports.some(({ router }) => router.scope !== 'own') ? await hashOf([...entities.values()]) : '';
    let inSlice = 0;
    for (const { router, report } of reports) {
      const expected = router.scope === 'own' && parts !== null ? parts.of(router.id) : whole;
      const isSame = report.entitiesSha256 === expected;
      if (isSame) this.#verified.add(router.id);
      if (isSame) this.#different.delete(router.id);
      else this.#different.add(router.id);
      inSlice = (inSlice + 1) % partsInSlice;
      if (inSlice === 0) await nextTurn();
    }
  }
}

/**
 * Whether an offline router may only be busy, for example with taking the whole model again. If a change did not wait for
 * such routers, it could be done without any router.
 */
function isMissed(service: Pick<RouterService, 'hasLeft'>, { id, refused, lastContactMs }: RouterView): boolean {
  return refused === null && lastContactMs < silentMaxMs && !service.hasLeft(id);
}

/**
 * Hashes of the parts of many routers. Routers selected by the same policies share everything but their own entity, so the
 * shared entities are found, sorted and encoded once.
 */
class PartHashes {
  readonly #index: PartIndex;
  readonly #joined = new Map<string, readonly Hashed[]>();

  constructor(entities: ReadonlyMap<string, Entity>) {
    this.#index = new PartIndex(entities);
  }

  of(router: string): string {
    const hash = new EntityHash();
    const found = this.#index.find(router);
    if (found === null) return hash.digest();
    const self = hashed(found.self);
    let isSelfIn = false;
    for (const each of this.#joinedBy(found.policies)) {
      // Insert the router's own entity at its place in the order.
      if (!isSelfIn && byKindAndId(self.entity, each.entity) < 0) {
        hash.addText(self.text);
        isSelfIn = true;
      }
      hash.addText(each.text);
    }
    if (!isSelfIn) hash.addText(self.text);
    return hash.digest();
  }

  #joinedBy(policies: readonly Entity[]): readonly Hashed[] {
    const key = policies.map(({ id }) => id).join(' ');
    let joined = this.#joined.get(key);
    if (joined === undefined) {
      joined = [...this.#index.joinedBy(policies)].toSorted(byKindAndId).map(hashed);
      this.#joined.set(key, joined);
    }
    return joined;
  }
}

interface Hashed {
  readonly entity: Entity;
  readonly text: string;
}

/** Hashes of single entities, kept as long as the copy: groups of routers share entities, and each look begins anew. */
const hashedBefore = new WeakMap<Entity, Hashed>();

function hashed(entity: Entity): Hashed {
  const known = hashedBefore.get(entity);
  if (known !== undefined) return known;
  const made = { entity, text: hashedText(entity) };
  hashedBefore.set(entity, made);
  return made;
}

/** The same hash as `entitiesSha256`, made in slices. */
async function hashOf(entities: readonly Entity[]): Promise<string> {
  const hash = new EntityHash();
  const sorted = entities.toSorted(byKindAndId);
  for (let from = 0; from < sorted.length; from += limits.sliceEntities) {
    for (const entity of sorted.slice(from, from + limits.sliceEntities)) hash.add(entity);
    await nextTurn();
  }
  return hash.digest();
}
