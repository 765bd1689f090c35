/** Where a setting comes from, and the error message for an invalid one. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { connectionSettings, setting } from '../../../../../console/cli/config/common.js';
import { configFilePath, loadConfigFile } from '../../../../../console/cli/config/file.js';
import { resolveSettings } from '../../../../../console/cli/config/resolve.js';
import { onOff } from '../../../../../console/cli/config/setting.js';
import { anyText, durationMs, integer, list } from '../../../../../console/formats/value-schemas.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const table = {
  cluster: connectionSettings.cluster,
  servers: connectionSettings.nats,
  timeoutMs: setting({
    flag: 'timeout',
    env: 'QUORATE_TIMEOUT',
    key: 'timeout',
    placeholder: 'TIME',
    group: 'Options',
    describe: 'How long',
    schema: durationMs(1, 60_000).default(10_000),
  }),
  limit: setting({
    flag: 'limit',
    env: 'QUORATE_LIMIT',
    key: 'section.limit',
    placeholder: 'N',
    group: 'Options',
    describe: 'How many',
    schema: integer(1, 10).default(3),
  }),
  yes: setting({
    flag: 'yes',
    env: 'QUORATE_YES',
    key: 'yes',
    group: 'Options',
    describe: 'Do not ask',
    schema: onOff,
  }),
  names: setting({
    flag: 'names',
    key: 'names',
    placeholder: 'NAME,...',
    group: 'Options',
    describe: 'Names',
    schema: list(anyText).optional(),
  }),
} as const;
const knownKeys = new Set(Object.values(table).flatMap((each) => (each.key === undefined ? [] : [each.key])));

function fileWith(text: string): string {
  const file = path.join(temporaryDirectory('config'), 'quorate.yaml');
  writeFileSync(file, text);
  return file;
}

interface Given {
  readonly flags?: Readonly<Record<string, unknown>>;
  readonly env?: NodeJS.ProcessEnv;
  readonly file?: string;
}

function resolve({ flags = {}, env = {}, file }: Given) {
  return resolveSettings(table, {
    flags,
    env,
    file: file === undefined ? null : loadConfigFile(fileWith(file), knownKeys),
  });
}

function refusal(given: Given): QuorateError {
  try {
    resolve(given);
  } catch (error) {
    if (error instanceof QuorateError) return error;
    throw error;
  }
  throw new Error('it was accepted');
}

test('a flag overrides the environment, which overrides the file, which overrides the default', (t) => {
  const file = 'cluster: file\n';
  const env = { QUORATE_CLUSTER: 'env' };
  t.is(resolve({ flags: { cluster: 'flag' }, env, file }).cluster, 'flag');
  t.is(resolve({ env, file }).cluster, 'env');
  t.is(resolve({ file }).cluster, 'file');
  t.is(resolve({}).cluster, 'default');
});

test('an empty variable counts as not set', (t) => {
  t.is(resolve({ env: { QUORATE_CLUSTER: '' }, file: 'cluster: file' }).cluster, 'file');
});

test('a text setting loses trailing whitespace and keeps leading zeros', (t) => {
  t.is(resolve({ env: { QUORATE_CLUSTER: 'demo\r' } }).cluster, 'demo');
  t.is(resolve({ flags: { cluster: 'demo\r\n' } }).cluster, 'demo');
  t.is(resolve({ file: 'cluster: 0815' }).cluster, '0815');
  t.is(resolve({ file: 'cluster: demo\u00a0' }).cluster, 'demo');
});

test('null, hexadecimal numbers and merge keys are read in a config file as YAML defines them', (t) => {
  t.like(resolve({ file: 'cluster: NULL\nsection: { limit: 0x8 }' }), { cluster: 'default', limit: 8 });
  t.like(resolve({ file: '<<: { cluster: base, section: { limit: 2 } }\ncluster: own' }), { cluster: 'own', limit: 2 });
});

test('a list can be given with commas, repeated flags or a YAML list', (t) => {
  t.deepEqual(resolve({ flags: { names: 'a, b' } }).names, ['a', 'b']);
  t.deepEqual(resolve({ flags: { names: ['a,b', 'c'] } }).names, ['a', 'b', 'c']);
  t.deepEqual(resolve({ file: 'names: [a, b]' }).names, ['a', 'b']);
});

test('times need a unit', (t) => {
  t.is(resolve({ flags: { timeout: '500ms' } }).timeoutMs, 500);
  t.is(resolve({ flags: { timeout: '1.5s' } }).timeoutMs, 1500);
  t.is(
    refusal({ flags: { timeout: '5' } }).message,
    '--timeout: "5" must be a time with its unit, such as 500ms, 5s or 2m',
  );
  t.is(refusal({ flags: { timeout: '2m' } }).message, '--timeout: "2m" must be from 1ms to 1m');
});

test('boolean settings are read from the environment and the file, and an invalid value is refused', (t) => {
  t.true(resolve({ env: { QUORATE_YES: 'on' } }).yes);
  t.false(resolve({ env: { QUORATE_YES: '0' }, file: 'yes: true' }).yes);
  t.true(resolve({ file: 'yes: true' }).yes);
  t.is(refusal({ env: { QUORATE_YES: 'maybe' } }).message, 'QUORATE_YES: "maybe" must be true or false');
});

test('a refusal names the flag, the variable, or the line of the file', (t) => {
  t.is(refusal({ flags: { limit: '11' } }).message, '--limit: "11" must be a whole number from 1 to 10');
  t.is(refusal({ env: { QUORATE_LIMIT: 'x' } }).message, 'QUORATE_LIMIT: "x" must be a whole number from 1 to 10');
  t.regex(
    refusal({ file: '# a comment\nsection:\n  limit: 0\n' }).message,
    /quorate\.yaml:3: section\.limit: 0 must be a whole number from 1 to 10$/,
  );
  t.is(refusal({ flags: { limit: '11' } }).remedy, '--limit N: how many.');
});

test('several invalid settings are reported in one error', (t) => {
  const { message } = refusal({ flags: { limit: '11' }, env: { QUORATE_CLUSTER: 'a b' } });
  t.regex(message, /QUORATE_CLUSTER: "a b" .*; --limit: "11"/);
});

test('an unknown key in the config file is refused, and the nearest known key is suggested', (t) => {
  const error = refusal({ file: 'clustr: demo\n' });
  t.is(error.code, 'invalid-config');
  t.regex(error.message, /quorate\.yaml:1: there is no setting "clustr"$/);
  t.is(error.remedy, 'Did you mean "cluster"?');
  t.regex(refusal({ file: 'section:\n  limt: 1\n' }).message, /:2: there is no setting "section\.limt"$/);
});

test('a config file that is invalid YAML, not a mapping or missing is refused', (t) => {
  t.regex(refusal({ file: 'a: [1\nb: 2\n' }).message, /quorate\.yaml:\d+: not valid YAML/);
  t.regex(refusal({ file: '- a\n' }).message, /must be a YAML mapping of settings$/);
  t.is(resolve({ file: '# nothing yet\n' }).cluster, 'default');
  const error = t.throws(() => loadConfigFile('/nowhere/quorate.yaml', knownKeys), {
    instanceOf: QuorateError,
  });
  t.is(error?.message, 'the config file /nowhere/quorate.yaml cannot be read: it does not exist');
});

test('without --config the file of the configuration folder is read', (t) => {
  const folder = temporaryDirectory('xdg');
  mkdirSync(path.join(folder, 'quorate'));
  writeFileSync(path.join(folder, 'quorate', 'config.yaml'), 'cluster: mine\n');
  t.is(configFilePath(undefined, { XDG_CONFIG_HOME: folder }), path.join(folder, 'quorate', 'config.yaml'));
  t.is(configFilePath('given.yaml', { XDG_CONFIG_HOME: folder }), 'given.yaml');
  t.is(configFilePath(undefined, { XDG_CONFIG_HOME: path.join(folder, 'nowhere') }), undefined);
});

test('an address with credentials in it is refused, and the error does not repeat them', (t) => {
  const error = refusal({ flags: { nats: 'nats://me:hunter2@host:4222' } });
  t.false(error.message.includes('hunter2'));
  t.regex(error.message, /holds credentials/);
});

test('--nats accepts host names and nats:// URLs, and refuses an http:// URL', (t) => {
  t.deepEqual(resolve({ flags: { nats: 'localhost,nats://[::1]:4222' } }).servers, ['localhost', 'nats://[::1]:4222']);
  t.regex(
    refusal({ flags: { nats: 'http://host' } }).message,
    /--nats: "http:\/\/host" is not an address of a NATS server/,
  );
});
