/**
 * Contexts: named clusters, each with an address and an identity. A context refers to files with credentials and never contains
 * any itself. All contexts are in one file, which is replaced as a whole.
 */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { replaceFileSync } from '../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../messaging/files/make-directory.js';
import { readTextFile } from '../../messaging/files/text-file.js';
import { firstProblem, plainWords } from '../../messaging/util/schema-problem.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { withFileLock } from '../local/file-lock.js';
import { userFolder } from '../local/user-folders.js';
import { toYaml } from '../model-files/formats/serialize.js';
import { invisibleCause, parseYaml, yamlError } from '../model-files/yaml/typed-yaml.js';
import { YamlProblem } from '../model-files/yaml/yaml-checks.js';
import { type ContextMark, markColors } from '../presentation/context-mark.js';
import { didYouMean } from '../presentation/suggest.js';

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
  };

const connectionValue = z.union([z.string(), z.array(z.string())]).optional();
export const contextSchema = z.strictObject({
  ...Object.fromEntries(contextKeys.map((key) => [key, connectionValue])),
  natsContext: z.string().min(1).optional(),
  label: labelSchema.optional(),
  color: z.enum(markColors).optional(),
});
const fileSchema = z.strictObject({
  current: contextNameSchema.nullable().default(null),
  contexts: z.record(contextNameSchema, contextSchema).default({}),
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
  if (!existsSync(path)) return { current: null, byName: {} };
  const text = readTextFile(path, { what: 'the contexts file', remedy: contextsRemedy });
  let given: unknown;
  try {
    given = parseYaml(text, { texts: true }) ?? {};
  } catch (error) {
    if (error instanceof YamlProblem && !error.isSyntax) throw yamlError(error, text, path);
    throw invisibleCause(text, path) ?? unreadable(path, 'it is not valid YAML', error);
  }
  const parsed = fileSchema.safeParse(given, plainWords);
  if (parsed.success) return { current: parsed.data.current, byName: parsed.data.contexts };
  throw invisibleCause(text, path) ?? unreadable(path, firstProblem(parsed.error, 'the content'));
}

/** Replaces the contexts with the result of `change`, which it returns. Commands that run at the same time lose nothing. */
export function changeContexts<Changed extends Contexts>(
  path: string,
  change: (contexts: Contexts) => Changed,
): Changed {
  makeDirectory(dirname(path));
  return withFileLock(path, () => {
    const changed = change(readContexts(path));
    replaceFileSync(path, toYaml({ current: changed.current, contexts: changed.byName }), { isShared: true });
    return changed;
  });
}

/** Adds or replaces a context. If no context is in use, this one is selected. */
export function withEntry({ current, byName }: Contexts, name: string, context: Context) {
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
