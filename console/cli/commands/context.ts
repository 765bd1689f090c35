/** `quorate context`: manages named clusters. */

import { resolve } from 'node:path';
import * as z from 'zod';
import { descriptorOf, mayBeSecret, whyNoFile } from '../../../messaging/files/source.js';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { text as textOf } from '../../formats/value-schemas.js';
import { type ContextMark, markColors } from '../../presentation/context-mark.js';
import { clean } from '../../presentation/text.js';
import {
  type Context,
  changeContexts,
  contextNameSchema,
  contextsPath,
  labelSchema,
  readContexts,
  withEntry,
} from '../../session/contexts.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import { type Column, tableLines } from '../../terminal/table.js';
import { printList } from '../../terminal/watch.js';
import { clientSettings, setting, switchSetting, watchSetting, yesSetting } from '../config/common.js';
import { configFilePath } from '../config/file.js';
import { withNatsTools } from '../config/nats-tools.js';
import { choiceValue, type Setting, type SettingTable, type SettingValues } from '../config/setting.js';
import { argument, defineCommand, defineGroup, requiredArgument } from '../framework/command.js';

const nameArgument = requiredArgument('NAME', 'Name of the context', contextNameSchema);

const knownName = argument({ ...nameArgument, completes: 'context' });

const group = defineGroup({
  path: ['context'],
  summary: 'Store the connection options of several clusters by name',
  description:
    'A context holds what you would otherwise give as --nats, --cluster, --creds-file and so on. It names the file that holds the credentials; the credentials themselves are never stored or shown. The context in use applies unless a config file names the cluster; --context or QUORATE_CONTEXT selects another. If a config file and the context in use name different clusters, a command that changes something asks which one you mean; without a terminal it is refused until you give --context or --cluster.',
  examples: {
    'List the contexts': 'quorate context list',
    'One command on another cluster': 'quorate status --context staging',
  },
});

/** A copy of a setting that is read only from its flag and has no default. */
function asFlag<T>(from: Setting<T>): Setting<T | undefined> {
  const { env: _env, key: _key, defaultText: _default, required: _required, ...rest } = from;
  // `.optional()` is not used here, because it would apply the default when the flag is absent.
  return { ...rest, schema: z.union([z.undefined(), from.schema]) };
}

const given = {
  nats: asFlag(clientSettings.nats),
  cluster: asFlag(clientSettings.cluster),
  user: asFlag(clientSettings.user),
  passwordFile: asFlag(clientSettings.passwordFile),
  tokenFile: asFlag(clientSettings.tokenFile),
  nkeySeedFile: asFlag(clientSettings.nkeySeedFile),
  credsFile: asFlag(clientSettings.credsFile),
  tlsCa: asFlag(clientSettings.tlsCa),
  tlsCert: asFlag(clientSettings.tlsCert),
  tlsKey: asFlag(clientSettings.tlsKey),
  tlsFirst: asFlag(clientSettings.tlsFirst),
  as: asFlag(clientSettings.as),
} as const;

const markSettings = {
  label: setting({
    flag: 'label',
    placeholder: 'TEXT',
    describe: 'Label that the console shows in place of the cluster name, such as PRODUCTION',
    schema: textOf(labelSchema).optional(),
  }),
  color: setting({
    flag: 'color',
    placeholder: 'COLOR',
    describe: 'Colour of that label in the console: red, yellow, green or blue',
    ...choiceValue(markColors),
  }),
} as const satisfies SettingTable;

