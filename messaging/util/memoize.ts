/** Computes a value only once. The library loads this file, so it must import no package that is only bundled. */

/** The method `getOrInsertComputed` of a Map, for a bounded cache that lacks it. */
export function cached<Key extends {}, Value extends {}>(
  cache: { get(key: Key): Value | undefined; set(key: Key, value: NoInfer<Value>): unknown },
  key: Key,
  make: (key: Key) => Value,
): Value {
  const known = cache.get(key);
  if (known !== undefined) return known;
  const made = make(key);
  cache.set(key, made);
  return made;
}

/** Computes a value once for each object, and keeps it for as long as the object lives. */
export function memoized<Key extends object, Value extends {}>(make: (key: Key) => Value): (key: Key) => Value {
  const known = new WeakMap<Key, Value>();
  return (key) => known.getOrInsertComputed(key, make);
}
