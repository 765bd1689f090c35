/** Settings shared by several commands: output and connection. */

import * as z from 'zod';
import { parseAddress, sortOutAddresses } from '../../../messaging/nats/address.js';
import { logLevels } from '../../../messaging/util/log-line.js';
import { identifierSchema, nodeIdSchema, requestIdSchema } from '../../../messaging/wire/identifiers.js';
import { anyText, choice, list, path, text } from '../../formats/value-schemas.js';
import { loginName } from '../../local/user.js';
import { contextNameSchema } from '../../session/contexts.js';
import { commonFlags, outputFormats } from '../description/common-flags.js';
import {
  type Completes,
  choiceValue,
  onOff,
  type Setting,
  type SettingGroup,
  type SettingTable,
  settingNames,
  timeValue,
} from './setting.js';

type Definition<T> = Omit<Setting<T>, 'group'> & Partial<Pick<Setting<T>, 'group'>>;

/** Declares a setting, keeping the type of its value. The help lists it under Options, unless it names another group. */
export function setting<T>(definition: Definition<T>): Setting<T> {
  return { group: 'Options', ...definition };
}

/** Declares a switch, which takes no value and is off by default. */
export function switchSetting(definition: Omit<Definition<boolean>, 'placeholder' | 'schema'>): Setting<boolean> {
  return setting({ ...definition, schema: onOff });
}

/** Declares a flag with any text as its value. */
export function textFlag(flag: string, placeholder: string, describe: string): Setting<string | undefined> {
  return setting({ flag, placeholder, describe, schema: anyText.optional() });
}

/** Lists all settings of a table under another heading of the help. */
function inGroup<const Table extends SettingTable>(group: SettingGroup, table: Table): Table {
  return { ...table, ...Object.fromEntries(Object.entries(table).map(([name, each]) => [name, { ...each, group }])) };
}

type PathDefinition = Omit<Definition<string>, 'placeholder' | 'completes' | 'schema'>;

/** Declares the optional path of a local file. */
export function fileSetting(definition: PathDefinition): Setting<string | undefined> {
  return setting({ ...definition, placeholder: 'FILE', completes: 'file', schema: path.optional() });
}

/** Declares the optional path of a local directory. */
export function directorySetting(definition: PathDefinition): Setting<string | undefined> {
  return setting({ ...definition, placeholder: 'DIR', completes: 'directory', schema: path.optional() });
}

/** Any non-empty value of NO_COLOR counts, as its convention demands. */
const anythingGiven = z.unknown().transform((raw) => raw !== undefined && raw !== false);

export const outputSettings = {
  json: switchSetting(commonFlags.json),
  format: setting({ ...commonFlags.format, schema: choice(outputFormats).optional() }),
  quiet: switchSetting(commonFlags.quiet),
  noColor: setting({ ...commonFlags.noColor, schema: anythingGiven }),
};

export const configSetting = fileSetting(commonFlags.config);

export const defaultCluster = 'default';
export const defaultServer = 'nats://127.0.0.1:4222';

/** Settings for every process that connects to NATS, including controllers and routers. */
const noAddress = 'is not an address of a NATS server, such as nats://host:4222';

