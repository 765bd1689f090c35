/**
 * Defines a command as data: its path, settings, arguments, help text and function. The parser, the help, the shell
 * completion and docs/reference/cli.md are generated from these definitions.
 */

import type { z } from 'zod';
import { plainWords } from '../../../messaging/util/schema-problem.js';
import { defaultFolder, type Folder, FolderError, folderFlags } from '../../auth/folder/folder-flags.js';
import { type ClientSettings, type Session, withSession } from '../../session/session.js';
import { type CommandContext, type ExitCode, usageError } from '../../terminal/context.js';
import type { clientSettings } from '../config/common.js';
import { resolveSettings, type Sources } from '../config/resolve.js';
import type { Completes, Setting, SettingTable, SettingValues } from '../config/setting.js';
import { type ArgumentText, commandLine, type Described } from '../description/described.js';

/** A repeatable argument takes all remaining words, and its schema parses an array. */
export interface Argument<T> extends ArgumentText, Pick<Setting<T>, 'schema'> {}

export type ArgumentTable = Readonly<Record<string, Argument<unknown>>>;
export type ArgumentValues<Table extends ArgumentTable> = {
  readonly [Name in keyof Table]: Table[Name] extends Argument<infer Value> ? Value : never;
};

interface CommandText extends Omit<Described, 'settings' | 'args'> {
  /** Whether the command changes the cluster with these words and flags. If so, the choice of the cluster must be unambiguous. */
  readonly changes?: (words: readonly string[], flags: Sources['flags']) => boolean;
}

export interface CommandDefinition<
  Settings extends SettingTable,
  Arguments extends ArgumentTable,
  Extra extends unknown[] = [],
> extends CommandText {
  readonly settings: Settings;
  readonly args?: Arguments;
  /** Returns the exit code if it is not 0. */
  run(
    context: CommandContext,
    given: SettingValues<Settings> & ArgumentValues<Arguments>,
    ...extra: Extra
  ): Promise<ExitCode> | Promise<void>;
}

export interface Command extends CommandText {
  readonly settings: SettingTable;
  readonly args: ArgumentTable;
  /** Absent for a group, which only holds other commands. */
  readonly execute?: (
    context: CommandContext,
    sources: Sources,
    words: readonly string[],
  ) => Promise<ExitCode> | Promise<void>;
}

export function defineCommand<
  const Settings extends SettingTable,
  const Arguments extends ArgumentTable = Record<never, never>,
>(definition: CommandDefinition<Settings, Arguments>): Command {
  const { run, args, ...text } = definition;
  const table: ArgumentTable = args ?? {};
  return {
    ...text,
    args: table,
    execute: (context, sources, words) => {
      // The schemas that produced these values also define the types, so the casts are safe.
      const values = resolveArguments(text.path, table, words) as ArgumentValues<Arguments>;
      return run(
        { ...context, configFile: sources.file?.path },
        { ...resolveSettings(text.settings, sources), ...values },
      );
    },
  };
}

/** The value of `changes` for commands that always change the cluster, except with --dry-run. */
export const always = (_words: readonly string[], flags: Sources['flags']): boolean => flags['dry-run'] !== true;

export function defineGroup(text: CommandText): Command {
  return { ...text, isGroup: true, settings: {}, args: {} };
}

/** Declares an argument, keeping the type of its value. */
export function argument<T>(definition: Argument<T>): Argument<T> {
  return definition;
}

/** Declares an argument that must be given. */
export function requiredArgument<T>(
  placeholder: string,
  describe: string,
  schema: z.ZodType<T>,
  completes?: Completes,
): Argument<T> {
  return { placeholder, required: true, describe, schema, completes };
}

function resolveArguments(
  path: readonly string[],
  table: ArgumentTable,
  words: readonly string[],
): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  const help = `\`${commandLine(path)} --help\` explains its arguments.`;
  let next = 0;
  for (const [name, each] of Object.entries(table)) {
    const rest = words.slice(next);
    const raw = each.repeatable === true ? rest : rest[0];
    if (each.required === true && rest.length === 0)
      throw usageError(`${each.placeholder} is missing: ${each.describe}`, help);
    next += each.repeatable === true ? rest.length : 1;
    const parsed = each.schema.safeParse(raw, plainWords);
    if (!parsed.success) {
      const issue = parsed.error.issues[0];
      throw usageError(`${each.placeholder}: ${JSON.stringify(raw)} ${issue?.message ?? 'is not valid'}`, help);
    }
    values[name] = parsed.data;
  }
  const surplus = words[next];
  if (surplus !== undefined) throw usageError(`unexpected argument "${surplus}"`, help);
  return values;
}

/** Defines a command that does all its work in one session. */
export function defineSessionCommand<
  const Settings extends SettingTable & typeof clientSettings,
  const Arguments extends ArgumentTable = Record<never, never>,
>(definition: CommandDefinition<Settings, Arguments, [session: Session]>): Command {
  // The settings include those of a client, but TypeScript cannot infer that for their values.
  const run: CommandDefinition<Settings, Arguments>['run'] = (context, given) =>
    withSession(
      context,
      given as ClientSettings,
      async (session) => (await definition.run(context, given, session)) ?? 0,
    );
  return defineCommand({ ...definition, run });
}

/** Defines a command that uses the folder of keys, so that the remedies of its errors name the same folder and servers. */
export const defineFolderCommand: typeof defineCommand = (definition) =>
  defineCommand({
    ...definition,
    async run(context, given) {
      try {
        return (await definition.run(context, given)) ?? 0;
      } catch (error) {
        if (!(error instanceof FolderError)) throw error;
        const { directory = defaultFolder, servers, tlsFirst }: Partial<Folder> = given;
        throw Object.assign(error, { remedy: error.remedyWith(folderFlags({ directory, servers, tlsFirst })) });
      }
    },
  });
