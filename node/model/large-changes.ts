/**
 * An index of the journal's large changes, which a store keeps in memory. The state machine decides from it which
 * changes to trim, so its contents must depend only on the rows: a member that rebuilds it after a restart or from a
 * snapshot gets the same index as a member that has applied every entry.
 */
import { commandIdOf } from './entity-history.js';
import type { ChangeRow, LargeChangesView, LargeCommand } from './store.js';

/** A change is large if its entity and the replaced values have more bytes than this as JSON. */
export const smallChangeBytesMax = 1024;

type Named = Pick<ChangeRow, 'index' | 'requestId' | 'partOf'>;

interface Command extends LargeCommand {
  readonly changes: LargeCommand['changes'][number][];
}

export class LargeChanges implements LargeChangesView {
  bytes = 0;
  trimmedThrough = Number.MIN_SAFE_INTEGER;
  lastIndex = Number.MIN_SAFE_INTEGER;
  readonly #commands = new Map<string, Command>();

  commands(): Iterable<LargeCommand> {
    return this.#commands.values();
  }

  /** Records a change of any size. Changes must be added in the order of their indexes. */
  add(row: Named, bytes: number, isTrimmed: boolean): void {
    const { index } = row;
    this.lastIndex = index;
    if (isTrimmed) this.trimmedThrough = index;
    const isLarge = !isTrimmed && bytes > smallChangeBytesMax;
    if (!isLarge && this.#commands.size === 0) return;
    const id = commandIdOf(row);
    const changes = this.#commands.get(id)?.changes ?? [];
    if (isLarge) {
      changes.push({ index, bytes });
      this.bytes += bytes;
    }
    this.#commands.delete(id);
    if (changes.length > 0) this.#commands.set(id, { id, lastIndex: index, changes });
  }

  /** Records that the oldest large change of a command was trimmed. */
  trimmed(row: Named): void {
    this.trimmedThrough = Math.max(this.trimmedThrough, row.index);
    const command = this.#commands.get(commandIdOf(row));
    if (command !== undefined) this.#forget(command, row.index);
  }

  pruned(throughIndex: number): void {
    if (this.trimmedThrough <= throughIndex) this.trimmedThrough = Number.MIN_SAFE_INTEGER;
    for (const command of this.#commands.values()) this.#forget(command, throughIndex);
  }

  #forget({ id, changes }: Command, throughIndex: number): void {
    const firstKept = changes.findIndex(({ index }) => index > throughIndex);
    for (const { bytes } of changes.splice(0, firstKept < 0 ? changes.length : firstKept)) this.bytes -= bytes;
    if (changes.length === 0) this.#commands.delete(id);
  }
}
