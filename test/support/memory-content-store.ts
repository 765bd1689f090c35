/** The contents of the model in memory. */

import { childrenIn, verifiedBlocks } from '../../messaging/contents/read.js';
import { rootsIn } from '../../messaging/contents/references.js';
import type { BlockRow, ContentStore, Hold } from '../../node/model/index.js';
import { byCodeUnit } from '../../node/model/index.js';
import type { ModelStore } from '../../node/model/store.js';

type Write = <Value>(map: Map<string, Value>, key: string, value: Value | undefined) => void;

export class MemoryContentStore implements ContentStore {
  readonly blocks = new Map<string, { readonly row: BlockRow; readonly packed: Uint8Array }>();
  readonly #holds = new Map<string, { readonly hold: Hold; readonly sequence: number }>();
  readonly #write: Write;
  #sequence = 0;

  /** @param write sets or deletes a key, so that a transaction can take it back */
  constructor(write: Write) {
    this.#write = write;
  }

  totalBytes = (): number => this.blocks.values().reduce((sum, { row }) => sum + row.bytes, 0);
  row = (hash: string) => this.blocks.get(hash)?.row;
  packed = (hash: string) => this.blocks.get(hash)?.packed;
  insert = (row: BlockRow, packed: Uint8Array): void => this.#write(this.blocks, row.hash, { row, packed });
  delete = (hash: string): void => this.#write(this.blocks, hash, undefined);
  hold = (holder: Hold['holder'], id: string) => this.#holds.get(`${holder}/${id}`)?.hold;

  use(hash: string, change: 1 | -1): void {
    const block = this.blocks.get(hash);
    if (block === undefined) throw new Error(`there is no block ${hash}`);
    this.insert({ ...block.row, uses: block.row.uses + change, uploadedAt: 0 }, block.packed);
  }

  firstUnused(from: number, to: number): BlockRow | undefined {
    return [...this.blocks.values()]
      .map(({ row }) => row)
      .filter(({ uses, uploadedAt }) => uses === 0 && (uploadedAt < from || uploadedAt > to))
      .sort((one, other) => one.uploadedAt - other.uploadedAt || byCodeUnit(one.hash, other.hash))[0];
  }

  putHold(hold: Hold): void {
    this.#sequence += 1;
    const stored = hold.roots.length === 0 ? undefined : { hold, sequence: this.#sequence };
    this.#write(this.#holds, `${hold.holder}/${hold.id}`, stored);
  }

  /** Oldest first. */
  holds(): readonly Hold[] {
    return [...this.#holds.values()].sort((one, other) => one.sequence - other.sequence).map(({ hold }) => hold);
  }

  oldestHold(holder: Hold['holder'], except: readonly string[] = []): Hold | undefined {
    return this.holds().find((hold) => hold.holder === holder && !except.some((id) => hold.id.startsWith(id)));
  }
}

export function copyContents(from: MemoryContentStore, to: ContentStore): void {
  for (const { row, packed } of from.blocks.values()) to.insert(row, packed);
  for (const hold of from.holds()) to.putHold(hold);
}

/** Recounts what the state machine keeps track of, and returns a sentence for each invariant that is broken. */
export function contentProblems(model: Pick<ModelStore, 'list'> & { readonly contents: MemoryContentStore }): string[] {
  const { contents } = model;
  const children = childrenIn(verifiedBlocks(contents.packed));
  const used = [...contents.blocks.keys().flatMap(children), ...contents.holds().flatMap(({ roots }) => roots)];
  const uses = Map.groupBy(used, (hash) => hash);
  const unheld = model
    .list('config', { limit: 1_000 })
    .filter(({ id, spec }) => rootsIn(spec).join() !== (contents.hold('config', id)?.roots.join() ?? ''));
  const miscounted = contents.blocks.values().filter(({ row }) => row.uses !== (uses.get(row.hash)?.length ?? 0));
  return [
    ...uses
      .keys()
      .flatMap((hash) => (contents.blocks.has(hash) ? [] : [`the block ${hash} is needed, and not stored`])),
    ...miscounted.map(({ row }) => `the uses of the block ${row.hash} are miscounted`),
    ...unheld.map(({ id }) => `the config ${id} does not hold what it refers to`),
  ];
}
