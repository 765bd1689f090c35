/**
 * The copies of entities, positions and lists that a router's program receives. The program may change them, and the
 * client's own data, which it hashes, saves and runs configs from, stays as the controllers sent it.
 */
import type { ModelView, RouterChange } from './model-view.js';

const copies = new WeakMap<object, unknown>();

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
  if (typeof value !== 'object' || value === null) return value;
  if (!copies.has(value)) copies.set(value, clone(value));
  return copies.get(value) as Value;
}

/** A change has its own copies, so that a handler which edits them does not alter what `router.model` returns. */
export function copyOfChange(change: RouterChange): RouterChange {
  return clone(change);
}

export function copyingView(model: ModelView): ModelView {
  return {
    get: (kind, id) => copyOf(model.get(kind, id)),
    list: (kind) => model.list(kind).map(copyOf),
    kinds: () => model.kinds(),
    get size() {
      return model.size;
    },
    get position() {
      return copyOf(model.position);
    },
  };
}
