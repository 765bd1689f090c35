/**
 * Verifies that the connected routers have the current model. Each router is asked for the hash of its contents. The
 * hash is compared with a copy of the model at exactly the position that the router reports, so writes need not be
 * paused. A router that follows only its own part of the model is compared with that part.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { backoffMs } from '../../../../../messaging/util/backoff.js';
import { comparable, isSamePosition } from '../../../../../messaging/wire/position.js';
import { byCodeUnit } from '../../../../model/store.js';
import type { RoutersArrived } from '../../../../workflows/actions.js';
import { serviceLimits as limits } from '../limits.js';
import type { RouterModelReader } from '../model-reader.js';
import type { RouterSummary } from '../presence/router-views.js';
import type { RouterService } from '../service.js';
import { advanceCopy, copyModel, type ModelCopy } from '../sync/model-copy.js';
import { filterRouters } from '../sync/slices.js';
import { type ContentsReport, ExpectedContents } from './expected-contents.js';

export interface ArrivalOptions {
  readonly routers: () =>
    | (Pick<RouterService, 'summaries' | 'askReports' | 'reportOf' | 'hasLeft' | 'generationOf'> &
        Partial<Pick<RouterService, 'reach' | 'readGraph'>>)
    | undefined;
  readonly reader: RouterModelReader;
  /** Compares only with the store, and not with the graph from which the routers got their contents. */
  readonly readsStore?: boolean;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

type ArrivalReport = Omit<RoutersArrived, 'heardAll'>;

/** Initial delay before a silent router is asked again. The delay grows, because the router's machine may be busy. */
const askAgainMs = 1_000;
const askAgainMaxMs = 16_000;
/** Maximum number of routers that one call of `look` asks. Later calls ask the rest. */
const asksOfOneLookMax = 1_000;
/** A router that disappears without announcing its shutdown counts as away after this time. */
const silentMaxMs = 60_000;
/**
 * Maximum number of positions at which one call of `look` hashes the whole model. While writes continue, routers report
 * many different positions.
 */
const hashedPositionsMax = 4;
/** Number of routers to compare before yielding to the event loop. */
const routersInSlice = 20;

interface Reported {
  readonly router: RouterSummary;
  readonly report: ContentsReport;
  readonly generation: number | undefined;
}

interface Asked {
  readonly atMs: number;
  /** Time until the router is asked again. */
  readonly waitMs: number;
  /** The router's latest report at the time when it was asked. */
  readonly answer: ContentsReport | null;
}

export class RouterArrival {
  readonly #options: ArrivalOptions;
  readonly #verified = new Set<string>();
  /**
   * Routers whose verdict has expired at least once. The value is the router's report at the time of expiry, which is
   * too old to be used for a new verdict.
   */
  readonly #expired = new Map<string, ContentsReport | null>();
  readonly #different = new Set<string>();
  readonly #asked = new Map<string, Asked>();
  /** The generation of each router that the collections above describe. */
  readonly #generations = new Map<string, number | undefined>();
  #timeline = '';
  #copy: ModelCopy | null = null;
  #expected = new ExpectedContents();
  #looking: Promise<ArrivalReport> | null = null;

  constructor(options: ArrivalOptions) {
    this.#options = options;
  }

