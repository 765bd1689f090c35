/** A map with a maximum size. When it is full, a new key evicts the entry that was set longest ago. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #sizeMax: number;
  readonly #onEvicted: ((key: Key) => void) | undefined;

  constructor(sizeMax: number, onEvicted?: (key: Key) => void) {
    super();
    this.#sizeMax = sizeMax;
    this.#onEvicted = onEvicted;
  }

  override set(key: Key, value: Value): this {
    this.delete(key);
    super.set(key, value);
    if (this.size <= this.#sizeMax) return this;
    const oldest = this.keys().next().value as Key;
    this.delete(oldest);
    this.#onEvicted?.(oldest);
    return this;
  }
}