const addCommand = defineCommand({
  path: ['context', 'add'],
  summary: 'Add a context from the given connection options',
  description:
    'The first context that you add becomes the context in use. Without --nats, it records the name of the context that is selected in the nats CLI, and always reads the address and the credentials from that one.',
  args: { name: nameArgument },
  settings: {
    ...given,
    ...markSettings,
    replace: switchSetting({
      flag: 'replace',
      describe: 'Replace an existing context of this name',
    }),
    yes: yesSetting,
  },
  examples: {
    'With credentials made by nsc':
      'quorate context add prod --nats tls://nats.example.com:4222 --cluster prod --creds-file ~/.nsc/alice.creds',
    'With a user whose password is in a file':
      'quorate context add staging --nats tls://10.0.0.9:4222 --cluster staging --user alice --password-file ~/.secrets/staging',
  },
  async run({ out, env, args = [] }, values) {
    if (values.nats === undefined && values.cluster === undefined)
      throw usageError(
        'a context needs at least --nats or --cluster',
        'Give the address of the NATS server and the name of the cluster.',
      );
    if (args.some((word) => /^(?:-c|--config)(?:=|$)/.test(word)))
      out.warn('a context takes nothing from --config; give the servers with --nats, and the credentials as options');
    const path = contextsPath(env);
    const context = {
      ...contextFrom(values),
      ...(values.nats === undefined && recordedServers(env)),
      ...markFrom(values),
    };
    const { current } = changeContexts(path, (contexts) => {
      if (Object.hasOwn(contexts.byName, values.name) && !values.replace)
        throw usageError(`there is a context ${values.name} already`, 'Give --replace to replace it.');
      return withEntry(contexts, values.name, context);
    });
    out.result(
      { name: values.name, current: current === values.name, context },
      () => `Context ${values.name} is saved in ${path}${current === values.name ? ', and is now in use' : ''}.`,
    );
    for (const [key, file] of Object.entries(context))
      if (key.endsWith('File') && (whyNoFile(String(file)) !== null || descriptorOf(String(file)) !== undefined))
        out.warn(`${key} is not the path of a lasting file, so the context will not work until there is one`);
    if (context.natsContext !== undefined)
      out.note(`It uses the nats context ${context.natsContext}, whichever is selected later.`);
    else if (values.nats === undefined)
      out.warn(
        'the context names no server, so it follows QUORATE_NATS, NATS_URL and the nats CLI; --nats fixes the servers',
      );
    if (current === values.name) warnOfConfigFile({ out, env }, current);
  },
});

/** Builds a context from the given flags. Paths are made absolute, because a context can be used from any folder. */
function contextFrom(values: SettingValues<typeof given>): Context {
  const entries = Object.entries(given).flatMap(([name, { completes }]) => {
    const value = values[name as keyof typeof given];
    if (value === undefined || value === false) return [];
    const stored = Array.isArray(value) ? value : completes === 'file' ? resolve(String(value)) : String(value);
    return [[clientSettings[name as keyof typeof given].key, stored]];
  });
  return Object.fromEntries(entries);
}

/** Names the context of the nats CLI, if that supplies the servers now. */
function recordedServers(env: NodeJS.ProcessEnv): Pick<Context, 'natsContext'> {
  const natsContext = tryOr(() => withNatsTools({ flags: {}, env, file: null }, true).natsContext, undefined);
  return natsContext === undefined ? {} : { natsContext };
}

function markFrom({ label, color }: ContextMark): ContextMark {
  return Object.fromEntries(Object.entries({ label, color }).filter(([, value]) => value !== undefined));
}

const markCommand = defineCommand({
  path: ['context', 'mark'],
  summary: 'Set how the console shows a context: its label and colour',
  description: 'Without --label and --color, the context is shown like any other again.',
  args: { name: knownName },
  settings: { ...markSettings, yes: yesSetting },
  examples: { 'Make production stand out': 'quorate context mark prod --label PRODUCTION --color red' },
  async run(context, { name, ...mark }) {
    const { out, env } = context;
    const { current, byName } = known(context, name);
    const { label: _label, color: _color, ...connection } = byName[name] ?? {};
    const marked = { ...connection, ...markFrom(mark) };
    changeContexts(contextsPath(env), (contexts) => ({ ...contexts, byName: { ...contexts.byName, [name]: marked } }));
    out.result(
      { name, current: current === name, context: marked },
      () => `The console shows context ${name} as ${mark.label ?? text(marked.cluster)}.`,
    );
  },
});

const useCommand = defineCommand({
  path: ['context', 'use'],
  summary: 'Use a context from now on',
  args: { name: knownName },
  settings: { yes: yesSetting },
  examples: { 'Use the staging cluster from now on': 'quorate context use staging' },
  async run(context, { name }) {
    const { byName } = changeContexts(contextsPath(context.env), () => ({ ...known(context, name), current: name }));
    const problem = byName[name]?.problem;
    if (problem !== undefined) context.out.warn(`this version cannot use the context ${name}: ${clean(problem)}`);
    context.out.result({ current: name }, () => `Context ${name} is in use.`);
    warnOfConfigFile(context, name);
  },
});

