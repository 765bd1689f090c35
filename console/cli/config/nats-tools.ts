/**
 * The last fallback for connection settings: the environment variables and the contexts of the `nats` CLI. They never apply to
 * servers that a config file or a context of Quorate names, so credentials go only to the servers that they were meant for.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { unescape as percentDecoded } from 'node:querystring';
import * as z from 'zod';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { userInfoPattern, withoutUserInfo } from '../../../messaging/nats/credentials/security.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { listed } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { userFolder } from '../../local/user-folders.js';
import type { Selection } from '../../presentation/aimed-commands.js';
import { connectionSettings as own } from './common.js';
import { type Given, type Sources, sourceOf } from './resolve.js';
import { optionText, type Setting } from './setting.js';

interface Equivalent {
  readonly setting: Setting<unknown>;
  readonly variable?: string;
  /** Field of a context of the `nats` CLI. */
  readonly field: string;
}

const address: Equivalent = { setting: own.nats, variable: 'NATS_URL', field: 'url' };
const credentials: readonly Equivalent[] = [
  { setting: own.credsFile, variable: 'NATS_CREDS', field: 'creds' },
  { setting: own.nkeySeedFile, variable: 'NATS_NKEY', field: 'nkey' },
  { setting: own.user, variable: 'NATS_USER', field: 'user' },
  { setting: own.password, variable: 'NATS_PASSWORD', field: 'password' },
  { setting: own.token, variable: 'NATS_TOKEN', field: 'token' },
];
const tls: readonly Equivalent[] = [
  { setting: own.tlsCa, variable: 'NATS_CA', field: 'ca' },
  { setting: own.tlsCert, variable: 'NATS_CERT', field: 'cert' },
  { setting: own.tlsKey, variable: 'NATS_KEY', field: 'key' },
  { setting: own.tlsFirst, field: 'tls_first' },
];
const ownCredentials = [own.credsFile, own.nkeySeedFile, own.user, own.token, own.tokenFile];

/**
 * Adds the settings of the NATS tools to `sources` as a fallback. `readsContext` is false for controllers and routers,
 * because selecting a `nats` context in a shell must not redirect a service to other servers.
 * @throws QuorateError `invalid-config` if the selected context of the `nats` CLI is needed and cannot be read.
 */
export function withNatsTools(sources: Sources, readsContext: boolean): Sources {
  const { flags, env, file } = sources;
  if (file?.get(own.nats.key ?? '') !== undefined) return sources;
  const hasAddress = sourceOf(own.nats, sources) !== undefined;
  const toolsAddress = fromVariables([address], env);
  // If NATS_URL is set, the other NATS variables are meant for its servers, so they must not be used with another
  // address.
  if (hasAddress && toolsAddress.length > 0) return sources;
  const context = readsContext && !hasAddress && toolsAddress.length === 0 ? selectedContext(sources) : null;
  const hasCredentials = ownCredentials.some((setting) => sourceOf(setting, sources) !== undefined);
  const named = fromVariables(credentials, env);
  const addressed = [...fromContext([address], context), ...toolsAddress];
  const given = [named, fromContext(credentials, context), addressed.flatMap(credentialsInAddress)];
  const fallback = new Map([
    ...addressed.map(withoutCredentials),
    ...fromContext(tls, context),
    ...fromVariables(tls, env),
    ...(hasCredentials ? [] : (given.find(({ length }) => length > 0) ?? [])),
  ]);
  return { flags, env, file, fallback, natsContext: context?.name };
}

/** Like `withNatsTools`, but only for a context of Quorate that has recorded a context of the `nats` CLI. */
export function withRecordedContext(sources: Sources): Sources {
  return sources.file?.natsContext === undefined ? sources : withNatsTools(sources, true);
}

/** Names the variables of the NATS tools that supply a setting of the connection, if there are any. */
export function variablesAdviceOf(sources: Sources): string | undefined {
  const variables = [address, ...credentials, ...tls].flatMap(({ setting, variable }) =>
    variable !== undefined && sourceOf(setting, sources)?.label === variable ? [variable] : [],
  );
  if (variables.length === 0) return undefined;
  return `The connection uses ${listed(variables)} from the environment. Unset a variable that is meant for other servers.`;
}

/**
 * Repeats a choice of servers by NATS_URL or NATS_CONTEXT, which may have been set for one command only. Options
 * cannot carry a password or a token, so with one of those the variable itself is repeated.
 */