  /**
   * Compares the reports received so far, and asks the unverified routers for a report. Concurrent calls share one run.
   * @param except routers to ignore
   */
  look(except: readonly string[]): Promise<ArrivalReport> {
    this.#looking ??= this.#look(new Set(except)).finally(() => {
      this.#looking = null;
    });
    return this.#looking;
  }

  /** The result for one router so far. `no-reports`: the router was asked five times, and has never sent a report. */
  verdictOf(router: string, timeline: string): 'open' | 'same' | 'differs' | 'no-reports' {
    if (timeline !== this.#timeline) return 'open';
    this.#follow(router);
    if (this.#different.has(router)) return 'differs';
    if (this.#verified.has(router) || this.#expired.has(router)) return 'same';
    const asked = this.#asked.get(router);
    return asked?.answer === null && asked.waitMs === askAgainMaxMs ? 'no-reports' : 'open';
  }

  /** Forgets everything about a router that has restarted or reloaded since. Returns its present generation. */
  #follow(router: string): number | undefined {
    const generation = this.#options.routers()?.generationOf(router);
    if (generation === this.#generations.get(router)) return generation;
    for (const known of [this.#verified, this.#expired, this.#different, this.#asked]) known.delete(router);
    this.#generations.set(router, generation);
    return generation;
  }

  needsComparison(router: string, timeline: string): boolean {
    this.#follow(router);
    return timeline !== this.#timeline || !this.#verified.has(router);
  }

  /** Makes later calls of `look` ask the verified routers again. Their verdicts remain in effect until they answer. */
  expireVerdicts(): void {
    const service = this.#options.routers();
    for (const router of this.#verified) {
      this.#expired.set(router, service?.reportOf(router) ?? null);
      this.#asked.delete(router);
    }
    this.#verified.clear();
  }

  /** Releases the copy of the model. */
  end(): void {
    this.#copy = null;
    this.#expected = new ExpectedContents();
  }

  async #look(except: ReadonlySet<string>): Promise<ArrivalReport> {
    const { routers, reader } = this.#options;
    const service = routers();
    const position = reader.position();
    if (service === undefined || position === null)
      return { connected: 0, arrived: 0, verified: 0, waitingFor: [], different: [] };
    if (this.#timeline !== position.timeline.id) this.#begin(position.timeline.id);
    const connected = await filterRouters(service.summaries(), (router) => {
      this.#follow(router.id);
      return !except.has(router.id) && (router.online || isMissed(service, router));
    });
    const arrived = connected.filter((router) => router.position !== null && comparable(router.position, position));
    const open = arrived.filter(({ id }) => !this.#verified.has(id));
    const reports = open.flatMap((router) => {
      const report = service.reportOf(router.id);
      const isNew = report !== null && report !== this.#expired.get(router.id);
      return isNew && comparable(report.position, position)
        ? [{ router, report, generation: service.generationOf(router.id) }]
        : [];
    });
    await this.#judge(this.#options.readsStore ? reports : await this.#judgeCurrent(reports));
    this.#ask(service, open);
    const waitingFor = connected
      .map(({ id }) => id)
      .filter((id) => !this.#verified.has(id))
      .sort(byCodeUnit);
    const loads = connected.flatMap(({ id, arrivedBytes = 0 }) =>
      arrivedBytes === 0 || this.#verified.has(id) ? [] : [[id, arrivedBytes] as const],
    );
    return {
      connected: connected.length,
      arrived: arrived.length,
      verified: connected.length - waitingFor.length,
      waitingFor,
      ...(loads.length > 0 && { loadedBytes: Object.fromEntries(loads) }),
      different: waitingFor.filter((id) => this.#different.has(id)),
    };
  }

  #begin(timeline: string): void {
    this.#timeline = timeline;
    this.end();
    for (const known of [this.#verified, this.#expired, this.#different, this.#asked, this.#generations]) known.clear();
  }

  #ask(service: Pick<RouterService, 'askReports' | 'reportOf'>, open: readonly RouterSummary[]): void {
    const now = this.#options.now();
    const due: string[] = [];
    for (const { id, online } of open) {
      if (due.length === asksOfOneLookMax) break;
      const before = this.#asked.get(id);
      if (!online || this.#verified.has(id) || (before !== undefined && now - before.atMs < before.waitMs)) continue;
      const answer = service.reportOf(id);
      const isAnswered = before === undefined || answer !== before.answer;
      const waitMs = isAnswered ? askAgainMs : backoffMs(1, before.waitMs, askAgainMaxMs);
      this.#asked.set(id, { atMs: now, waitMs, answer });
      due.push(id);
    }
    service.askReports(due);
  }

  /** Judges the reports that hold at the position of the maintained graph. Returns the others, which need a copy. */
  async #judgeCurrent(reports: readonly Reported[]): Promise<readonly Reported[]> {
    const service = this.#options.routers();
    const others: Reported[] = [];
    const testOf = ({ router, report }: Reported) =>
      service?.readGraph?.(async ({ graph, position }) => {
        const reach = router.directed === true ? service.reach?.(router.id, report.position) : undefined;
        return isSamePosition(reach ?? report.position, position) ? this.#expected.of(graph, router) : undefined;
      });
    for (let first = 0; first < reports.length; first += routersInSlice) {
      const slice = reports.slice(first, first + routersInSlice);
      const tests = await Promise.all(slice.map(testOf));
      for (const [place, reported] of slice.entries()) {
        const isSame = await tests[place]?.(reported.report);
        if (isSame === undefined) others.push(reported);
        else this.#record(reported, isSame);
      }
    }
    return others;
  }

  async #judge(reports: readonly Reported[]): Promise<void> {
    if (reports.length === 0) return;
    const { reader } = this.#options;
    this.#copy ??= await copyModel(reader, () => nextTurn(), limits.sliceEntities);
    const byIndex = Map.groupBy(reports, (reported) => this.#indexOf(reported));
    const indexes = [...byIndex.keys()]
      .sort((a, b) => a - b)
      .filter((index) => index >= (this.#copy?.position.index ?? 0));
    for (const index of indexes.slice(0, hashedPositionsMax)) {
      if (this.#copy === null) return;
      this.#copy = await advanceCopy(this.#copy, reader, index, () => nextTurn());
      if (this.#copy === null) this.end();
      else await this.#compare(this.#copy, byIndex.get(index) ?? []);
    }
  }

  /**
   * The index at which a report is compared. That of a directed router holds until the next change of its part, so most
   * of them can be compared with the copy where it stands.
   */
  #indexOf({ router, report: { position } }: Reported): number {
    const reach = router.directed === true ? this.#options.routers()?.reach?.(router.id, position) : undefined;
    if (reach === undefined) return position.index;
    const copied = this.#copy?.position.index ?? 0;
    return position.index <= copied ? Math.min(copied, reach.index) : reach.index;
  }

  async #compare({ graph }: ModelCopy, reports: readonly Reported[]): Promise<void> {
    for (const [place, reported] of reports.entries()) {
      const matches = await this.#expected.of(graph, reported.router);
      this.#record(reported, await matches(reported.report));
      if ((place + 1) % routersInSlice === 0) await nextTurn();
    }
  }

  #record({ router: { id }, generation }: Reported, isSame: boolean): void {
    if (this.#follow(id) !== generation) return;
    if (isSame) this.#verified.add(id);
    if (isSame) this.#different.delete(id);
    else this.#different.add(id);
  }
}

/**
 * Whether an offline router may merely be busy, for example with reloading the whole model. An operation must wait for
 * such routers, or it could finish without having verified any router.
 */
function isMissed(service: Pick<RouterService, 'hasLeft'>, { id, refused, lastContactMs }: RouterSummary): boolean {
  return refused === null && lastContactMs < silentMaxMs && !service.hasLeft(id);
}
