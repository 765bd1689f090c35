/**
 * Contexts: named clusters, each with an address and an identity. A context refers to files with credentials and never contains
 * any itself. All contexts are in one file, which is replaced as a whole.
 */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { replaceFileSync } from '../../messaging/files/atomic-file.js';
import { fileDestinationOf, replaceAt } from '../../messaging/files/destination.js';
import { readTextFile } from '../../messaging/files/text-file.js';
import { firstProblem, plainWords } from '../../messaging/util/schema-problem.js';
import { withoutKeys } from '../../messaging/util/secret-shapes.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { didYouMean } from '../formats/suggest.js';
import { toYaml } from '../formats/yaml/serialize.js';
import { invisibleCause, parseYaml, yamlError } from '../formats/yaml/typed-yaml.js';
import { YamlProblem } from '../formats/yaml/yaml-checks.js';
import { withFileLock } from '../local/file-lock.js';
import { heirOf, makeUserFolder, userFolder } from '../local/user-folders.js';
import { type ContextMark, markColors } from '../presentation/context-mark.js';

export const contextNameSchema = z
  .string()
  .regex(/^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/, 'must be 1 to 64 of the characters A-Z a-z 0-9 _ . -');

/** Keys of the config file that a context may contain; secrets are excluded. */
export const contextKeys = [
  'nats',
  'cluster',
  'user',
  'passwordFile',
  'tokenFile',
  'nkeySeedFile',
  'credsFile',
  'tls.caFile',
  'tls.certFile',
  'tls.keyFile',
  'tls.first',
  'as',
  'timeout',
] as const;
export type ContextKey = (typeof contextKeys)[number];

export const labelSchema = z.string().regex(/^[^\p{C}]{1,24}$/u, 'must be 1 to 24 printable characters');

/** The settings of a context, with the same keys and values as in a config file. */
export type Context = Readonly<Partial<Record<ContextKey, string | readonly string[]>>> &
  ContextMark & {
    /** In place of `nats`: the context of the nats CLI that has the address and the credentials. */
    readonly natsContext?: string | undefined;
    /** Why the context cannot be used: the file has a key or a value for it that this version does not know. */
    readonly problem?: string;
  };

const connectionValue = z.union([z.string(), z.array(z.string())]).optional();
export const contextSchema = z.strictObject({
  ...Object.fromEntries(contextKeys.map((key) => [key, connectionValue])),
  natsContext: z.string().min(1).optional(),
  label: labelSchema.optional(),
  color: z.enum(markColors).optional(),
});
const fileSchema = z.looseObject({
  current: contextNameSchema.nullable().default(null),
  contexts: z.record(contextNameSchema, z.looseObject({})).default({}),
});

export interface Contexts {
  /** Name of the context in use, or null if there is none. */
  readonly current: string | null;
  readonly byName: Readonly<Record<string, Context>>;
}

export function contextsPath(env: NodeJS.ProcessEnv): string {
  return join(userFolder('config', env), 'contexts.yaml');
}

/** @throws QuorateError `invalid-config` if the file exists but cannot be read. */
export function readContexts(path: string): Contexts {
  const { current, contexts } = readFile(path);
  return {
    current,
    byName: Object.fromEntries(Object.entries(contexts).map(([name, each]) => [name, contextOf(each)])),
  };
}

const isKnown = ([key, value]: [string, unknown]): boolean => contextSchema.safeParse({ [key]: value }).success;

function contextOf(stored: Record<string, unknown>): Context {
  const { data, error } = contextSchema.safeParse(stored, plainWords);
  return error === undefined
    ? data
    : {
        ...Object.fromEntries(Object.entries(stored).filter(isKnown)),
        problem: firstProblem(error, 'it').replace(/^it: /, 'it '),
      };
}

/** @throws QuorateError `invalid-config`, because an unknown key may say where or how to connect */
export function requireUsable(name: string, { problem }: Context, path: string): void {
  if (problem === undefined) return;
  throw new QuorateError('invalid-config', `the context ${name} in ${path} cannot be read: ${problem}`, {
    remedy:
      'Use the newer version of quorate that wrote it, or correct the file. `quorate context use NAME` selects another context.',
  });
}

