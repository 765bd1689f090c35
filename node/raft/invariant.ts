/**
 * Thrown when an invariant of the core is violated. The member must stop, because its later messages could be wrong.
 */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

/** Asserts the condition, also in production. Pass a function as `text` if the message is expensive to build. */
export function invariant(condition: boolean, text: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantViolation(typeof text === 'string' ? text : text());
}
