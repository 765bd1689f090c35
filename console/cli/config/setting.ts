/**
 * A setting can be given as a flag, an environment variable or a key of the config file. Commands declare their
 * settings in tables, from which the flags, help, completion, docs/reference/cli.md and validation are generated.
 */

import * as z from 'zod';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { exactDuration } from '../../../messaging/util/words.js';
import { parseDuration } from '../../formats/duration.js';
import { choice, durationMs, integer, list } from '../../formats/value-schemas.js';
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

/** Also accepts `off`, which some YAML tools turn into `false`. */
export function orOff<Value>(schema: z.ZodType<Value>): z.ZodType<Value | 'off'> {
  return z.unknown().transform((raw, context) => {
    if (raw === false || raw === 'off') return 'off';
    const { data, error } = schema.safeParse(raw);
    for (const { message } of error?.issues ?? []) context.addIssue({ code: 'custom', message: `${message}, or off` });
    return data ?? z.NEVER;
  });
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

/** A list whose items are never split, because they may contain commas. */
export function repeated<T>(item: z.ZodType<T>): z.ZodType<T[]> {
  return z.preprocess((raw) => (raw === undefined ? [] : Array.isArray(raw) ? raw : [raw]), z.array(item)).default([]);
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
