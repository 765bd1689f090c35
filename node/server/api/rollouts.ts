/**
 * Answers `routers.rollout` and `routers.rejections` from the leader's table of routers. Whether a router has reached a
 * change is decided by comparing positions. The journal is read only to find out which change a rejection belongs to.
 */
import { QuorateError } from '../../../messaging/errors.js';
import { comparable, formatPosition, type Position } from '../../../messaging/position.js';
import { hasReached } from '../../../messaging/rollout.js';
import type { ApiParsedParams } from '../../../messaging/schemas/api.js';
import { type Rejection, type Rejections, type Rollout, rolloutListedMax } from '../../../messaging/schemas/rollout.js';
import { type ChangeRow, commandIdOf, type ModelStore, positionOfRow } from '../../model/index.js';
import { type Progress, type RouterReports, readerOf } from '../routers/index.js';
import { changesBack, changesOf, firstOf, listRemedy, metaOf } from './past-changes.js';

/** What one command changed. */
interface Command {
  readonly entities: ReadonlySet<string>;
  readonly first: ChangeRow | undefined;
}

/** Number of journal searches whose results are cached for clients that poll. */
const searchesKeptMax = 64;
/** The ids of the model's routers are read again after this time, or when their number changes. */
const routerIdsKeptMs = 10_000;

export class Rollouts {
  readonly #model: ModelStore;
  readonly #now: () => number;
  readonly #commands = new Map<string, Promise<Command>>();
  readonly #lastChanges = new Map<string, Promise<Position | null>>();
  #routerIds: { readonly ids: readonly string[]; readonly atMs: number } | null = null;

  constructor(model: ModelStore, now: () => number) {
    this.#model = model;
    this.#now = now;
  }

