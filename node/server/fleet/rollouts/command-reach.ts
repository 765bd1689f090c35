/** Finds the routers that a command concerns, and the configs that it has changed for each. */
import { configIdsOf } from '../../../../messaging/wire/kinds/config.js';
import type { Content } from '../../../../messaging/wire/schemas/changes.js';
import { requireMeta } from '../../../member/callers/requests.js';
import { type ChangeRow, contentBefore, type ModelStore } from '../../../model/index.js';
import { serviceLimits } from '../routers/index.js';

export interface Reach {
  /** The routers that the command has written, and those that refer to a config that it has written. */
  readonly routers: ReadonlySet<string>;
  /**
   * True if the command has also written another kind of entity, such as a service. Any router that is not an agent may use it.
   */
  readonly isOpen: boolean;
}

/** The fields of a config that decide what its routers run. */
const dataFields = ['type', 'data', 'next'];

export class CommandReach {
  readonly #model: ModelStore;
  /** For each router that was written: the configs that it has gained or lost. */
  readonly #moved = new Map<string, Set<string>>();
  /** For each config that was written: whether the write included its data, even with an unchanged value. */
  readonly #configs = new Map<string, boolean>();
  #hasRows = false;
  #hasOtherKinds = false;
  #read: { readonly atIndex: number; readonly reach: Reach } | undefined;

  constructor(model: ModelStore) {
    this.#model = model;
  }

  add(row: ChangeRow): void {
    const { type, entity, replaced, trimmed } = row;
    const { kind, id } = entity;
    this.#hasRows = true;
    if (kind === 'router') {
      const after = trimmed === undefined ? entity : this.#model.get(kind, id);
      const [had, has] = [servedBy(contentBefore(row)), servedBy(type === 'deleted' ? null : after)];
      const moved = [...had, ...has].filter((config) => had.includes(config) !== has.includes(config));
      this.#moved.set(id, new Set([...(this.#moved.get(id) ?? []), ...moved]));
    } else if (kind === 'config') {
      const hasData = replaced === undefined || dataFields.some((field) => Object.hasOwn(replaced.spec ?? {}, field));
      this.#configs.set(id, hasData || this.#configs.get(id) === true);
    } else if (kind !== 'configType') this.#hasOtherKinds = true;
  }

  /** The current reach. Undefined if the journal no longer has the command, which may then concern any router. */
  now(): Reach | undefined {
    if (!this.#hasRows) return undefined;
    const atIndex = requireMeta(this.#model).lastChangeIndex;
    if (this.#read?.atIndex === atIndex) return this.#read.reach;
    const users = [...this.#configs.keys()].flatMap((id) =>
      this.#model.referrers('config', id, serviceLimits.routersMax),
    );
    const reach = {
      routers: new Set([...this.#moved.keys(), ...users.flatMap(({ kind, id }) => (kind === 'router' ? id : []))]),
      isOpen: this.#hasOtherKinds || users.some(({ kind }) => kind !== 'router'),
    };
    this.#read = { atIndex, reach };
    return reach;
  }

  /** Whether the command has written the data of this config, given it to this router, or taken it away. */
  hasChanged(router: string, config: string): boolean {
    return this.#configs.get(config) === true || this.#moved.get(router)?.has(config) === true;
  }
}

function servedBy(router: Content | null | undefined): readonly string[] {
  return router == null || router.spec['disabled'] === true ? [] : configIdsOf(router);
}
