/**
 * The copies of entities, positions and lists that a router's program receives. The program may change them, and the
 * client's own data, which it hashes, saves and runs configs from, stays as the controllers sent it.
 */
import { isJsonMap } from '../../../wire/kinds/document.js';
import type { Position } from '../../../wire/position.js';
import type { Entity } from '../../../wire/schemas/model.js';
import type { ModelView, RouterChange } from '../model-view.js';

class Extensible {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: a subclass then adds its private fields to the target
    return target;
  }
}

/** Keeps each copy in a private field of its original. A `WeakMap` would take a tenth of the CPU time for a change. */
class Original extends Extensible {
  // biome-ignore lint/style/useReadonlyClassProperties: the static methods assign it
  #copy: unknown;

  static copyOf(value: object): unknown {
    const original = #copy in value ? value : new Original(value);
    original.#copy ??= clone(value);
    return original.#copy;
  }

  /** Forgets a copy that the program has edited, so that the next reader gets the original values. */
  static discardEdits(value: object): void {
    if (#copy in value && !isUnedited(value.#copy, value)) value.#copy = undefined;
  }
}

/** Compares with parsed JSON, several times faster than `isDeepStrictEqual`. */
function isUnedited(copy: unknown, original: unknown): boolean {
  if (!isObject(original) || !isObject(copy)) return copy === original;
  if (Object.getPrototypeOf(copy) !== Object.getPrototypeOf(original)) return false;
  if (Array.isArray(original))
    return copy['length'] === original.length && original.every((each, at) => isUnedited(copy[at], each));
  const keys = Object.keys(copy);
  let place = 0;
  for (const key in original) if (keys[place++] !== key || !isUnedited(copy[key], original[key])) return false;
  return place === keys.length;
}

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

/** Copies parsed JSON. Strings are shared, so this is much faster than `structuredClone` or a round trip through text. */
function clone<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(clone) as Value;
  // The spread also makes a key named `__proto__` an own property, so assigning to it does not change the prototype.
  const copy = { ...value };
  for (const key of Object.keys(copy) as (keyof typeof copy)[])
    if (typeof copy[key] === 'object') copy[key] = clone(copy[key]);
  return copy;
}

/** Each object is copied once, when it is first asked for, so the program can compare entities by identity. */
export function copyOf<Value>(value: Value): Value {
  return isObject(value) ? (Original.copyOf(value) as Value) : value;
}

function discardEdits({ entity, position }: RouterChange): void {
  Original.discardEdits(entity);
  Original.discardEdits(position);
}

/** The entity and the position are the objects that the view returns. */
function copyOfChange(change: RouterChange): RouterChange {
  discardEdits(change);
  return { ...change, entity: copyOf(change.entity), position: copyOf(change.position) };
}

/** Passes a change to a handler. The handler's edits leave the view when it has finished. */
export function handleCopy(change: RouterChange, handler: (copy: RouterChange) => unknown): unknown {
  let result: unknown;
  try {
    result = handler(copyOfChange(change));
    return result instanceof Promise ? result.finally(() => discardEdits(change)) : result;
  } finally {
    if (!(result instanceof Promise)) discardEdits(change);
  }
}

/** Like {@link handleCopy}, for the body of a `for await` loop. */
export function copyingIterator(changes: AsyncIterableIterator<RouterChange>): AsyncIterableIterator<RouterChange> {
  let last: RouterChange | undefined;
  return {
    async next() {
      if (last !== undefined) discardEdits(last);
      const result = await changes.next();
      last = result.done ? undefined : result.value;
      return last === undefined ? result : { done: false, value: copyOfChange(last) };
    },
    async return() {
      if (last !== undefined) discardEdits(last);
      await changes.return?.();
      return { done: true, value: undefined };
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/** The data of a config. It is the object in the program's copy of the entity, unless the program has edited that. */
export function copyOfData(config: Entity | undefined): unknown {
  const data = config?.spec['data'];
  if (!isJsonMap(data)) return undefined;
  const shared = copyOf(config)?.spec?.['data'];
  return isUnedited(shared, data) ? shared : copyOf(data);
}

export function copyingView(model: ModelView, position: () => Position | null): ModelView {
  return {
    get: (kind, id) => copyOf(model.get(kind, id)),
    list: (kind) => model.list(kind).map(copyOf),
    kinds: () => model.kinds(),
    get size() {
      return model.size;
    },
    get position() {
      return copyOf(position());
    },
  };
}
