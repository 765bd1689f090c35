/** Each check of a write, at each entrance that can make the write. The keys are those of a real server in operator mode. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import { rulesConfigType } from '../../../console/agent/rules/rules-config.js';
import { makeAuthority } from '../../../console/auth/certificates/certificate.js';
import type { writeChecks } from '../../../console/change/write/checks.js';
import { checkUndo, checkWrite } from '../../../console/change/write/dialogs.js';
import { authorOf } from '../../../console/change/write/intent.js';
import { parseEdited, patchOf } from '../../../console/model-files/entity-document.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { merge } from '../../../messaging/rules/model/patch.js';
import { temporaryDirectory } from '../../../messaging/testing/temporary-directory.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { callQuorate } from '../../support/cli.js';
import { fileOf } from '../rollouts/policy-fleet.js';
import { enrol } from './operator-world.js';
import { auth, startRegisterWorld } from './register-world.js';

const test = ava.serial;
const { store, urls } = await startRegisterWorld(1);
await auth(store, 'add operator ci --access deploy');

async function operatorOf(name: string) {
  const credsFile = store.credsFile({ role: 'operator', name });
  const inbox = subjectsOf('demo').inbox('operator', name);
  const connection = await openConnection({
    servers: urls,
    name,
    credsFile,
    inbox,
    tls: { caFile: store.authorityFile },
  });
  const client = createApiClient({ connection, cluster: 'demo', from: name });
  const reach = `--cluster demo --nats ${urls.join()} --tls-ca ${store.authorityFile} --creds-file ${credsFile}`;
  const run = async (line: string, env = {}): Promise<string> => {
    const { stdout, stderr } = await callQuorate(`${line} ${reach}`.split(' '), { env });
    return stdout + stderr;
  };
  return {
    connection,
    client,
    run,
    author: authorOf(connection, { cluster: 'demo', as: name }),
    signal: new AbortController().signal,
  };
}
const [admin, ci] = await Promise.all([operatorOf('admin'), operatorOf('ci')]);
type Operator = typeof admin;
ava.after.always(() => Promise.all([admin.connection.close(), ci.connection.close()]));

/** One entity, as YAML without its kind and name, before and after the write. Null if it does not exist. */
interface Row {
  readonly kind: string;
  readonly before: string | null;
  readonly after: string | null;
  readonly by?: Operator;
  readonly says: RegExp;
  /** Runs just before the write. */
  readonly arrange?: (id: string) => Promise<unknown>;
  /** Limits the row to the entrances whose names match. */
  readonly at?: RegExp;
}

const textOf = ({ kind }: Row, id: string, rest: string | null): string =>
  `kind: ${kind}\nid: ${id}\nname: ${id}\n${rest}\n`;
const override = '--yes --i-understand demo';

/** Gives the entity this content, and returns the position of that write. */
async function put(row: Row, id: string, rest: string | null): Promise<string> {
  const { kind } = row;
  const { request } = admin.client;
  const options = { overridePolicy: 'demo' };
  const held = (await request('model.get', { kind, id }).catch(() => null))?.entity;
  if (rest === null) return held ? formatPosition((await request('model.delete', { kind, id }, options)).position) : '';
  const document = parseEdited(textOf(row, id, rest), 'row');
  const draft = { kind, id, name: id, tags: merge({}, document.tags ?? {}), spec: document.spec ?? {} };
  const writing = held
    ? request('model.update', { kind, id, patch: patchOf(held, document) }, options)
    : request('model.create', draft, options);
  return formatPosition((await writing).position);
}

interface Attempt {
  readonly row: Row;
  readonly id: string;
  readonly by: Operator;
  readonly file: string;
  /** The change whose undo makes the write. */
  readonly change: string;
}

async function inDialog({ row, id, by }: Attempt): Promise<unknown> {
  const { kind } = row;
  const document = parseEdited(textOf(row, id, row.after ?? ''), 'the editor');
  const draft = { kind, id, name: id, tags: merge({}, document.tags ?? {}), spec: document.spec ?? {} };
  if (row.before === null) return checkWrite(by, { verb: 'model.create', params: draft }, document.unquoted);
  const { entity } = await by.client.request('model.get', { kind, id });
  if (row.after === null) return checkWrite(by, { verb: 'model.delete', params: entity });
  return checkWrite(
    by,
    { verb: 'model.update', params: { ...entity, patch: patchOf(entity, document) } },
    document.unquoted,
  );
}

