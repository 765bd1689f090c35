/**
 * Thrown when an invariant of the state machine is violated. The members' models may have diverged, so this member must
 * stop.
 */
export class ModelInvariantViolation extends Error {
  override readonly name = 'ModelInvariantViolation';
}

export function invariant(condition: boolean, text: string | (() => string)): asserts condition {
  if (!condition) throw new ModelInvariantViolation(typeof text === 'string' ? text : text());
}
