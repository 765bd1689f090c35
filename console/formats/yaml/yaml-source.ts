/** Tells where and how the values of a YAML document were written. A value is addressed by its path of keys. */
import { type Alias, isAlias, isCollection, isMap, isNode, isScalar, isSeq, type Node } from 'yaml';
import type { SuspectFile } from './file-tag.js';

interface Found {
  readonly node: unknown;
  /** Offset of the value's key, or of the value itself in a list. */
  readonly offset: number | undefined;
}

export class YamlSource {
  readonly #root: unknown;
  readonly #aliased: ReadonlyMap<Alias, Node>;
  readonly #suspects: ReadonlyMap<unknown, readonly SuspectFile[]> | undefined;

  constructor(
    root: unknown,
    aliased: ReadonlyMap<Alias, Node>,
    suspects?: ReadonlyMap<unknown, readonly SuspectFile[]>,
  ) {
    this.#suspects = suspects;
    this.#root = root;
    this.#aliased = aliased;
  }

  /** The source of the value under this key. */
  within(key: string): YamlSource {
    return new YamlSource(this.#child(this.#root, key)?.node, this.#aliased, this.#suspects);
  }

  /** Offset of the value at this path, or of the nearest value that contains it. */
  offsetOf(path: readonly string[]): number {
    let node = this.#root;
    let offset = isNode(node) ? node.range?.[0] : undefined;
    for (const key of path) {
      const found = this.#child(node, key);
      if (found === undefined) break;
      [node, offset] = [found.node, found.offset ?? offset];
    }
    return offset ?? 0;
  }

  /** Whether the value is a scalar that neither quotes nor `!!str` mark as a text. */
  isUnquoted(path: readonly string[]): boolean {
    const node = this.#resolved(path.reduce((parent, key) => this.#child(parent, key)?.node, this.#root));
    return isScalar(node) && node.type === 'PLAIN' && node.tag?.endsWith(':str') !== true;
  }

  /** The suspect files that `value` includes with `!file` or `!folder`. `value` must have been read from this source. */
  *suspectsIn(value: unknown, path: readonly string[] = []): Generator<SuspectFile & { path: readonly string[] }> {
    if (!this.#suspects?.size) return;
    const node = this.#resolved(this.#root);
    for (const suspect of this.#suspects.get(node) ?? []) yield { ...suspect, path };
    for (const [key, inner] of isCollection(node) ? Object.entries(Object(value)) : [])
      yield* this.within(key).suspectsIn(inner, [...path, key]);
  }

  /** Whether the value exists only to be shared: aliases refer to it, or to each of its parts. */
  isTemplate(): boolean {
    const used = new Set<unknown>(this.#aliased.values());
    const isShared = (node: unknown): boolean => {
      if (used.has(node)) return true;
      if (!isCollection(node) || node.items.length === 0) return false;
      return (isMap(node) ? node.items.map(({ value }) => value) : node.items).every(isShared);
    };
    return isShared(this.#root);
  }

  /** Whether the value or one of its parts has an anchor. */
  hasAnchor(): boolean {
    const isAnchored = (node: unknown): boolean =>
      (isNode(node) && node.anchor !== undefined) ||
      (isCollection(node) && (isMap(node) ? node.items.map(({ value }) => value) : node.items).some(isAnchored));
    return isAnchored(this.#root);
  }

  #resolved(node: unknown): unknown {
    return isAlias(node) ? this.#aliased.get(node) : node;
  }

  #child(parent: unknown, key: string): Found | undefined {
    const node = this.#resolved(parent);
    if (isSeq(node)) {
      const item = /^\d+$/.test(key) ? node.items[Number(key)] : undefined;
      return isNode(item) ? { node: item, offset: item.range?.[0] } : undefined;
    }
    if (!isMap(node)) return undefined;
    const merged: unknown[] = [];
    for (const pair of node.items) {
      if (!isScalar(pair.key)) continue;
      const value = this.#resolved(pair.value);
      if (pair.key.type === 'PLAIN' && pair.key.source === '<<') merged.push(...(isSeq(value) ? value.items : [value]));
      else if (String(pair.key.value) === key) return { node: pair.value, offset: pair.key.range?.[0] };
    }
    return merged.map((each) => this.#child(each, key)).find((found) => found !== undefined);
  }
}
