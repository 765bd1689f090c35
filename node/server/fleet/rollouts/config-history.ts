/**
 * An index of the journal: which data each config had, which command wrote it, and which configs each router had. It is
 * built when somebody first asks, and holds hashes in place of the data.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { isRevertId } from '../../../../messaging/wire/identifiers.js';
import { configIdsOf, dataHashOf, nextOfConfig, typeOfConfig } from '../../../../messaging/wire/kinds/config.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { Content, PastChange } from '../../../../messaging/wire/schemas/changes.js';
import type { ConfigChange } from '../../../../messaging/wire/schemas/running-configs.js';
import type { StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { requireMeta } from '../../../member/callers/requests.js';
import {
  type ChangeRow,
  commandIdOf,
  contentBefore,
  type ModelMeta,
  type ModelStore,
  positionOfRow,
  spansOf,
} from '../../../model/index.js';
import { journalIndexesMax } from '../../../model/journal.js';
import { unfinishedRollouts } from '../../../model/rollout.js';
import { TurnBudget } from '../../limits/turn-budget.js';

/** The data of a config. A field is undefined if the journal does not prove it. */
export interface Data {
  readonly hash: string | undefined;
  /** The id of the command that wrote it. */
  readonly command: string | undefined;
}

/** A config from a row of the journal on. */
export interface ConfigState {
  readonly row: number;
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly stable: Data;
  readonly staged?: (Data & { readonly routers: ReadonlySet<string> }) | undefined;
}

/** The configs of a router from a row of the journal on. Undefined if they are not kept. */
export interface Assignment {
  readonly row: number;
  readonly configs: readonly string[] | undefined;
  /** The id of the command that wrote the row. */
  readonly command?: string;
}

/** A step reads one config, or rows of the journal up to these limits. */
const stepRowsMax = 200;
const stepBytesMax = 64 * 1024;
const turnMsMax = 10;
/** A visit ends after this time, so that its answer comes before the client repeats the request. */
const visitMsMax = 500;
const unknownData: Data = { hash: undefined, command: undefined };

export class ConfigHistory {
  readonly #storage: { readonly model: ModelStore };
  readonly #now: () => number;
  readonly #budget: TurnBudget;
  #timeline = '';
  #through = Number.MIN_SAFE_INTEGER;
  #rows = 0;
  readonly #configs = new Map<string, ConfigState[]>();
  readonly #routers = new Map<string, Assignment[]>();
  readonly #commands = new Map<string, Pick<ChangeRow, 'index' | 'at' | 'by' | 'message' | 'undoes'>>();
  #meta: ModelMeta | undefined;
  /** The unfinished rollouts. */
  rollouts: readonly StagedRollout[] = [];

  constructor(storage: { readonly model: ModelStore }, now: () => number) {
    this.#storage = storage;
    this.#now = now;
    this.#budget = new TurnBudget(now, turnMsMax);
  }