/**
 * Warns if there is a config file, such as one in the current folder, that may override the context that was just
 * chosen.
 */
function warnOfConfigFile({ out, env }: Pick<CommandContext, 'out' | 'env'>, name: string): void {
  const file = configFilePath(env['QUORATE_CONFIG'] || undefined, env);
  if (file !== undefined)
    out.warn(
      `the config file ${file} takes precedence over the context in use; give ${shellOption('context', name)} to use the context`,
    );
}

const removeCommand = defineCommand({
  path: ['context', 'remove'],
  summary: 'Remove a context, but not the files that it refers to',
  args: { name: knownName },
  settings: { yes: yesSetting },
  examples: { 'A cluster that no longer exists': 'quorate context remove staging' },
  async run(context, { name }) {
    const { current } = changeContexts(contextsPath(context.env), () => {
      const contexts = known(context, name);
      const { [name]: _removed, ...byName } = contexts.byName;
      return { current: contexts.current === name ? null : contexts.current, byName };
    });
    context.out.result(
      { removed: name, current },
      () => `Context ${name} is removed${current === null ? '; no context is in use now' : ''}.`,
    );
  },
});

function known({ env }: CommandContext, name: string) {
  const contexts = readContexts(contextsPath(env));
  if (Object.hasOwn(contexts.byName, name)) return contexts;
  const names = Object.keys(contexts.byName);
  throw new QuorateError('invalid-config', `there is no context "${name}"`, {
    remedy: names.length === 0 ? '`quorate context add` adds one.' : `Known contexts: ${names.join(', ')}.`,
  });
}

const listCommand = defineCommand({
  path: ['context', 'list'],
  summary: 'List the contexts, with the one in use marked',
  settings: { watch: watchSetting },
  examples: { 'Which cluster would a command go to?': 'quorate context list' },
  async run(context, given) {
    await printList(context, given, () => {
      const { current, byName } = readContexts(contextsPath(context.env));
      const json = { current, contexts: byName };
      const rows = Object.entries(byName).map(([name, each]) => ({ name, context: each, used: name === current }));
      const notes = rows.flatMap(({ name, context: { problem } }) =>
        problem === undefined ? [] : `Context ${name} cannot be used: ${clean(problem)}`,
      );
      if (rows.length > 0) return { json, lines: tableLines(context.out, rows, columns), notes };
      return {
        json,
        lines: [],
        notes: ['There is no context yet. Add one with `quorate context add NAME --nats URL --cluster NAME`.'],
      };
    });
  },
});

interface Row {
  readonly name: string;
  readonly context: Context;
  readonly used: boolean;
}

const columns: readonly Column<Row>[] = [
  { title: '', value: (row) => (row.used ? '*' : '') },
  { title: 'NAME', value: (row) => row.name, isName: true, widthMin: 6 },
  { title: 'CLUSTER', value: ({ context }) => text(context.cluster), widthMin: 6 },
  {
    title: 'NATS',
    value: ({ context }) => text(context.nats ?? (context.natsContext && `nats context ${context.natsContext}`)),
    widthMin: 12,
  },
  { title: 'AS', value: ({ context }) => text(context.as ?? context.user), dropOrder: 2 },
  { title: 'CREDENTIALS', value: ({ context }) => credentialsOf(context), widthMin: 10, dropOrder: 1 },
];

function text(value: string | readonly string[] | undefined): string {
  return value === undefined ? '-' : Array.isArray(value) ? value.join(',') : String(value);
}

/** Returns the path of the context's first credential file. The file is not read. */
function credentialsOf(context: Context): string {
  const files = [
    context.credsFile,
    context.nkeySeedFile,
    context.passwordFile,
    context.tokenFile,
    context['tls.keyFile'],
  ];
  const file = files.find((each) => each !== undefined);
  const isPassword = file === (context.passwordFile ?? context.tokenFile);
  return file !== undefined && mayBeSecret(String(file), isPassword) ? '***' : text(file);
}

export const contextCommands = [group, addCommand, useCommand, markCommand, listCommand, removeCommand];
