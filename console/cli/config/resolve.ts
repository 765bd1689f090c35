/**
 * Resolves settings in this order of precedence: flag, environment variable, config file, settings of the NATS tools,
 * default. Errors name the source of the value.
 */

import { plainWords } from '../../../messaging/util/schema-problem.js';
import { looksSecret } from '../../../messaging/util/secret-shapes.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ConfigFile } from '../../formats/yaml/config-file.js';
import type { Setting, SettingTable, SettingValues } from './setting.js';

export interface Sources {
  /** Values by flag name; undefined if the flag was not given. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly env: NodeJS.ProcessEnv;
  readonly file: ConfigFile | null;
  /** Values from the settings of the NATS tools, by the name of Quorate's own environment variable. */
  readonly fallback?: ReadonlyMap<string, Given>;
  /** The context of the nats CLI that has supplied the servers. */
  readonly natsContext?: string | undefined;
}

export interface Given {
  readonly raw: unknown;
  /** Name of the source in an error: `--timeout`, `QUORATE_TIMEOUT`, `quorate.yaml:3: timeout`. */
  readonly source: string;
}

/** @throws QuorateError `invalid-config` with every setting that is wrong. */
export function resolveSettings<Table extends SettingTable>(table: Table, sources: Sources): SettingValues<Table> {
  const values: Record<string, unknown> = {};
  const problems: { readonly message: string; readonly remedy: string }[] = [];
  for (const [name, setting] of Object.entries(table)) {
    const given = find(setting, sources);
    if (given === undefined && setting.required === true) {
      problems.push({
        message: `--${setting.flag} is missing: ${lowerFirst(setting.describe)}`,
        remedy: `Give it as ${waysToGive(setting)}.`,
      });
      continue;
    }
    const parsed = setting.schema.safeParse(given?.raw, plainWords);
    if (parsed.success) values[name] = parsed.data;
    else {
      const [issue] = parsed.error.issues;
      const message = insideProblem(setting, sources.file, issue) ?? describeProblem(setting, given, issue);
      problems.push({ message, remedy: remedyOf(setting) });
    }
  }
  const [first, ...rest] = problems;
  if (first !== undefined) {
    const message = [first, ...rest].map((each) => each.message).join('; ');
    throw new QuorateError('invalid-config', message, { remedy: first.remedy, details: { problems: problems.length } });
  }
  // The setting's schema produced each value above, so the cast is safe.
  return values as SettingValues<Table>;
}

function find(setting: Setting<unknown>, { flags, env, file, fallback }: Sources): Given | undefined {
  const flag = setting.flag === undefined ? undefined : withoutLineEnd(flags[setting.flag], setting.keepsNewline);
  if (flag !== undefined) return { raw: flag, source: `--${setting.flag}` };
  const variable = setting.env === undefined ? undefined : withoutLineEnd(env[setting.env]);
  if (variable !== undefined && variable !== '') return { raw: variable, source: setting.env ?? '' };
  const value = setting.key === undefined ? undefined : file?.get(setting.key);
  if (value !== undefined && file !== null)
    return { raw: value, source: `${file.where(setting.key ?? '')}: ${setting.key}` };
  return fallback?.get(setting.env ?? '');
}

/**
 * Removes trailing line breaks, because an environment file saved on Windows leaves an invisible carriage return at the
 * end of each value.
 */
function withoutLineEnd(raw: unknown, keepsNewline = false): unknown {
  return typeof raw === 'string' ? raw.replace(keepsNewline ? /\r+$/ : /[\r\n]+$/, '') : raw;
}

interface Source {
  /** Names the source in messages: `--cluster`, `QUORATE_CLUSTER`, `./quorate.yaml`, `context prod`. */
  readonly label: string;
  /** Set if the value comes from the config file or a context. */
  readonly file?: ConfigFile;
}

/** Returns the source of a setting's value, or undefined if the setting has its default. */
export function sourceOf(setting: Setting<unknown>, { flags, env, file, fallback }: Sources): Source | undefined {
  if (setting.flag !== undefined && flags[setting.flag] !== undefined) return { label: `--${setting.flag}` };
  if (setting.env !== undefined && (env[setting.env] ?? '') !== '') return { label: setting.env };
  if (setting.key !== undefined && file?.get(setting.key) !== undefined) return { label: file.title, file };
  const label = fallback?.get(setting.env ?? '')?.source;
  return label === undefined ? undefined : { label };
}

interface Issue {
  readonly message: string;
  readonly path: readonly PropertyKey[];
}

/** Describes a problem within a map that only the config file can hold, with the inner key and its line. */
function insideProblem(
  { key, flag, env }: Setting<unknown>,
  file: ConfigFile | null,
  issue: Issue | undefined,
): string | undefined {
  if (key === undefined || flag !== undefined || env !== undefined || file === null || issue === undefined)
    return undefined;
  const inside = issue.path.map(String);
  return `${file.where(key, inside)}: ${[key, ...inside].join('.')} ${issue.message}`;
}

function describeProblem(setting: Setting<unknown>, given: Given | undefined, issue: Issue | undefined): string {
  const raw = given?.raw;
  const item = Array.isArray(raw) && typeof issue?.path[0] === 'number' ? raw[issue.path[0]] : raw;
  const texts = typeof item === 'string' ? [item] : (JSON.stringify(item)?.split('"') ?? []);
  // A list is split at commas, also at one within a password.
  const isCutAddress = Array.isArray(raw) && raw.join().includes('@') && !String(item).includes('@');
  const isSecret =
    setting.secret === true || isCutAddress || texts.some((each) => !each.includes('://') && looksSecret(each));
  const shown = isSecret ? undefined : withoutCredentials(JSON.stringify(item));
  return `${given?.source ?? 'a default'}: ${shown ?? 'the value'} ${issue?.message ?? 'is not valid'}`;
}

/** A password may contain any character, so everything before the last `@` is hidden, except a scheme. */
function withoutCredentials(shown: string | undefined): string | undefined {
  return shown?.replace(/^(\W*(?:\w+:\/\/)?).*@/s, '$1***@');
}

function remedyOf(setting: Setting<unknown>): string {
  const name = setting.flag === undefined ? (setting.env ?? setting.key ?? '') : `--${setting.flag}`;
  return `${name}${setting.placeholder === undefined ? '' : ` ${setting.placeholder}`}: ${lowerFirst(setting.describe)}.`;
}

function waysToGive(setting: Setting<unknown>): string {
  const ways = [`--${setting.flag} ${setting.placeholder ?? ''}`.trim()];
  if (setting.env !== undefined) ways.push(`the environment variable ${setting.env}`);
  if (setting.key !== undefined) ways.push(`\`${setting.key}\` in the config file`);
  const last = ways.pop() ?? '';
  return ways.length === 0 ? last : `${ways.join(', ')} or ${last}`;
}

function lowerFirst(sentence: string): string {
  return /^[A-Z][a-z]/.test(sentence) ? sentence.charAt(0).toLowerCase() + sentence.slice(1) : sentence;
}
