/** Finds the changes that stand in the way of an undo. */

import { isDeepStrictEqual } from 'node:util';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { revertIdOf } from '../../../messaging/wire/identifiers.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Position } from '../../../messaging/wire/position.js';
import { requireMeta } from '../../member/callers/requests.js';
import { commandIdOf, contentAfter } from '../../model/entity-history.js';
import type { ChangeRow, ModelStore } from '../../model/store.js';
import type { NetChange } from '../../model/undo.js';
import { changesBack, type Journal } from './past-changes.js';

type Store = Journal & Pick<ModelStore, 'changesAfter'>;

/**
 * Tracks the latest change, by any client, to each entity since the command that is being undone. Writes continue while
 * an undo is planned.
 */
export class LaterChanges {
  readonly #store: Store;
  readonly #nets: readonly NetChange[];
  readonly #undoId: string;
  /** By entity, what the command has changed. */
  readonly #undone: ReadonlyMap<string, NetChange>;
  /** For each entity, the later commands that have returned it to its state before the command that is being undone. */
  readonly #restorers = new Map<string, Set<string>>();
  readonly #commands = new Set<string>();
  readonly #origins = new Map<string, ChangeRow>();
  readonly #last = new Map<string, ChangeRow>();
  /** All changes up to this position were read. */
  seenThrough: Position;

  constructor(store: Store, nets: readonly NetChange[], undoId: string) {
    this.#undoId = undoId;
    this.#store = store;
    this.#nets = nets;
    this.#undone = new Map(nets.map((net) => [entityKey(net), net]));
    this.seenThrough = requireMeta(store).position;
  }

  /** Reads the changes that were made before the planning began. */
  async readPast(): Promise<void> {
    const after = this.#nets.reduce((lowest, { last }) => Math.min(lowest, last.index), Number.POSITIVE_INFINITY);
    const [only, other] = this.#nets;
    const text = only !== undefined && other === undefined ? { entityText: `"id":${JSON.stringify(only.id)}` } : {};
    for await (const row of changesBack(this.#store, { after, ...text })) this.#note(row);
  }

  /**
   * Returns the latest change to the entity since `net`, if there is one, including changes made during the planning.
   * Changes that were taken back again do not count, unless `net` has been taken back itself: the same values are then
   * those of another change.
   */
  of(net: NetChange): ChangeRow | undefined {
    const { position } = requireMeta(this.#store);
    if (position.timeline.id !== this.seenThrough.timeline.id)
      throw new QuorateError('version-mismatch', 'a new timeline began while the undo was being planned', {
        remedy: 'Run the undo again.',
      });
    if (position.index > this.seenThrough.index)
      for (const row of this.#store.changesAfter(this.seenThrough.index, position.index - this.seenThrough.index))
        this.#note(row);
    this.seenThrough = position;
    const row = this.#last.get(entityKey(net));
    return row === undefined || (hasSameResult(row, net.last) && !this.#wasTakenBack(entityKey(net))) ? undefined : row;
  }

  /** The first of the later changes with the same result as `latest`, which may itself be an undo. */
  originOf(latest: ChangeRow): ChangeRow {
    return this.#origins.get(entityKey(latest.entity)) ?? latest;
  }

  /** A rollout that failed and was reverted does not count as an undo of the command. */
  #wasTakenBack(key: string): boolean {
    return [...(this.#restorers.get(key) ?? [])].some((command) => !this.#commands.has(revertIdOf(command)));
  }

  #note(row: ChangeRow): void {
    // A retried undo finds its own first steps, and may have a second step for the same entity.
    if (commandIdOf(row) === this.#undoId) return;
    const key = entityKey(row.entity);
    const net = this.#undone.get(key);
    if (net === undefined || row.index <= net.last.index) return;
    this.#commands.add(commandIdOf(row));
    if (row.trimmed === undefined && isDeepStrictEqual(contentAfter(row), net.before))
      this.#restorers.getOrInsert(key, new Set()).add(commandIdOf(row));
    const known = this.#last.get(key);
    const isLatest = known === undefined || row.index > known.index;
    if (isLatest) this.#last.set(key, row);
    if (isLatest || hasSameResult(row, known)) this.#origins.set(key, row);
  }
}

const hasSameResult = (one: ChangeRow, other: ChangeRow): boolean =>
  (one.trimmed ?? other.trimmed) === undefined &&
  one.entity.createdAt === other.entity.createdAt &&
  isDeepStrictEqual(contentAfter(one), contentAfter(other));
