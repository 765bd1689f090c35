/** Converts values from files and the command line to the types of the spec's fields. Pure. */
import { type SpecFieldType, specFields } from '../../messaging/wire/schemas/model.js';

const types: ReadonlyMap<string, SpecFieldType> = new Map(Object.values(specFields).flatMap(Object.entries));

export function typeOfField(field: string): SpecFieldType | undefined {
  return types.get(field);
}

/**
 * Converts a value to the field's type. A value that cannot be converted is returned unchanged, so that the controller
 * rejects it with an explanation.
 */
export function specValue(field: string, given: unknown): unknown {
  if (given === null) return null;
  switch (types.get(field)) {
    case 'text':
      return asText(given);
    case 'texts':
      return Array.isArray(given) ? given.map(asText) : given;
    case 'number':
      return asNumber(given);
    case 'boolean':
      return asTruth(given);
    case undefined:
      return given;
  }
}

export function specValues(spec: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(spec).map(([field, value]) => [field, specValue(field, value)]));
}

const truths: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'y', 'on'].map((word) => [word, true] as const),
  ...['false', 'no', 'n', 'off'].map((word) => [word, false] as const),
]);

/** Converts a number or boolean back into the text that was typed. See console/formats/yaml/typed-yaml.ts. */
export function asText(given: unknown): unknown {
  return typeof given === 'number' || typeof given === 'boolean' ? String(given) : given;
}

/** Reads every form of a finite number that YAML 1.2 has, and `1_000` and `0b101` of YAML 1.1. */
export function asNumber(given: unknown): unknown {
  const number = /^(?:[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?|0x[\da-f]+|0o[0-7]+|0b[01]+)$/i;
  const digits = typeof given === 'string' ? given.replaceAll(/(?<=\d)_(?=\d)/g, '') : '';
  return number.test(digits) ? Number(digits) : given;
}

export function asTruth(given: unknown): unknown {
  return typeof given === 'string' ? (truths.get(given.toLowerCase()) ?? given) : given;
}
