/** A cache that is limited in bytes. It evicts the oldest entries, but gives those that were read a second chance. */
export class SizedCache<Key, Value> {
  readonly #entries = new Map<Key, { readonly value: Value; readonly bytes: number; isUsed: boolean }>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.isUsed = true;
    return entry?.value;
  }

  /** Returns the value. */
  set(key: Key, value: Value, valueBytes: number): Value {
    const bytes = valueBytes + entryBytes;
    if (bytes > this.#bytesMax) return value;
    this.#bytes += bytes - (this.#entries.get(key)?.bytes ?? 0);
    this.#entries.set(key, { value, bytes, isUsed: false });
    if (this.#bytes > this.#bytesMax) this.#evict();
    return value;
  }

  /** Evicts a batch, because finding the first entry of a `Map` is slow after many deletions. */
  #evict(): void {
    for (const [key, entry] of this.#entries) {
      if (this.#bytes <= 0.9 * this.#bytesMax) return;
      this.#entries.delete(key);
      if (entry.isUsed) this.#entries.set(key, { ...entry, isUsed: false });
      else this.#bytes -= entry.bytes;
    }
  }
}

const entryBytes = 128;
