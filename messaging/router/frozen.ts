/** Freezes JSON data with all that it contains, so that an application cannot change the client's own copy by mistake. */
export function frozen<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  // This runs for every event, so it avoids `for…in` over arrays, and does not check `Object.isFrozen` first. Each of
  // those costs more than parsing the event.
  if (Array.isArray(value)) for (const item of value) frozen(item);
  else for (const key in value) frozen(value[key]);
  return Object.freeze(value);
}
