/** Schemas for the values that people type in flags, variables and config files. */

import { join } from 'node:path';
import * as z from 'zod';
import { exactDuration } from '../../messaging/util/words.js';
import { homeFolder } from '../local/user-folders.js';
import { parseDuration } from './duration.js';

/**
 * Wraps a string schema so that numbers and booleans from a config file are converted to strings, and `user: 1234`
 * works.
 */
export function text<T extends z.ZodType<string>>(schema: T): z.ZodType<z.output<T>> {
  return z.preprocess((raw) => (typeof raw === 'number' || typeof raw === 'boolean' ? String(raw) : raw), schema);
}

export const anyText = text(z.string({ error: 'must be text' }).min(1, 'must not be empty'));

/** A path. `~/` becomes the home directory, because no shell expands it in a config file. */
export const path: z.ZodType<string> = anyText.transform((given) =>
  given.startsWith('~/') ? join(homeFolder(), given.slice(2)) : given,
);

export function integer(min: number, max: number): z.ZodType<number> {
  const error = `must be a whole number from ${min} to ${max}`;
  const fromText = (raw: unknown): unknown =>
    typeof raw === 'string' &&
    /^(?:[+-]?\d+(?:\.0*)?(?:e\+?\d+)?|0x[\da-f]+|0o[0-7]+)$/i.test(raw.trim()) &&
    !/^\d+\.000$/.test(raw.trim())
      ? Number(raw)
      : raw;
  return z.preprocess(fromText, z.int({ error }).min(min, error).max(max, error));
}

/**
 * Parses a duration such as `500ms`, `5s`, `2m` or `1h` into milliseconds. A number without a unit is rejected, because
 * it is ambiguous.
 */
export function durationMs(minMs: number, maxMs: number): z.ZodType<number> {
  return z.unknown().transform((raw, context) => {
    const ms = parseDuration(String(raw));
    if (ms !== null && ms >= minMs && ms <= maxMs) return ms;
    const message =
      ms === null
        ? 'must be a time with its unit, such as 500ms, 5s or 2m'
        : `must be from ${exactDuration(minMs)} to ${exactDuration(maxMs)}`;
    context.addIssue({ code: 'custom', message });
    return z.NEVER;
  });
}

/** A list: a YAML list, or text with commas. A repeated flag adds items. */
export function list<T>(item: z.ZodType<T>): z.ZodType<T[]> {
  const split = (raw: unknown): unknown => {
    const given = Array.isArray(raw) ? raw : [raw];
    return given.flatMap((each: unknown) =>
      typeof each === 'string'
        ? each
            .split(',')
            .map((one) => one.trim())
            .filter((one) => one !== '')
        : [each],
    );
  };
  return z.preprocess(split, z.array(item).min(1, 'must name at least one'));
}

export function choice<const Choices extends readonly [string, ...string[]]>(
  choices: Choices,
): z.ZodType<Choices[number]> {
  return z.enum(choices, { error: `must be one of ${choices.join(', ')}` });
}