export function natsToolsSelection(sources: Sources): Selection {
  const { env, fallback, natsContext } = sources;
  const isByVariable = natsContext === undefined ? fallback?.has(own.nats.env ?? '') : Boolean(env['NATS_CONTEXT']);
  if (isByVariable !== true) return { options: [] };
  const supplied = [address, ...credentials, ...tls].flatMap(({ setting }) => {
    const isOverridden = sourceOf(setting, { ...sources, fallback: undefined }) !== undefined;
    const raw = fallback?.get(setting.env ?? '')?.raw;
    return raw === undefined || raw === false || isOverridden ? [] : [{ setting, raw }];
  });
  if (supplied[0]?.setting === own.nats && supplied.every(({ setting }) => setting.secret !== true))
    return { options: supplied.map(({ setting, raw }) => optionText(setting.flag ?? '', raw)) };
  if (natsContext !== undefined) return { options: [], variable: `NATS_CONTEXT=${shellWord(natsContext)}` };
  const url = (env['NATS_URL'] ?? '')
    .trim()
    .replace(userInfoPattern, (info) => (info.includes(':') ? 'USER:PASSWORD@' : 'TOKEN@'));
  return { options: [], variable: `NATS_URL=${shellWord(url)}` };
}

type Entry = readonly [string, Given];

/**
 * Extracts the credentials from an address in the forms that the NATS tools accept: `nats://USER:PASSWORD@host` and
 * `nats://TOKEN@host`.
 */
function credentialsInAddress([, { raw, source }]: Entry): readonly Entry[] {
  const info = String(raw).match(userInfoPattern)?.[0].slice(0, -1) ?? '';
  const [first, ...rest] = info.split(':').map((part) => percentDecoded(part));
  return rest.length === 0
    ? entryOf({ setting: own.token }, first, source)
    : [...entryOf({ setting: own.user }, first, source), ...entryOf({ setting: own.password }, rest.join(':'), source)];
}

function withoutCredentials([name, { raw, source }]: Entry): Entry {
  return [name, { raw: withoutUserInfo(raw), source }];
}

function entryOf({ setting }: Pick<Equivalent, 'setting'>, raw: unknown, source: string): readonly Entry[] {
  return raw === undefined || raw === null || raw === '' ? [] : [[setting.env ?? '', { raw, source }]];
}

function fromVariables(equivalents: readonly Equivalent[], env: NodeJS.ProcessEnv): readonly Entry[] {
  return equivalents.flatMap((each) => entryOf(each, env[each.variable ?? '']?.trim(), each.variable ?? ''));
}

function fromContext(equivalents: readonly Equivalent[], context: NatsContext | null): readonly Entry[] {
  if (context === null) return [];
  return equivalents.flatMap((each) => entryOf(each, context.fields[each.field], `nats context ${context.name}`));
}

interface NatsContext {
  readonly name: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

const selectAnother = 'Select another one with `nats context select`, or name the servers with --nats.';

const fileFields = ['creds', 'nkey', 'ca', 'cert', 'key'];

/**
 * Expands environment variables in a path, as in `$HOME/admin.creds`. An unknown variable is left as it is, so that the
 * error message shows it.
 */
function expanded(path: unknown, env: NodeJS.ProcessEnv): unknown {
  if (typeof path !== 'string') return path;
  return path.replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (whole, braced, bare) => env[braced ?? bare] ?? whole);
}

/** The context that NATS_CONTEXT names, or else the one that Quorate's context has recorded, or else the selected one. */
function selectedContext({ env, file }: Sources): NatsContext | null {
  const recorded = env['NATS_CONTEXT'] ? undefined : file?.natsContext;
  const remedy =
    recorded === undefined
      ? selectAnother
      : `The context ${file?.context} takes its servers from there. Restore that file, or add the context again with --replace.`;
  const folder = join(dirname(userFolder('config', env)), 'nats');
  const selection = join(folder, 'context.txt');
  const name =
    env['NATS_CONTEXT'] || recorded || (existsSync(selection) ? readTextFile(selection, { remedy }).trim() : '');
  if (name === '') return null;
  const path = join(folder, 'context', `${name}.json`);
  const text = readTextFile(path, { what: 'the context of the nats CLI', remedy });
  try {
    const fields = z.record(z.string(), z.unknown()).parse(JSON.parse(text));
    for (const field of fileFields) fields[field] = expanded(fields[field], env);
    return { name, fields };
  } catch {
    // Do not include the parser's message, because it would quote the file, which may contain a password.
    throw new QuorateError('invalid-config', `the context of the nats CLI ${path} is not a JSON object`, { remedy });
  }
}