  async rollout(reports: RouterReports, params: ApiParsedParams<'routers.rollout'>): Promise<Rollout> {
    const position = this.#target(params.position);
    const routers = [...reports.progress()];
    const mayReject = routers.some((each) => stateAt(position, each) === 'applied' && each.applied?.rejectedCount);
    const command = mayReject && !params.allRejections ? await this.#commandAt(position) : null;
    const rejections: Rollout['rejections'] = [];
    const ids: Record<keyof Rollout['counts'], string[]> = {
      applied: [],
      received: [],
      rejected: [],
      pending: [],
      offline: [],
    };
    for (const router of routers) {
      const state = stateAt(position, router);
      const rejected = state === 'applied' ? (router.applied?.rejected ?? []) : [];
      const rejection = rejected.find((each) => command === null || this.#isCausedBy(command, position, each));
      ids[rejection === undefined ? state : 'rejected'].push(router.id);
      if (rejection !== undefined && rejections.length < rolloutListedMax)
        rejections.push({ router: router.id, ...this.#described(rejection) });
    }
    const known = new Set(routers.map(({ id }) => id));
    const offline = [...ids.offline, ...this.#routersOfModel().filter((id) => !known.has(id))];
    if (params.prompt) reports.prompt(ids.pending);
    return {
      position,
      counts: {
        applied: ids.applied.length,
        received: ids.received.length,
        rejected: ids.rejected.length,
        pending: ids.pending.length,
        offline: offline.length,
      },
      rejections,
      pending: ids.pending.slice(0, rolloutListedMax),
      offline: offline.slice(0, rolloutListedMax),
    };
  }

  async rejections(reports: RouterReports): Promise<Rejections> {
    const all = [...reports.progress()].flatMap(({ id: router, presence, applied }) =>
      presence === 'online' ? (applied?.rejected ?? []).map((rejection) => ({ router, rejection })) : [],
    );
    const groups = [...Map.groupBy(all, ({ rejection }) => keyOf(rejection)).values()];
    const entities: Rejections['entities'] = [];
    for (const group of groups.sort((a, b) => b.length - a.length).slice(0, rolloutListedMax)) {
      const [first] = group;
      if (first === undefined) continue;
      const change = await this.#lastChangeOf(first.rejection);
      entities.push({ ...this.#described(first.rejection), routers: group.length, router: first.router, change });
    }
    return { routers: new Set(all.map(({ router }) => router)).size, entities };
  }

  /**
   * Returns the position that routers must reach. It is capped at the newest entity change, because routers never
   * advance to the index of any other entry that follows it.
   */
  #target(given: Position | undefined): Position {
    const newest = readerOf(this.#model).position();
    if (newest === null) throw new QuorateError('not-a-member');
    if (given === undefined) return newest;
    if (comparable(given, newest) && given.index <= metaOf(this.#model).position.index)
      return given.index < newest.index ? given : newest;
    throw new QuorateError(
      'not-found',
      `${formatPosition(given)} is not on the current timeline, which is at ${formatPosition(newest)}`,
      { remedy: listRemedy },
    );
  }

  /**
   * Whether the command caused the rejection. It did if it changed the rejected entity. It also did if an older entity
   * has reached the router since the command, because a policy or a reference can bring existing entities into a
   * router's part of the model.
   */
  #isCausedBy({ entities, first }: Command, target: Position, rejection: Rejection): boolean {
    if (entities.has(keyOf(rejection))) return true;
    const { kind, id, position } = rejection;
    if (first === undefined || position === undefined || !comparable(position, target)) return false;
    return position.index >= first.index && (this.#model.get(kind, id)?.updatedAt ?? first.at) < first.at;
  }

  #commandAt({ timeline, index }: Position): Promise<Command> {
    return remembered(this.#commands, `${timeline.id}/${index}`, async () => {
      const [last] = this.#model.changesBefore({ before: index + 1, after: index - 1, limit: 1 });
      const entities = new Set<string>();
      let first = last;
      if (last === undefined) return { entities, first };
      const id = commandIdOf(last);
      for await (const row of changesBack(this.#model, { before: index + 1, requestText: id })) {
        if (commandIdOf(row) !== id) continue;
        entities.add(keyOf(row.entity));
        first = row;
      }
      return { entities, first };
    });
  }

  #lastChangeOf({ kind, id, version }: Rejection): Promise<Position | null> {
    const held = this.#model.get(kind, id);
    const key = [metaOf(this.#model).position.timeline.id, kind, id, version, held?.version, held?.updatedAt];
    return remembered(this.#lastChanges, key.join('/'), async () => {
      const row = await firstOf(changesOf(this.#model, kind, id));
      return row === undefined ? null : positionOfRow(metaOf(this.#model), row.index);
    });
  }

  #described({ kind, id, reason }: Rejection) {
    return { kind, id, name: this.#model.get(kind, id)?.name ?? id, reason };
  }

  #routersOfModel(): readonly string[] {
    const count = this.#model.countsByKind()['router'] ?? 0;
    const atMs = this.#now();
    if (this.#routerIds?.ids.length !== count || atMs - this.#routerIds.atMs > routerIdsKeptMs)
      this.#routerIds = { ids: this.#model.list('router', { limit: count + 1 }).map(({ id }) => id), atMs };
    return this.#routerIds.ids;
  }
}

/**
 * Returns a router's state relative to `target`. `applied` includes routers that rejected a change on the way there.
 */
function stateAt(target: Position, { presence, position, applied }: Progress): keyof Rollout['counts'] {
  if (presence === 'offline') return 'offline';
  if (!hasReached(position, target)) return 'pending';
  if (applied === undefined) return 'received';
  return hasReached(applied.position, target) ? 'applied' : 'pending';
}

function keyOf({ kind, id }: { readonly kind: string; readonly id: string }): string {
  return `${kind}/${id}`;
}

function remembered<T>(known: Map<string, Promise<T>>, key: string, search: () => Promise<T>): Promise<T> {
  const found = known.get(key);
  if (found !== undefined) return found;
  if (known.size >= searchesKeptMax) known.delete(known.keys().next().value ?? '');
  const searching = search();
  known.set(key, searching);
  searching.catch(() => known.delete(key));
  return searching;
}