const entrances: Readonly<Record<string, readonly [types: string, (attempt: Attempt) => Promise<unknown>]>> = {
  apply: ['created updated', ({ by, file }) => by.run(`apply -f ${file} --dry-run`)],
  import: [
    'created',
    async ({ by, row, id }) =>
      by.run(`import ${row.kind === 'router' ? `${csvOf(row, id)} --kind router` : await exportOf(row, id)} --dry-run`),
  ],
  'model create': ['created', ({ by, file }) => by.run(`model create -f ${file}`)],
  'model update': ['updated', ({ by, file }) => by.run(`model update -f ${file}`)],
  'model edit': [
    'updated',
    ({ by, row, id, file }) =>
      by.run(`model edit ${row.kind} ${id}`, { EDITOR: `cp ${file}`, PATH: process.env['PATH'] }),
  ],
  'model delete': ['deleted', ({ by, row, id }) => by.run(`model delete ${row.kind} ${id}`)],
  'model undo': ['created updated deleted', ({ by, change }) => by.run(`model undo ${change} --dry-run --overwrite`)],
  'the dialog of a change': ['created updated deleted', inDialog],
  'the dialog of an undo': [
    'created updated deleted',
    async ({ by, change }) => {
      const undo = { change, overwrite: 2 ** 40 };
      return checkUndo(by, undo, await by.client.request('model.plan-undo', { ...undo, writes: true }));
    },
  ],
};

function csvOf(row: Row, id: string): string {
  const { tags = {} } = parseEdited(textOf(row, id, row.after), 'row');
  const file = join(temporaryDirectory('table'), 'routers.csv');
  writeFileSync(file, `name,${Object.keys(tags).map((tag) => `tags.${tag}`)}\n${id},${Object.values(tags)}\n`);
  return file;
}

async function exportOf(row: Row, id: string): Promise<string> {
  const file = join(temporaryDirectory('export'), 'model.json');
  await put(row, id, row.after);
  await admin.run(`export --file ${file}`);
  await put(row, id, null);
  return file;
}

const enrolled = async (id: string) => enrol((await auth(store, `enrol router ${id} --scope own`)).stdout.trim());
const locked = async (id: string) => {
  const { version } = (await admin.client.request('model.get', { kind: 'service', id })).entity;
  // `apply` would replace a rollout of only the entity that its file names.
  const { entity: other } = await admin.client.request('model.create', { kind: 'service', name: `${id}-other` });
  const write = { stage: 1, type: 'updated' as const, kind: 'service', patch: { tags: { a: 'x' } } };
  const writes = [
    { ...write, id, version },
    { ...write, id: other.id, version: other.version },
  ];
  await admin.client.request('rollout.start', {
    id: newRequestId(),
    title: 't',
    input: 'i',
    bakeMs: 1,
    plan: { stages: [[]], writes },
  });
};
const config = (value: string): string => `spec:\n  type: t.v1\n  data:\n    a: ${value}`;
const rulesConfig = (signature: string): string =>
  `spec: {type: ${rulesConfigType.name}, data: {rules: 'router: {apply: {}}', signature: ${signature}}}`;
const revoked = (disabled: boolean): string => `tags: {quorate.revoked: x}\nspec: {disabled: ${disabled}}`;
const [plain, lab] = ['tags: {}', 'tags: {site: lab}'];

/**
 * Two checks need routers, and concern only `apply`: see replaced-rollout.long.test.ts and harmless-work.long.test.ts. For
 * `large-data`, see smallest-payload.long.test.ts, for `baseline`, earlier-release.long.test.ts, and for
 * `enabled-routers`, enabled-routers.long.test.ts. `hand-edits` is in returns.long.test.ts,
 * `plain-readers` in plain-readers.long.test.ts, `windows` in windows.long.test.ts, and `rules-on-sites` in
 * signed-rules.long.test.ts.
 */
const table: Readonly<
  Record<
    Exclude<
      keyof typeof writeChecks,
      | 'replacement'
      | 'rejected-files'
      | 'large-data'
      | 'baseline'
      | 'enabled-routers'
      | 'hand-edits'
      | 'plain-readers'
      | 'windows'
      | 'rules-on-sites'
    >,
    readonly Row[]
  >
> = {
  'pending-rollout': [
    {
      kind: 'service',
      before: lab,
      after: lab,
      arrange: locked,
      at: /apply/,
      says: /is part of the unfinished rollout/,
    },
  ],
  delivery: [
    { kind: 'service', before: plain, after: lab, arrange: locked, says: /is part of \w+ unfinished rollout/ },
  ],
  'admin-access': [
    { kind: 'router', before: plain, after: null, by: ci, arrange: enrolled, says: /deleting the enrolled router/ },
    { kind: 'router', before: null, after: 'tags: {quorate.retired: x}', by: ci, says: /needs admin access/ },
    {
      kind: 'router',
      before: revoked(true),
      after: revoked(false),
      by: ci,
      says: /enabling the revoked|stays disabled/,
    },
  ],
  'valid-keys': [
    { kind: 'router', before: plain, after: null, arrange: enrolled, at: /undo/, says: /stays valid/ },
    {
      kind: 'router',
      before: plain,
      after: null,
      arrange: enrolled,
      at: /^(?!.*undo)/,
      says: /would stay valid after the deletion/,
    },
  ],
  'unquoted-text': [null, config('1')].map((before) => ({
    kind: 'config',
    before,
    after: config('0x1F'),
    at: /^(?!.*(undo|import))/,
    says: /quote/,
  })),
  'private-key': [null, config('1')].flatMap((before) => {
    const row = { kind: 'config', before, after: config(JSON.stringify(makeAuthority('test', 0).privateKey)) };
    return [
      { ...row, at: /^(?!.*(undo|import))/, says: /puts a private key into the config e\d+/ },
      { ...row, at: /undo|import/, says: /every backup has the private key/ },
    ];
  }),
  rules: [null, rulesConfig('earlier')].map((before) => ({
    kind: 'config',
    before,
    after: rulesConfig('forged'),
    says: /the config e\d+: the signature of the rules is not one of OpenSSH/,
  })),
  'schema-format': [
    {
      kind: 'configType',
      before: null,
      after: 'spec: {schema: {format: ip4}}',
      at: /^(?!.*(undo|import))/,
      says: /unknown format/,
    },
  ],
  'first-stage': [null, plain].map((before) => ({ kind: 'router', before, after: lab, says: /holds 2 of 2 routers/ })),
};