  /**
   * Calls `use` for the first of these routers, until it returns false or the time is over. The other methods are valid only
   * during that call, and for that router.
   */
  async visit<Router extends { readonly id: string }>(routers: Iterable<Router>, use: (router: Router) => boolean) {
    const endsAtMs = this.#now() + visitMsMax;
    await this.#whenRead(
      routers,
      (router) => this.#readConfigOf(router.id),
      (router) => use(router) && this.#now() <= endsAtMs,
    );
  }

  /** Sets `partOf`, the position of the command's last write, on each earlier write of a command. */
  async withCommands(changes: readonly PastChange[]): Promise<PastChange[]> {
    const named: PastChange[] = [];
    await this.#whenRead(
      changes,
      () => false,
      (change) => {
        const row = this.#storage.model.outcomeOf(change.requestId);
        const last = row && row.type !== 'refused' ? this.changeOf(commandIdOf(row))?.position : undefined;
        named.push(last === undefined || last.index === change.position.index ? change : { ...change, partOf: last });
        return true;
      },
    );
    return named;
  }

  /**
   * Calls `use` for each item once the index is up to date and `readMore` returns false for the item. Yields to the event loop
   * whenever the budget is used up.
   */
  async #whenRead<Item>(items: Iterable<Item>, readMore: (item: Item) => boolean, use: (item: Item) => boolean) {
    let isCaughtUp = false;
    for (const item of items) {
      for (let isReady = false; !isReady;) {
        if (!this.#budget.hasRoom) {
          await nextTurn();
          isCaughtUp = false;
        } else if (!isCaughtUp) isCaughtUp = this.#readRows();
        else isReady = !readMore(item);
      }
      if (!use(item)) return;
    }
  }

  /** Returns whether the index has all rows of the journal now. */
  #readRows(): boolean {
    const { model } = this.#storage;
    this.#meta = requireMeta(model);
    const { timeline, index } = this.#meta.position;
    const start = spansOf(this.#meta).at(-1)?.after ?? 0;
    // The journal may have dropped rows that were never read.
    if (timeline.id !== this.#timeline || this.#through < start || this.#rows > 2 * journalIndexesMax)
      this.#reset(timeline.id, start);
    const rows = model.journalAfter(this.#through, stepRowsMax, stepBytesMax);
    for (const row of rows) {
      if (row.type !== 'refused') this.#add(row);
      this.#through = row.index;
      this.#rows += 1;
      // A trimmed row is small, but its config is read from the model, and may be large.
      if (!this.#budget.hasRoom) break;
    }
    if (rows.length > 0) return false;
    this.#through = index;
    this.rollouts = unfinishedRollouts(model);
    return true;
  }

  /** Reads one of the router's configs that the journal does not have. Returns false if none is left. */
  #readConfigOf(router: string): boolean {
    for (const { configs } of this.assignmentsOf(router)) {
      const unread = configs?.find((id) => !this.#configs.has(id));
      if (unread === undefined) continue;
      this.statesOf(unread);
      return true;
    }
    return false;
  }

  /** The row of the journal at which a model of this position stands. Undefined if the journal does not reach there. */
  rowOf({ timeline, indexType, index }: Position): number | undefined {
    const meta = this.#meta;
    const span = meta && spansOf(meta).find((each) => each.timeline.id === timeline.id && each.indexType === indexType);
    if (meta === undefined || span === undefined || index - span.offset > span.through) return undefined;
    const isNewest = timeline.id === meta.position.timeline.id && index >= meta.lastChangeIndex;
    return isNewest ? Infinity : index - span.offset >= span.after ? index - span.offset : undefined;
  }

  /** Oldest first. */
  statesOf(config: string): readonly ConfigState[] {
    return this.#configs.getOrInsertComputed(config, () => {
      const held = this.#storage.model.get('config', config);
      return held ? [stateOf(-Infinity, config, held, undefined, [])] : [];
    });
  }

  /** Oldest first. */
  assignmentsOf(router: string): readonly Assignment[] {
    return this.#routers.getOrInsertComputed(router, () => [
      { row: -Infinity, configs: configsOf(this.#storage.model.get('router', router) ?? null) },
    ]);
  }

  isShared(config: string): boolean {
    return this.#storage.model.referrers('config', config, 2).length > 1;
  }

  changeOf(command: string | undefined): ConfigChange | undefined {
    const found = this.#commands.get(command ?? '');
    if (command === undefined || found === undefined || this.#meta === undefined) return undefined;
    const { index, ...stamp } = found;
    const isListed = spansOf(this.#meta).some(({ after, through }) => index > after && index <= through);
    return isListed ? { id: command, position: positionOfRow(this.#meta, index), ...stamp } : undefined;
  }

  #reset(timeline: string, start: number): void {
    this.#timeline = timeline;
    this.#through = start;
    this.#rows = 0;
    for (const each of [this.#configs, this.#routers, this.#commands]) each.clear();
  }

  #add(row: ChangeRow): void {
    const { index, at, by, message, undoes, type, entity } = row;
    const { kind, id } = entity;
    const command = commandIdOf(row);
    const first = this.#commands.get(command);
    const isIndexed = kind === 'config' || kind === 'router';
    if (first !== undefined || isIndexed)
      this.#commands.set(command, { index, at, by: first?.by ?? by, message, undoes: undoes ?? first?.undoes });
    if (!isIndexed) return;
    const held = row.trimmed && this.#storage.model.get(kind, id);
    const after = row.trimmed
      ? held?.version === entity.version && held.updatedAt === entity.updatedAt
        ? held
        : undefined
      : entity;
    const before = type === 'created' ? null : contentBefore(row);
    if (kind === 'router') {
      const all = this.#routers.getOrInsertComputed(id, (): Assignment[] => [
        { row: -Infinity, configs: configsOf(before) },
      ]);
      all.push({ row: index, configs: configsOf(type === 'deleted' ? null : after), command });
      return;
    }
    const all = this.#configs.getOrInsertComputed(id, () => []);
    const opaque = { id, name: entity.name, type: typeOfConfig(entity), stable: unknownData };
    const last = all.at(-1);
    if (before !== null && last?.stable.hash === undefined) {
      const from = last?.row ?? -Infinity;
      const base = before ? stateOf(from, id, before, undefined, []) : { row: from, ...opaque };
      all.splice(-1, 1, { ...base, stable: { ...base.stable, command: last?.stable.command } });
    }
    if (type === 'deleted') return;
    const created = type === 'created' ? command : undefined;
    // After a trimmed update, nothing shows whether it has changed the data, or only a tag.
    const author = created ?? (all.at(-1)?.stable.hash === undefined ? undefined : command);
    all.push(
      after
        ? stateOf(index, id, after, author, created && !isRevertId(command) ? [] : all)
        : { row: index, ...opaque, stable: { hash: undefined, command: created } },
    );
  }
}

function configsOf(router: Content | null | undefined): readonly string[] | undefined {
  if (router === undefined) return undefined;
  return router === null || router.spec['disabled'] === true ? [] : configIdsOf(router);
}

/** Unchanged data keeps its command. So does the data that the undo of a failed change puts back. */
function stateOf(
  row: number,
  id: string,
  config: Content,
  command: string | undefined,
  earlier: readonly ConfigState[],
): ConfigState {
  const dataOf = (data: unknown, candidates: readonly (Data | undefined)[]): Data => {
    const hash = dataHashOf(data);
    return candidates.findLast((each) => each?.hash === hash) ?? { hash, command };
  };
  const next = nextOfConfig(config);
  const kept = isRevertId(command ?? '') ? earlier : earlier.slice(-1);
  return {
    row,
    id,
    name: config.name,
    type: typeOfConfig(config),
    stable: dataOf(
      config.spec['data'],
      kept.map(({ stable }) => stable),
    ),
    staged: next && { ...dataOf(next.data, [earlier.at(-1)?.staged]), routers: new Set(next.routers) },
  };
}
