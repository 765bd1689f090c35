/**
 * An index of the journal: which data each config had, which command wrote it, and which configs each router had. It is
 * built when somebody first asks, and holds hashes in place of the data.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isRevertId } from '../../../messaging/wire/identifiers.js';
import { configIdsOf, dataHashOf, nextOfConfig, typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { Content } from '../../../messaging/wire/schemas/changes.js';
import type { ConfigChange } from '../../../messaging/wire/schemas/running-configs.js';
import { requireMeta } from '../../member/callers/requests.js';
import {
  type ChangeRow,
  commandIdOf,
  contentBefore,
  type ModelMeta,
  type ModelStore,
  positionOfRow,
  spansOf,
} from '../../model/index.js';
import { journalIndexesMax } from '../../model/journal.js';
import { unfinishedRollout } from '../../model/rollout.js';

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
}

const rowsAtOnce = 200;
const unknownData: Data = { hash: undefined, command: undefined };

export class ConfigHistory {
  readonly #storage: { readonly model: ModelStore };
  #timeline = '';
  #through = Number.MIN_SAFE_INTEGER;
  #rows = 0;
  readonly #configs = new Map<string, ConfigState[]>();
  readonly #routers = new Map<string, Assignment[]>();
  readonly #commands = new Map<string, Pick<ChangeRow, 'index' | 'at' | 'by' | 'message'>>();
  #meta: ModelMeta | undefined;
  /** The id of the unfinished rollout. */
  rollout: string | undefined;

  constructor(storage: { readonly model: ModelStore }) {
    this.#storage = storage;
  }

  /** The other methods are valid only in the turn in which this resolves. */
  async catchUp(): Promise<void> {
    for (; ; await nextTurn()) {
      const { model } = this.#storage;
      this.#meta = requireMeta(model);
      const { id } = this.#meta.position.timeline;
      if (id !== this.#timeline || this.#rows > 2 * journalIndexesMax) this.#reset(id);
      const rows = model.journalAfter(this.#through, rowsAtOnce);
      for (const row of rows) if (row.type !== 'refused') this.#add(row);
      this.#through = rows.at(-1)?.index ?? this.#through;
      this.#rows += rows.length;
      this.rollout = unfinishedRollout(model)?.id;
      if (rows.length < rowsAtOnce) return;
    }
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
    return known(this.#configs, config, () => {
      const held = this.#storage.model.get('config', config);
      return held ? [stateOf(-Infinity, config, held, undefined, [])] : [];
    });
  }

  /** Oldest first. */
  assignmentsOf(router: string): readonly Assignment[] {
    return known(this.#routers, router, () => [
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

  #reset(timeline: string): void {
    this.#timeline = timeline;
    this.#through = Number.MIN_SAFE_INTEGER;
    this.#rows = 0;
    for (const each of [this.#configs, this.#routers, this.#commands]) each.clear();
  }

  #add(row: ChangeRow): void {
    const { index, at, by, message, type, entity } = row;
    const { kind, id } = entity;
    const command = commandIdOf(row);
    const first = this.#commands.get(command);
    if (first !== undefined || kind === 'config')
      this.#commands.set(command, { index, at, by: first?.by ?? by, message });
    if (kind !== 'config' && kind !== 'router') return;
    const held = row.trimmed && this.#storage.model.get(kind, id);
    const after = row.trimmed
      ? held?.version === entity.version && held.updatedAt === entity.updatedAt
        ? held
        : undefined
      : entity;
    const before = type === 'created' ? null : contentBefore(row);
    if (kind === 'router') {
      const all = known(this.#routers, id, () => [{ row: -Infinity, configs: configsOf(before) }]);
      all.push({ row: index, configs: configsOf(type === 'deleted' ? null : after) });
      return;
    }
    const all = known(this.#configs, id, () => []);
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

function known<Item>(map: Map<string, Item[]>, key: string, make: () => Item[]): Item[] {
  const items = map.get(key) ?? make();
  map.set(key, items);
  return items;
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