test.before(async () => {
  await admin.run(
    `apply -f ${fileOf('{kind: configType, name: t.v1, spec: {schema: {}}}', JSON.stringify(rulesConfigType), `{kind: router, name: canary, ${lab}}`)}`,
  );
  await eventually(async () => /✔/.test(await admin.run('rollout policy set --stages site=lab,100% --bake 1ms')), {
    what: 'the policy',
  });
});

let attempts = 0;
for (const [check, rows] of Object.entries(table))
  for (const [number, row] of rows.entries())
    for (const [entrance, [types, enter]] of Object.entries(entrances)) {
      const type = row.before === null ? 'created' : row.after === null ? 'deleted' : 'updated';
      if (!types.includes(type) || row.at?.test(entrance) === false) continue;
      test(`${check} ${number + 1} at ${entrance}`, async (t) => {
        const id = `e${++attempts}`;
        if (entrance.includes('undo')) await put(row, id, row.after);
        const change = await put(row, id, row.before);
        await row.arrange?.(id);
        const attempt = { row, id, change, by: row.by ?? admin, file: fileOf(textOf(row, id, row.after)) };
        const said = await enter(attempt).then((result) => JSON.stringify(result), String);
        await admin.run('rollout abort');
        await admin.run(`model delete ${row.kind} ${id} ${override}`);
        if (row.arrange === enrolled) await admin.client.request('model.delete', { kind: 'router', id }).catch(String);
        t.regex(said, row.says);
      });
    }

test('a rollout takes back only its own writes, whichever request ids a key uses', async (t) => {
  const [earlier, id] = [newRequestId(), newRequestId()];
  const tag = (by: Operator, value: string, requestId: string) =>
    by.client.request('model.update', { kind: 'router', id: 'canary', patch: { tags: { a: value } } }, { requestId });
  const writes = [{ stage: 1, type: 'created' as const, kind: 'service', id: 'own', patch: { name: 'own' } }];
  const rollout = { title: 't', input: 'i', bakeMs: 60_000, plan: { stages: [[]], writes } };
  await tag(admin, 'before', `${earlier}-2`);
  await t.throwsAsync(ci.client.request('rollout.start', { ...rollout, id: earlier }), { code: 'invalid-request' });
  await ci.client.request('rollout.start', { ...rollout, id });
  await ci.client.request('rollout.advance', { id, stage: 1 });
  await t.throwsAsync(tag(ci, 'during', `${id}-8`), { code: 'access-denied' });
  await tag(admin, 'during', `${id}-9`);
  await ci.client.request('rollout.end', { id, as: 'undone' });
  t.regex(await admin.run('model get router canary'), /a: during/);
  t.regex(await admin.run('model get service own'), /not-found/);
});

test('the leader lets no verb of a deploy key enable a revoked router', async (t) => {
  const router = { kind: 'router', id: 'revoked' };
  await admin.client.request('model.create', {
    ...router,
    name: 'revoked',
    tags: { 'quorate.revoked': 'x' },
    spec: { disabled: true },
  });
  for (const disabled of [false, null]) {
    const write = { ...router, version: 1, patch: { spec: { disabled } } };
    const plan = { stages: [['revoked']], writes: [{ ...write, stage: 1, type: 'updated' as const }] };
    await t.throwsAsync(ci.client.request('model.update', write), { code: 'access-denied' });
    await t.throwsAsync(
      ci.client.request('rollout.start', { id: newRequestId(), title: 't', input: 'i', bakeMs: 1, plan }),
      { code: 'access-denied' },
    );
  }
});

test('a prune keeps an enrolled router with all that it refers to, and writes the rest', async (t) => {
  const apply = (...documents: string[]) => ci.run(`apply --applyset shops --prune --yes -f ${fileOf(...documents)}`);
  await apply(
    '{kind: configType, name: shop.v1, spec: {schema: {}}}',
    '{kind: config, name: shop, spec: {type: shop.v1, data: {}}}',
    '{kind: router, name: shop, spec: {configs: [shop]}}',
    '{kind: service, name: old}',
  );
  await enrolled('shop');
  t.regex(
    await apply('{kind: service, name: new}'),
    /1 created, 1 deleted.*routers retire shop.*configType shop.v1 stays/s,
  );
});
