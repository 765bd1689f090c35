/**
 * A setting can be given as a flag, an environment variable or a key of the config file. Commands declare their
 * settings in tables, from which the flags, help, completion, docs/reference/cli.md and validation are generated.
 */

import { join } from 'node:path';
import * as z from 'zod';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { exactDuration } from '../../../messaging/util/words.js';
import { homeFolder } from '../../local/user-folders.js';
import { parseDuration } from '../../presentation/duration.js';
import { booleanOf } from '../description/booleans.js';
import type { SettingText } from '../description/described.js';

export interface Setting<T> extends SettingText {
  /** Parses a string (flag, environment), a value from YAML, or undefined if the setting is not given. */
  readonly schema: z.ZodType<T>;
}

export type { Asked, Completes, SettingGroup } from '../description/described.js';

export type SettingTable = Readonly<Record<string, Setting<unknown>>>;
export type SettingValues<Table extends SettingTable> = {
  readonly [Name in keyof Table]: Table[Name] extends Setting<infer Value> ? Value : never;
};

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

/** The names of a setting with a flag, a key in the config file, and a variable: `QUORATE_LOG_LEVEL` for `log-level`. */
export function settingNames(flag: string, key: string, ...scope: readonly string[]) {
  return { flag, env: `QUORATE_${[...scope, flag].join('-').toUpperCase().replaceAll('-', '_')}`, key };
}

type Range = Readonly<Record<'min' | 'max' | 'byDefault', number>>;

/** The fields of a setting whose value is a whole number with a default. */
export function countValue({ min, max, byDefault }: Range) {
  return { placeholder: 'N', defaultText: String(byDefault), schema: integer(min, max).default(byDefault) };
}

/** The fields of a setting whose value is a duration with a default. The range is in milliseconds. */
export function timeValue({ min, max, byDefault }: Range) {
  const schema = durationMs(min, max).default(byDefault);
  return { placeholder: 'TIME', defaultText: exactDuration(byDefault), schema };
}

/** A time in the past, in milliseconds since 1970: `2h` means two hours ago, `2026-12-20T09:30` is local time. */
export function pastTime(): z.ZodType<number> {
  return z.unknown().transform((raw, context) => {
    const text = String(raw).trim();
    const agoMs = parseDuration(text);
    if (agoMs !== null) return Date.now() - agoMs;
    // Append a time to a bare date, because JavaScript parses a date without a time as UTC, and a date with a time as
    // local time.
    const at = /^\d{4}-\d\d-\d\d/.test(text)
      ? Date.parse(text.length === 10 ? `${text}T00:00` : text.replace(' ', 'T'))
      : Number.NaN;
    if (!Number.isNaN(at)) return at;
    context.addIssue({ code: 'custom', message: 'must be a time, such as 2h (two hours ago) or 2026-12-20T09:30' });
    return z.NEVER;
  });
}

/** A switch; off by default. */
export const onOff: z.ZodType<boolean> = z
  .preprocess(
    (raw) => (typeof raw === 'string' || typeof raw === 'number' ? (booleanOf(String(raw)) ?? raw) : raw),
    z.boolean({ error: 'must be true or false' }),
  )
  .default(false);

/** Parses `HOST:PORT`, `[IPV6]:PORT` or `off`. A missing value selects the default address. */
export const httpAddress = z.unknown().transform((raw, context): HttpAddress => {
  if (raw === undefined) return { type: 'default' };
  if (raw === false || raw === 'off') return { type: 'off' };
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9.-]+)):(\d{1,5})$/.exec(String(raw).trim());
  const port = Number(match?.[3]);
  if (match !== null && port <= 65_535) return { type: 'address', host: match[1] ?? match[2] ?? '', port };
  context.addIssue({ code: 'custom', message: 'must be HOST:PORT, such as 127.0.0.1:4280, or off' });
  return z.NEVER;
});

type HttpAddress =
  | { readonly type: 'off' }
  | { readonly type: 'default' }
  | { readonly type: 'address'; readonly host: string; readonly port: number };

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

/** A list whose items are never split, because they may contain commas. */
export function repeated<T>(item: z.ZodType<T>): z.ZodType<T[]> {
  return z.preprocess((raw) => (raw === undefined ? [] : Array.isArray(raw) ? raw : [raw]), z.array(item)).default([]);
}

export function choice<const Choices extends readonly [string, ...string[]]>(
  choices: Choices,
): z.ZodType<Choices[number]> {
  return z.enum(choices, { error: `must be one of ${choices.join(', ')}` });
}

/** The fields of an optional setting or argument whose value is one of some words, which the shell completes. */
export function choiceValue<const Choices extends readonly [string, ...string[]]>(choices: Choices) {
  return { choices, schema: choice(choices).optional() };
}

/** The fields of an optional setting whose value is a list. Its flag may be repeated. */
export const listValue = <T>(item: z.ZodType<T>) => ({ repeatable: true, schema: list(item).optional() });

/** A setting as it is written on a command line. */
export function optionText(flag: string, value: unknown): string {
  if (typeof value === 'boolean') return value ? `--${flag}` : `--${flag}=false`;
  return shellOption(flag, String(value));
}