/** @param texts whether numbers and booleans are read as text */
function readFile(path: string, texts = true): z.infer<typeof fileSchema> {
  if (!existsSync(path)) return { current: null, contexts: {} };
  const text = readTextFile(path, { what: 'the contexts file', remedy: contextsRemedy });
  let given: unknown;
  try {
    given = parseYaml(text, { texts }) ?? {};
  } catch (error) {
    if (error instanceof YamlProblem && !error.isSyntax) throw yamlError(error, text, path);
    throw invisibleCause(text, path) ?? unreadable(path, 'it is not valid YAML', error);
  }
  const parsed = fileSchema.safeParse(given, plainWords);
  if (!parsed.success) throw invisibleCause(text, path) ?? unreadable(path, firstProblem(parsed.error, 'the content'));
  // A no-break space in the indentation turns a known key into an unknown one.
  const keys = [parsed.data, ...Object.values(parsed.data.contexts)].flatMap(Object.keys);
  const invisible = keys.some((key) => key.includes('\u00a0')) ? invisibleCause(text, path) : null;
  if (invisible !== null) throw invisible;
  return parsed.data;
}

/** Replaces the contexts with the result of `change`, which it returns. Commands that run at the same time lose nothing. */
export function changeContexts<Changed extends Contexts>(
  path: string,
  change: (contexts: Contexts) => Changed,
): Changed {
  makeUserFolder(dirname(path));
  return withFileLock(path, () => {
    const changed = change(readContexts(path));
    const text = toYaml(withUnknownKeys(changed, path));
    replaceAt(fileDestinationOf(path), (file) =>
      replaceFileSync(file, text, { isShared: true, owner: heirOf(dirname(file)) }),
    );
    return changed;
  });
}

/** The content of the file, with what newer versions have written into it. */
function withUnknownKeys({ current, byName }: Contexts, path: string): object {
  // `readContexts` reads every value as text. The values of unknown keys must keep their types.
  const stored = tryOr(() => readFile(path, false), null) ?? readFile(path);
  const contexts = Object.entries(byName).map(([name, { problem, ...known }]) => {
    const unknown = Object.entries(problem === undefined ? {} : (stored.contexts[name] ?? {})).filter(
      (entry) => !isKnown(entry) && !(entry[0] in known),
    );
    return [name, { ...known, ...Object.fromEntries(unknown) }];
  });
  return { ...stored, current, contexts: Object.fromEntries(contexts) };
}

/** Adds or replaces a context. If no context is in use, this one is selected. */
/** @throws QuorateError `invalid-config` */
export function withEntry({ current, byName }: Contexts, name: string, context: Context) {
  for (const [key, value] of Object.entries(context))
    if (key.endsWith('File') && typeof value === 'string' && withoutKeys(value, '') !== value)
      throw new QuorateError(
        'invalid-config',
        `${key} holds a key instead of a path`,
        'Save the key in a file, and give the path of that file.',
      );
  return { current: current ?? name, byName: { ...byName, [name]: context } };
}

/** Adds or replaces a context in the file, and returns the name of the context in use. */
export function storeContext(path: string, name: string, context: Context): string {
  return changeContexts(path, (contexts) => withEntry(contexts, name, context)).current;
}

/** Whether the context trusts the certificate authority of this key folder. */
export function isOfStore(context: Context, store: { readonly authorityFile: string }): boolean {
  return context['tls.caFile'] === store.authorityFile;
}

/**
 * Returns the named context, or else the context in use, or null if there is neither.
 * @throws QuorateError `invalid-config` if there is no context of that name.
 */
export function chooseContext(
  named: string | undefined,
  path: string,
): { readonly name: string; readonly context: Context } | null {
  const contexts = readContexts(path);
  const name = named ?? contexts.current;
  if (name === null) return null;
  const context = contexts.byName[name];
  if (context !== undefined && Object.hasOwn(contexts.byName, name)) return { name, context };
  const names = Object.keys(contexts.byName);
  throw new QuorateError('invalid-config', `there is no context "${name}" in ${path}`, {
    remedy: didYouMean(name, names) ?? '`quorate context list` lists the contexts, `quorate context add` adds one.',
  });
}

const contextsRemedy = 'Correct it, or move it away and add the contexts again.';

function unreadable(path: string, reason: string, cause?: unknown): QuorateError {
  return new QuorateError('invalid-config', `the contexts file ${path} cannot be read: ${reason}`, {
    remedy: contextsRemedy,
    cause,
  });
}