export const connectionSettings = inGroup('Connection', {
  nats: setting({
    ...settingNames('nats', 'nats'),
    alias: 's',
    placeholder: 'URL,...',
    repeatable: true,
    describe:
      'Addresses of the servers of one NATS cluster (nats:// or tls://; except for a controller, also ws:// or wss://); a controller tries them in this order, other clients in random order. If none are given, NATS_URL is used, then the selected context of the nats CLI, then the default',
    defaultText: defaultServer,
    schema: list(natsUrl()).default([defaultServer]),
  }),
  cluster: setting({
    ...settingNames('cluster', 'cluster'),
    placeholder: 'NAME',
    describe: 'Name of the cluster of controllers',
    defaultText: defaultCluster,
    schema: text(identifierSchema).default(defaultCluster),
  }),
  user: setting({
    ...settingNames('user', 'user'),
    placeholder: 'NAME',
    describe: 'NATS user',
    schema: anyText.optional(),
  }),
  passwordFile: fileSetting({
    ...settingNames('password-file', 'passwordFile'),
    describe: 'File that holds the password of --user; or give the password as QUORATE_PASSWORD',
  }),
  tokenFile: fileSetting({
    ...settingNames('token-file', 'tokenFile'),
    describe: 'File that holds a NATS token; or give the token as QUORATE_TOKEN',
  }),
  password: setting({
    env: 'QUORATE_PASSWORD',
    hidden: true,
    secret: true,
    describe: 'Password of --user',
    schema: anyText.optional(),
  }),
  token: setting({
    env: 'QUORATE_TOKEN',
    hidden: true,
    secret: true,
    describe: 'NATS token',
    schema: anyText.optional(),
  }),
  nkeySeedFile: fileSetting({
    ...settingNames('nkey-seed-file', 'nkeySeedFile'),
    describe: 'File that holds an NKey seed',
  }),
  credsFile: fileSetting({
    ...settingNames('creds-file', 'credsFile'),
    describe:
      'Credentials file with a JWT and a seed, as made by `quorate auth` or nsc; NATS_CREDS is the last fallback',
  }),
  tlsCa: tlsSetting('ca', 'Certificate authority that must have signed the certificate of the NATS server'),
  tlsCert: tlsSetting('cert', 'Client certificate to present to the NATS server'),
  tlsKey: tlsSetting('key', 'Private key of --tls-cert'),
  tlsFirst: switchSetting({
    ...settingNames('tls-first', 'tls.first'),
    describe: 'Perform the TLS handshake before the server sends its INFO, for NATS servers with `handshake_first`',
  }),
  insecure: switchSetting({
    ...settingNames('insecure', 'insecure'),
    describe: 'Allow NATS servers on other machines without authentication or TLS; a warning is shown everywhere',
  }),
});

/** Settings for commands that send requests to controllers. */
export const clientSettings = {
  ...connectionSettings,
  context: setting({
    flag: 'context',
    env: 'QUORATE_CONTEXT',
    placeholder: 'NAME',
    group: 'Connection',
    completes: 'context',
    describe:
      'Context with the connection options; `quorate context list` shows them all. A config file that is named with --config or QUORATE_CONFIG sets the context in use aside. A file in a default location does so only if it has connection options',
    defaultText: 'the one in use, unless a config file sets it aside',
    schema: text(contextNameSchema).optional(),
  }),
  as: setting({
    ...settingNames('as', 'as'),
    placeholder: 'NAME',
    group: 'Connection',
    describe:
      'Name of the operator, which the credentials must allow, and which is recorded with each change. A creds file from `quorate auth` supplies it',
    defaultText: 'your login name',
    schema: text(identifierSchema)
      .optional()
      .transform((given) => given ?? loginName('unknown')),
  }),
  timeoutMs: setting({
    ...settingNames('timeout', 'timeout'),
    group: 'Connection',
    describe: 'How long to wait without a sign of progress, such as 500ms, 5s or 2m',
    ...timeValue({ min: 1, max: 3_600_000, byDefault: 10_000 }),
  }),
} as const satisfies SettingTable;

/**
 * `--yes`. Every command that changes something accepts it, even if it never prompts, so that scripts can always pass
 * it.
 */
export const yesSetting = switchSetting({
  flag: 'yes',
  alias: 'y',
  describe: 'Do not ask for confirmation',
});

/** `--dry-run`. The values `client` and `server` are accepted because kubectl requires one of them. */
export const dryRunSetting = (describe = 'Only show what it would do'): Setting<boolean> =>
  switchSetting({ flag: 'dry-run', alsoTrue: ['client', 'server'], describe });

/** `--i-understand NAME`, which is required in addition to --yes to confirm an irreversible action. */
export const understoodSetting = (placeholder: string, describe: string): Setting<string | undefined> =>
  textFlag('i-understand', placeholder, describe);

/** `--watch`, which every list command accepts. */
export const watchSetting = switchSetting({
  flag: 'watch',
  alias: 'w',
  describe: 'Refresh every second, until Ctrl-C',
});

