/** Freezes JSON data with all that it contains, so that an application cannot change the client's own copy by mistake. */
export function frozen<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  // `for…in` over an array, and `Object.isFrozen`, each cost more than parsing the event did.
  if (Array.isArray(value)) for (const item of value) frozen(item);
  else for (const key in value) frozen(value[key]);
  return Object.freeze(value);
}
