/** Looks up a name received from the network. Inherited properties such as `constructor` must not be found. */
export function ofName<Value>(table: Readonly<Record<string, Value>>, name: string): Value | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}
