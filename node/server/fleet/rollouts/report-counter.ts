/**
 * Answers `routers.rollout` and `routers.rejections` from the leader's table of routers. Whether a router has reached a
 * change is decided by comparing positions. The journal is read only if that does not settle the outcome.
 */

import { withoutPrograms } from '../../../../messaging/rules/rollout/programs.js';
import { hasReached, unhealthyOf } from '../../../../messaging/rules/rollout/reports.js';
import { waitingRouters } from '../../../../messaging/rules/rollout/windows.js';
import { boundedCache, type Cache } from '../../../../messaging/util/caches.js';
import { cached, memoized } from '../../../../messaging/util/memoize.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../../messaging/wire/kinds/config.js';
import { comparable, formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { ApiParsedParams } from '../../../../messaging/wire/schemas/api.js';
import {
  type LostRouter,
  type Rejections,
  type ReportSummary,
  rolloutListedMax,
} from '../../../../messaging/wire/schemas/rollout.js';
import { requireMeta } from '../../../member/callers/requests.js';
import type { ModelStore } from '../../../model/index.js';
import { listRemedy } from '../../changes/past-changes.js';
import { described, type LastChange, lastChangeOf, listRejections } from '../../changes/rejections.js';
import { type Progress, type RouterReports, readerOf, serviceLimits } from '../routers/index.js';
import { CommandChanges, type RouterVerdict, stateAt } from './command-changes.js';
import type { CommandReach } from './command-reach.js';

/** Each costs a read of the model, at every poll. */
const receivedExaminedMax = 200;

type Params = ApiParsedParams<'routers.rollout'>;
export type Outcome =
  | RouterVerdict
  | { readonly state: 'offline' | 'disabled' }
  | { readonly state: 'lost'; readonly cause: LostRouter['cause']; readonly disabled?: boolean };

/** Number of journal searches whose results are cached for clients that poll. */
const searchesKeptMax = 64;
/** The ids of the model's routers are read again after this time, or when their number changes. */
const routerIdsKeptMs = 10_000;

export class ReportCounter {
  readonly #model: ModelStore;
  readonly #now: () => number;
  readonly #commands = boundedCache<string, Promise<CommandChanges>>(searchesKeptMax);
  readonly #lastChanges = boundedCache<string, Promise<LastChange | undefined>>(searchesKeptMax);
  #routerIds: { readonly ids: readonly string[]; readonly atMs: number } | null = null;

  constructor(model: ModelStore, now: () => number) {
    this.#model = model;
    this.#now = now;
  }

  async summarize(reports: RouterReports, params: Params): Promise<ReportSummary> {
    const position = this.#target(params.position);
    const fleet = this.#fleetOf(reports);
    const wanted = params.routers ? new Set(params.routers) : await this.#concerned(reports, fleet, position, params);
    const unconcerned = params.routers ? 0 : fleet.size - wanted.intersection(fleet).size;
    const routers = [...reports.progress(wanted)];
    const mayBeOnline = (id: string): boolean => !params.knownOnly && reports.presence.census.isUnknown(id);
    const known = new Set(routers.map(({ id }) => id));
    const absent = [...wanted.difference(known)];
    const needsJournal = absent.length > 0 || routers.some((router) => !isDecidedByPosition(router, position));
    const command = needsJournal && !params.allRejections ? await this.#commandAt(position) : null;
    const outcomes = [
      ...routers.map((router) => ({ id: router.id, ...outcomeOf(router, position, command, params) })),
      ...absent.map((id) => ({ id, state: mayBeOnline(id) ? 'pending' : 'offline' }) as const),
    ];
    const { counts, lost, ...summary } = summaryOf(this.#model, position, outcomes);
    const offline = outcomes.flatMap(({ id, state }) => (state === 'offline' ? id : []));
    const online = routers.filter(({ presence }) => presence === 'online');
    const unhealthy = unhealthyOf(online, rolloutListedMax);
    const awaited = outcomes.filter((each) => each.state === 'pending' || (each.state === 'rejected' && !each.final));
    if (params.prompt) reports.prompt(awaited.map(({ id }) => id));
    return {
      ...summary,
      counts: { ...counts, ...(unconcerned > 0 && { unconcerned }) },
      ...(params.lost && { lost }),
      ...(unhealthy && { unhealthy }),
      ...(params.list === 'online' && listOf(online.map(({ id }) => id))),
      ...(params.list === 'unconcerned' && listOf(params.routers ? [] : [...fleet.difference(wanted)])),
      ...(areAllOffline(command, offline, outcomes.length) && { unconfirmed: true }),
    };
  }

  /** Prepares the verdicts of single routers on the command at `given`, or with `allRejections` on the whole model. */
  async verdicts(given: Position, allRejections: boolean) {
    const position = this.#target(given);
    const command = allRejections ? null : await this.#commandAt(position);
    return { position, verdictOf: (router: Progress) => verdictOf(router, position, command) };
  }

  /** The reach of the command that wrote `given`, with the position of that write. */
  async reachOf(given: Position): Promise<{ readonly position: Position; readonly reach: CommandReach }> {
    const position = this.#target(given);
    return { position, reach: (await this.#commandAt(position)).reach };
  }

  rejections(reports: RouterReports): Promise<Rejections> {
    return listRejections(this.#model, [...reports.progress()], (rejection) => {
      const { kind, id, version } = rejection;
      const held = this.#model.get(kind, id);
      const key = [requireMeta(this.#model).position.timeline.id, kind, id, version, held?.version, held?.updatedAt];
      return sharedSearch(this.#lastChanges, key.join('/'), () => lastChangeOf(this.#model, rejection));
    });
  }

  /**
   * Returns the position that routers must reach. It is capped at the newest entity change, because routers never
   * advance to the index of any other entry that follows it.
   */
  #target(given: Position | undefined): Position {
    const newest = readerOf(this.#model).position();
    if (newest === null) throw new QuorateError('not-a-member');
    if (given === undefined) return newest;
    if (comparable(given, newest) && given.index <= requireMeta(this.#model).position.index)
      return given.index < newest.index ? given : newest;
    throw new QuorateError(
      'not-found',
      `${formatPosition(given)} is not on the current timeline, which is at ${formatPosition(newest)}`,
      { remedy: listRemedy },
    );
  }

  /** The routers that the command concerns. All, if the request names no command. */
  async #concerned(reports: RouterReports, fleet: ReadonlySet<string>, last: Position, params: Params) {
    if (params.position === undefined || params.allRejections) return fleet;
    const reach = params.concerned ? (await this.#commandAt(last)).reach.now() : undefined;
    const exists = (id: string): boolean => fleet.has(id) || this.#model.get('router', id) !== undefined;
    const reached = new Set(reach?.routers.values().filter(exists));
    const agents = [...(reach?.isOpen ? reports.progress() : [])].flatMap(({ id, applied }) =>
      applied?.isAgent ? id : [],
    );
    const among = reach?.isOpen === false ? reached : fleet.difference(new Set(agents)).union(reached);
    const untouched = await reports.unconcerned(among, async () => {
      const { first, indexes } = await this.#commandAt(last);
      return { first, last, indexes };
    });
    return among.difference(untouched);
  }

  async #commandAt(position: Position): Promise<CommandChanges> {
    const key = `${position.timeline.id}/${position.index}`;
    const command = await sharedSearch(this.#commands, key, () => CommandChanges.at(this.#model, position));
    await command.catchUp();
    return command;
  }

  /** The routers that are known or in the model. A request about a few of them must not cost more in a large fleet. */
  #fleetOf(reports: RouterReports): ReadonlySet<string> {
    return unionOf(reports.ids())(this.#routersOfModel());
  }

  #routersOfModel(): readonly string[] {
    const count = this.#model.countsByKind()['router'] ?? 0;
    const atMs = this.#now();
    if (this.#routerIds?.ids.length !== count || atMs - this.#routerIds.atMs > routerIdsKeptMs)
      this.#routerIds = { ids: this.#model.list('router', { limit: count + 1 }).map(({ id }) => id), atMs };
    return this.#routerIds.ids;
  }
}

const unionOf = memoized((known: readonly string[]) =>
  memoized((inModel: readonly string[]): ReadonlySet<string> => new Set([...known, ...inModel])),
);

/** Counts the routers by their outcomes, and names the first of each kind. */
export function summaryOf(
  model: Pick<ModelStore, 'get'>,
  position: Position,
  outcomes: readonly (Outcome & { readonly id: string })[],
): ReportSummary {
  const idsOf = (state: Outcome['state']) => outcomes.filter((each) => each.state === state).map(({ id }) => id);
  const pending = idsOf('pending');
  const disabled = idsOf('disabled');
  const superseded = idsOf('superseded').length;
  const offline = [...idsOf('offline'), ...disabled];
  const rejected = outcomes.filter((each) => each.state === 'rejected');
  const lost = outcomes.filter((each) => each.state === 'lost');
  const waiting = outcomes.filter((each) => each.state === 'waiting');
  const unhandled = idsOf('received')
    .slice(0, receivedExaminedMax)
    .filter((id) => configIdsOf(model.get('router', id) ?? { spec: {} }).length > 0);
  return {
    position,
    ...(unhandled.length > 0 && { unhandled: unhandled.slice(0, rolloutListedMax) }),
    counts: {
      applied: idsOf('applied').length,
      received: idsOf('received').length,
      rejected: rejected.length,
      pending: pending.length,
      offline: offline.length,
      ...(disabled.length > 0 && { disabled: disabled.length }),
      ...(superseded > 0 && { superseded }),
      ...(lost.length > 0 && { lost: lost.length }),
      ...(waiting.length > 0 && { waiting: waiting.length }),
    },
    ...(waiting.length > 0 && { waiting: waitingRouters(waiting) }),
    rejections: rejected
      .sort((one, other) => certaintyOf(other) - certaintyOf(one))
      .slice(0, rolloutListedMax)
      .map(({ id, rejection, final }) => ({ router: id, ...described(model, rejection), final })),
    pending: pending.slice(0, rolloutListedMax),
    offline: offline.slice(0, rolloutListedMax),
    lost: lost
      .slice(0, rolloutListedMax)
      .map(({ id, cause, disabled }) => ({ router: id, cause, ...(disabled && { disabled }) })),
  };
}

/** Whether the router's state follows from its positions alone, whatever the command changed. */
function isDecidedByPosition({ presence, position, applied, ended }: Progress, target: Position): boolean {
  const hasMovedOn = hasReached(position, { ...target, index: target.index + 1 });
  const hasRemarks = applied?.rejectedCount || applied?.replaced || applied?.isAgent || applied?.window?.waiting;
  return presence === 'online' && ended.length === 0 && !hasMovedOn && !hasRemarks;
}

/** @param command null if the request is about the whole model, or if every router {@link isDecidedByPosition} */
function outcomeOf(
  router: Progress,
  target: Position,
  command: CommandChanges | null,
  { lost, lostAfter, awaitsProbation }: Params,
): Outcome {
  const isOffline = router.presence === 'offline';
  if (isOffline && command?.hasDisabled(router)) return { state: router.disabling?.isTold ? 'disabled' : 'pending' };
  const present: Outcome = isOffline ? { state: 'offline' } : verdictOf(router, target, command);
  if (command === null || lost === undefined || (present.state === 'rejected' && present.final === true))
    return present;
  for (const session of router.ended) {
    if (!hasReached(session.until, command.first)) continue;
    if (lostAfter !== undefined && session.until !== null && hasReached(lostAfter, session.until)) continue;
    // A session that began after the write says nothing about a router that was online at the write.
    if (lost === 'unconfirmed' && hasReached(session.from, target)) continue;
    const { state } = command.verdictOf(router.lift?.(session) ?? session);
    const wasOnProbation =
      awaitsProbation &&
      session.applied?.programs.some((each) => each.isOnProbation && command.hasChangedTypes(router.id, each.types));
    if (lost === 'any' || wasOnProbation || state === 'pending' || state === 'rejected')
      return { state: 'lost', cause: session.cause };
  }
  return present;
}

function verdictOf(given: Progress, target: Position, command: CommandChanges | null): RouterVerdict {
  const { id, applied } = given;
  const waiting = (applied?.programs ?? []).filter(
    ({ types, waiting }) =>
      waiting && !hasReached(waiting.position, target) && command?.hasChangedTypes(id, types) !== false,
  );
  // If a program waits for its window, its rejection is about earlier data, so ignore it.
  const router = applied && waiting.length > 0 ? { ...given, applied: withoutPrograms(applied, waiting) } : given;
  const reported = command?.verdictOf(router) ?? verdictOnModel(router, target);
  if (waiting.length > 0 && reported.state !== 'rejected' && stateAt(target, router) === 'applied')
    return {
      state: 'waiting',
      until: waiting[0]?.waiting?.until ?? null,
      types: waiting.flatMap(({ types }) => types),
    };
  return reported.state === 'applied' && command?.isIgnoredBy(router) ? { state: 'received' } : reported;
}

/** Counts every rejection, whichever change caused it. */
function verdictOnModel(router: Progress, target: Position): RouterVerdict {
  const state = stateAt(target, router);
  const rejection = state === 'applied' ? router.applied?.rejected[0] : undefined;
  if (rejection === undefined) return { state };
  const { final, retriedAt } = rejection;
  return {
    state: 'rejected',
    rejection,
    final: final === true || (retriedAt === undefined ? undefined : retriedAt !== null),
  };
}

/** Whether routers are concerned, and all of them are offline. */
function areAllOffline(command: CommandChanges | null, offline: readonly string[], total: number): boolean {
  if (offline.length === 0) return false;
  if (offline.length === total) return true;
  const reach = command?.reach.now();
  if (reach === undefined || reach.isOpen || reach.routers.size === 0) return false;
  return offline.filter((id) => reach.routers.has(id)).length === reach.routers.size;
}

function listOf(listed: string[]): Pick<ReportSummary, 'listed'> {
  return JSON.stringify(listed).length <= serviceLimits.replyBytesMax ? { listed } : {};
}

/** Ranks the rejections that decide the verdict first, so that the limit of the list cannot hide them. */
function certaintyOf({ final, rejection }: Extract<RouterVerdict, { state: 'rejected' }>): number {
  if (rejection.reverted === true) return 2;
  if (rejection.unverified === true) return -1;
  return final === undefined ? 1 : final ? 2 : 0;
}

/** A search that fails is forgotten, so that the next request repeats it. */
function sharedSearch<T>(known: Cache<string, Promise<T>>, key: string, search: () => Promise<T>): Promise<T> {
  return cached(known, key, () => {
    const searching = search();
    searching.catch(() => known.delete(key));
    return searching;
  });
}
