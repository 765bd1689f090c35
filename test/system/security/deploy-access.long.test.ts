/** A key with the access `deploy`, on a real server in operator mode. */

import { rmSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import type { Identity } from '../../../console/auth/folder/deployment.js';
import { addIdentity } from '../../../console/auth/operator/index.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { adminTags } from '../../../messaging/rules/registers/deploy-access.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { executable, writeTree } from '../../support/trees.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from '../rollouts/policy-fleet.js';
import { enrol } from './operator-world.js';
import { auth, startRegisterWorld } from './register-world.js';

const test = ava.serial;
const { store, as, admin, urls } = await startRegisterWorld(1);
await auth(store, 'add operator ci --access deploy');
const credsFile = store.credsFile({ role: 'operator', name: 'ci' });
const ci = (line: string) => as(credsFile, line);
const apply = (...names: string[]) =>
  ci(`apply --applyset all --prune --yes -f ${fileOf(...names.map((name) => `{kind: router, name: ${name}}`))}`);

test('it writes the model, and prunes no router with a key of either scope', async (t) => {
  t.like(await apply('own', 'whole', 'plain', 'kept'), { code: 0 });
  for (const scope of ['own', 'whole'])
    await enrol((await auth(store, `enrol router ${scope} --scope ${scope}`)).stdout.trim());
  t.regex((await apply('kept')).stderr, /routers retire own.*routers retire whole/s);
  t.is((await ci('model list router -o name')).stdout, 'kept\nown\nwhole\n');
  t.like(await ci('check nats'), { code: 0 });
});

test("an administrator's deletion is refused, and a rollout keeps a router that was enrolled meanwhile", async (t) => {
  await admin('model create router --id late --name late');
  const connection = await openConnection({
    servers: urls,
    name: 'test',
    credsFile: store.credsFile({ role: 'operator', name: 'admin' }),
    tls: { caFile: store.authorityFile },
  });
  t.teardown(() => connection.close());
  const { request } = createApiClient({ connection, cluster: 'demo', from: 'admin' });
  const id = newRequestId();
  const plan = {
    stages: [['late']],
    writes: [{ stage: 1, type: 'deleted' as const, kind: 'router', id: 'late', version: 1, patch: {} }],
  };
  await request('rollout.start', { id, title: 't', input: 'i', bakeMs: 1_000, plan });
  await auth(store, 'enrol router late --scope own');
  await t.throwsAsync(request('rollout.end', { id, as: 'completed' }), { message: /enrolled during the rollout/ });
  await request('rollout.end', { id, as: 'undone' });
  t.regex(
    (await admin('model delete router late --yes')).stderr,
    /enrolled router late would stay valid.*routers retire late/s,
  );
});

test('a change that it may make only in part fails in its dry run, and before its first write', async (t) => {
  const file = fileOf('{kind: router, name: a}', '{kind: router, name: b, tags: {quorate.retired: x}}');
  await admin('model create router --id c --name c');
  await admin('model update router c --tag quorate.retired=x --request-id retire-c');
  for (const line of [`apply -f ${file} --dry-run`, `apply -f ${file}`, 'model undo retire-c --dry-run'])
    t.regex((await ci(line)).stderr, /access-denied/, line);
  t.like(await ci('model get router a'), { code: 1 });
  t.like(await admin(`apply -f ${file} --dry-run`), { code: 0 });
});

test('it may not inspect a site, which an administrator may', async (t) => {
  await admin('model create router --id far --name far');
  t.regex((await ci('routers inspect far')).stderr, /admin/);
  t.like(await ci('routers inspect far'), { code: 1, stdout: '' });
  t.regex((await admin('routers inspect far')).stdout, /The router is offline/);
});

test('it may give a window, and --now', async (t) => {
  const file = fileOf('{kind: router, name: night, spec: {window: "22:00-06:00 UTC"}}');
  t.like(await ci(`apply -f ${file} --now`), { code: 0 });
  t.regex((await ci('model history --limit 1')).stdout, /\bci\b.*\[now\]/s);
});

test('an enrolment that a rollout refuses leaves no token', async (t) => {
  const connection = await openConnection({
    servers: urls,
    name: 'test',
    credsFile,
    tls: { caFile: store.authorityFile },
  });
  t.teardown(() => connection.close());
  const { request } = createApiClient({ connection, cluster: 'demo', from: 'ci' });
  const id = newRequestId();
  const creation = { stage: 2, type: 'created' as const, kind: 'router', id: 'planned', patch: { name: 'planned' } };
  const plan = { stages: [['kept'], ['planned']], writes: [creation] };
  await request('rollout.start', { id, title: 't', input: 'i', bakeMs: 1_000, plan });
  t.regex((await auth(store, 'enrol router planned --scope own')).stderr, /rollout-running/);
  t.notRegex((await auth(store, 'list')).stdout, /planned/);
  await request('rollout.end', { id, as: 'undone' });
});

test('it uploads a folder, which a read-only key reads and cannot add to', async (t) => {
  await auth(store, 'add operator reader');
  const reader = store.credsFile({ role: 'operator', name: 'reader' });
  await eventually(async () => (await admin('status --json')).stdout.includes('"contents"'), { what: 'the gate' });
  const fleet = temporaryDirectory('fleet');
  writeTree(path.join(fleet, 'conf.d'), { 'start.sh': executable('true') });
  writeTree(fleet, {
    'type.yaml': '{kind: configType, name: web.v1, spec: {schema: {}}}',
    'web.yaml': '{kind: config, name: web, spec: {type: web.v1, data: {files: !folder conf.d }}}',
  });
  t.like(await ci(`apply -f ${fleet}`), { code: 0 });
  t.deepEqual(JSON.parse((await as(reader, 'model get config web --json')).stdout).entity.spec.data.files, {
    'start.sh': 'true',
  });
  t.like(await as(reader, `diff -f ${fleet}`), { code: 0 });

  const connection = await openConnection({
    servers: urls,
    name: 'test',
    credsFile: reader,
    inbox: subjectsOf('demo').inbox('operator', 'reader'),
    tls: { caFile: store.authorityFile },
  });
  t.teardown(() => connection.close());
  const body = JSON.stringify({ v: 15, verb: 'content.put', requestId: newRequestId(), params: { blocks: ['SwEA'] } });
  const answer = await connection.request(subjectsOf('demo').api('leader', 'reader', 'model.get'), body);
  t.regex(Buffer.from(answer.data).toString(), /content.put is sent on the subject of model.import/);
});

test('a refusal names the access that is needed', async (t) => {
  await admin('rollout policy set --stages 1,100% --bake 1s');
  for (const line of [
    'rollout policy clear --yes',
    'members remove ctrl1 --yes',
    'snapshot create',
    'routers retire kept --keep-key --yes',
    'model delete router own --yes',
    'model update router kept --tag a=b --i-understand demo',
  ])
    t.regex((await ci(line)).stderr, /needs\s+admin\s+access/, line);
});

test('no verb changes a tag of keys, and an unchanged value passes', async (t) => {
  const connection = await openConnection({
    servers: urls,
    name: 'test',
    credsFile,
    tls: { caFile: store.authorityFile },
  });
  t.teardown(() => connection.close());
  const { request } = createApiClient({ connection, cluster: 'demo', from: 'ci' });
  const { entity } = await request('model.get', { kind: 'router', id: 'whole' });
  const { kind, id } = entity;
  const denied = (attempt: Promise<unknown>) => t.throwsAsync(attempt, { code: 'access-denied' });
  for (const tag of adminTags) {
    const tags = { [tag]: 'x' };
    const plan = { stages: [[id]], writes: [{ stage: 1, type: 'updated' as const, kind, id, patch: { tags } }] };
    await denied(request('model.create', { kind, name: 'new', tags }));
    await denied(request('model.import', { entity: { ...entity, id: 'new', name: 'new', tags } }));
    await denied(request('model.update', { kind, id, patch: { tags } }));
    await denied(request('rollout.start', { id: newRequestId(), title: 't', input: 'i', bakeMs: 1_000, plan }));
  }
  await denied(request('model.update', { kind, id, patch: { tags: { 'quorate.key': null } } }));
  const [creation] = (await request('model.history', { kind, ref: id })).changes.slice(-1);
  await denied(request('model.undo', { change: creation?.requestId ?? '', only: true, overwrite: 2 ** 40 }));
  const tags = { ...entity.tags, site: 'a' };
  t.deepEqual((await request('model.update', { kind, id, patch: { tags } })).entity.tags, tags);
});

/** Adds a key that the register and the folder list as a release without this access has stored it. */
async function addUnmarked(name: string): Promise<string> {
  const file = await addIdentity(store, { role: 'operator', name, access: 'read-only', deploy: true }, Date.now());
  store.save(JSON.parse(JSON.stringify(store.read(), (key, value) => (key === 'deploy' ? undefined : value))));
  return file;
}
const isListedAsDeploy = async (name: string): Promise<boolean> =>
  JSON.parse((await auth(store, 'list --json')).stdout).identities.some(
    (each: Identity) => each.name === name && each.deploy,
  );

test('a key whose mark an earlier release has dropped is listed and rotated with its access', async (t) => {
  await auth(store, 'add operator viewer');
  await addUnmarked('listed');
  t.deepEqual([await isListedAsDeploy('listed'), await isListedAsDeploy('viewer')], [true, false]);
  const file = await addUnmarked('rotated');
  t.like(await auth(store, 'rotate operator rotated --yes'), { code: 0 });
  t.like(await as(file, 'model create service --name rotated'), { code: 0 });
});

test('a push restores the mark of a used key whose file has left the folder', async (t) => {
  const file = await addUnmarked('moved');
  await as(file, 'model list');
  rmSync(file);
  await auth(store, 'push');
  t.true(await isListedAsDeploy('moved'));
});

test('a key that replaces a revoked one says which access it has', async (t) => {
  await auth(store, 'revoke operator ci --yes');
  t.regex((await auth(store, 'add operator ci')).stderr, /read-only access, but the revoked key had deploy/);
});