/** `--request-id`, for commands that change the model or the cluster. */
export const requestIdSetting = setting({
  flag: 'request-id',
  placeholder: 'ID',
  describe:
    'Your own id for this change: if you repeat the command with it, the change is made only once, and the result is the same',
  defaultText: 'one is made',
  // The limit leaves room for the suffix that a command appends to the id for its second and later changes.
  schema: text(requestIdSchema.max(56, 'must be at most 56 characters')).optional(),
});

export const nodeSetting = (describe: string, defaultText: string, completes: Completes = 'controller') =>
  setting({
    flag: 'node',
    placeholder: 'ID',
    completes,
    describe,
    defaultText,
    schema: text(nodeIdSchema).optional(),
  });

/** Flag for the id of a controller. Each command describes its use and whether it is required. */
export const controllerIdFlag = {
  ...settingNames('id', 'node.id', 'node'),
  placeholder: 'ID',
} as const;

/** Flag for a data directory, with a controller's key in the config file. */
export const dataDirectoryFlag = {
  ...settingNames('data-dir', 'node.dataDir'),
  placeholder: 'DIR',
  completes: 'directory',
} as const;

/** `--data-dir`, for commands that examine the data directory of a stopped controller. */
export const dataDirectorySetting = setting({
  ...dataDirectoryFlag,
  required: true,
  describe: 'Data directory of a stopped controller',
  schema: path,
});

/** The data directory of a router. The router creates its key there when it enrols, and later runs from it. */
export const routerDirectorySetting = setting({
  ...dataDirectoryFlag,
  key: 'router.dataDir',
  required: true,
  describe: 'Data directory, for this router only; created if missing',
  schema: path,
});

/**
 * Hidden flag for running as a child process. The process stops when standard input closes, which happens no matter how
 * the parent ends.
 */
export const parentSetting = switchSetting({
  flag: 'exit-with-parent',
  hidden: true,
  describe: 'Stop when standard input closes',
});

export const logFormatSetting = (key: string): Setting<'json' | 'text' | undefined> =>
  setting({
    ...settingNames('log-format', key),
    placeholder: 'FORMAT',
    group: 'Output',
    describe: 'json or text',
    defaultText: 'text on a terminal, else json',
    ...choiceValue(['json', 'text']),
  });

export const logSettings = {
  logLevel: setting({
    ...settingNames('log-level', 'logLevel'),
    placeholder: 'LEVEL',
    group: 'Output',
    choices: logLevels,
    describe: 'Lowest level to log: debug, info, warn or error',
    defaultText: 'info',
    schema: choice(logLevels).default('info'),
  }),
} as const satisfies SettingTable;

function tlsSetting(part: 'ca' | 'cert' | 'key', describe: string): Setting<string | undefined> {
  return fileSetting({ ...settingNames(`tls-${part}`, `tls.${part}File`), describe });
}

function natsUrl(): typeof anyText {
  return (
    anyText
      .refine((given) => natsSchemes.has(parseAddress(given)?.scheme ?? ''), {
        error: noAddress,
      })
      .refine((given) => parseAddress(given)?.hasCredentials !== true, {
        error: 'holds credentials: give them with --user and --password-file instead',
      })
      // Convert the scheme to lower case, because the code that selects TLS and WebSockets compares it in lower case.
      .transform((given) => given.replace(/^\w+:\/\//, (scheme) => scheme.toLowerCase()))
  );
}

/** A router skips and reports an address that cannot be dialled, so that a typo does not keep it from the others. */
export const routerNatsSetting = setting({
  ...connectionSettings.nats,
  schema: list(anyText.refine((given) => parseAddress(given)?.isUsable !== true).or(natsUrl()))
    .refine((given) => sortOutAddresses(given).usable.length > 0, { error: noAddress })
    .default([defaultServer]),
});

const natsSchemes: ReadonlySet<string> = new Set(['nats', 'tls', 'ws', 'wss']);

export const verboseSetting = (describe = 'Also list the checks that passed'): Setting<boolean> =>
  switchSetting({ flag: 'verbose', describe });
