/** The JSON texts in the rows of model.db. */
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';

/** Parses a stored text. `JSON.stringify` wrote it, so a syntax error means damage. */
export function parse<Value>(text: string): Value {
  try {
    return JSON.parse(text) as Value;
  } catch (error) {
    throw new QuorateError('damaged', 'A row of model.db is damaged: it is not valid JSON.', { cause: error });
  }
}

export const parseEntity = (body: string) => parse<Entity>(body);

export const lengthOf = (body: string): number => Buffer.byteLength(body);
