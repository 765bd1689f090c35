/** Two copies of the key folder share one register, through outages and restores. */
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { accessTo } from '../../../console/auth/access.js';
import { systemUser, trustOf } from '../../../console/auth/folder/deployment.js';
import { readAccount, signAccount } from '../../../console/auth/operator/account.js';
import { operatorKeys } from '../../../console/auth/operator/manager.js';
import { push } from '../../../console/auth/operator/push.js';
import { withResolvers } from '../../../console/auth/operator/resolvers.js';
import { natsHostFiles } from '../../../console/auth/operator/server-files.js';
import { signingSeed } from '../../../console/auth/operator/signing-keys.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { callQuorate } from '../../support/cli.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { enrol } from './operator-world.js';
import { auth, copyFolder, credsIn, startRegisterWorld } from './register-world.js';

const test = ava.serial;
let started: ReturnType<typeof startRegisterWorld> | undefined;
const world = () => (started ??= startRegisterWorld(1));
const read = (file: string): string => readFileSync(file, 'utf8');
const tokenFor = async (router: string) => (await auth((await world()).a, `enrol router ${router}`)).stdout.trim();

test('a copy revokes the key that another copy has rotated, and the name can be used again', async (t) => {
  t.timeout(240_000);
  const { a, b, as, works } = await world();
  await auth(a, 'add operator bob');
  await auth(a, 'rotate operator bob');
  const bob = credsIn(a, 'bob');
  t.like(JSON.parse((await auth(b, 'revoke operator bob --json')).stdout), { seen: true, unchecked: undefined });
  t.false(await works(bob));
  t.is((await auth(a, 'add operator bob')).code, 0);
  t.is((await as(a.credsFile({ role: 'operator', name: 'bob' }), 'members')).code, 0);
  t.is((await auth(b, `revoke key ${userClaimsOf(credsIn(a, 'bob'))?.sub} --json`)).code, 0);
  t.false(await works(credsIn(a, 'bob')));
  t.regex(
    (await auth(b, `revoke key ${userClaimsOf(read(a.credsFile(systemUser)))?.sub}`)).stderr,
    /cannot be revoked/,
  );
});

test('a rotation without a quorum does not outlive a revocation from another copy', async (t) => {
  t.timeout(240_000);
  const { a, b, as, works, killController, startController } = await world();
  for (const name of ['carol', 'dave', 'erin', 'frank']) await auth(a, `add operator ${name}`);
  await auth(b, 'list');
  await killController();
  t.regex((await auth(a, 'rotate operator carol')).stderr, /recorded only in this folder/);
  for (const name of ['dave', 'erin']) await auth(a, `rotate operator ${name} --keep-old`);
  t.true(await works(credsIn(a, 'erin')));
  t.regex((await auth(b, 'revoke operator erin')).stdout, /^▲.*a key that this folder did not know/s);
  t.false(await works(credsIn(a, 'erin')));
  const frank = await auth(b, 'revoke operator frank');
  t.regex(frank.stdout + frank.stderr, /^✔.*the register was not checked/s);
  t.regex((await auth(a, 'rotate operator frank')).stderr, /key-revoked/);
  await startController();
  for (const attempt of ['first', 'second'])
    t.regex((await auth(b, 'revoke operator carol')).stdout, /^▲.*another copy of the folder has revoked/s, attempt);
  await auth(b, 'revoke operator dave');
  t.regex((await as(a.credsFile({ role: 'operator', name: 'dave' }), 'model list')).stderr, /key-revoked/);
  await auth(a, 'list');
  t.deepEqual([await works(credsIn(a, 'carol')), await works(credsIn(a, 'dave'))], [false, false]);
  t.is((await auth(b, 'revoke operator carol')).code, 0);
});

test('a push keeps a revocation that the servers held only between its lookups', async (t) => {
  t.timeout(120_000);
  const { a, b, works } = await world();
  await auth(a, 'add operator gina');
  const gina = credsIn(a, 'gina');
  const older = trustOf(a.read()).accountJwt;
  const access = accessTo(b, undefined);
  const beforeRevoking = async (): Promise<void> => {
    await auth(a, 'revoke operator gina');
    await withResolvers(access, (resolvers) => resolvers.lookUp().then(() => resolvers.send(older)));
  };
  // With a holder, the push does not read gina's entries in the register.
  await push({ ...access, beforeRevoking }, { holder: { role: 'operator', name: 'nobody' } }, Date.now());
  t.false(await works(gina));
  const [file] = natsHostFiles(b, { host: '127.0.0.1', folder: '/a', stateFolder: '/b' }, Date.now()).state;
  t.true(readAccount(file?.text ?? '').issuedAt < readAccount(older).issuedAt, 'the files of a new host never win');
});

test('a command restores the revocations of servers that have returned to an older state', async (t) => {
  t.timeout(120_000);
  const { a, works } = await world();
  await auth(a, 'add operator ida');
  const ida = credsIn(a, 'ida');
  const older = trustOf(a.read()).accountJwt;
  await auth(a, 'revoke operator ida');
  await withResolvers(accessTo(a, undefined), (resolvers) => resolvers.lookUp().then(() => resolvers.send(older)));
  await eventually(() => works(ida), { what: 'the older state' });
  t.regex((await auth(a, 'list')).stderr, /lacks the revocation of 1 key/);
  t.false(await works(ida));
  t.notRegex((await auth(a, 'list')).stderr, /warning/);
});

test('a rotation fails if another copy revokes the new key meanwhile', async (t) => {
  t.timeout(120_000);
  const { a, b } = await world();
  await auth(a, 'add operator jan');
  const beforeRevoking = async (): Promise<void> => {
    await auth(b, `revoke key ${userClaimsOf(credsIn(a, 'jan'))?.sub}`);
  };
  const access = { ...accessTo(a, undefined), beforeRevoking };
  const rotation = operatorKeys.addNext(access, { role: 'operator', name: 'jan' }, { kept: null }, Date.now());
  await t.throwsAsync(rotation, { code: 'key-revoked' });
  t.is((await auth(a, 'add operator jan')).code, 0);
});

test('a copy reports what another copy has revoked and added without a quorum', async (t) => {
  t.timeout(240_000);
  const { a, b, killController, startController } = await world();
  await auth(a, 'add operator kim');
  const key = userClaimsOf(credsIn(a, 'kim'))?.sub;
  await auth(b, 'list');
  await killController();
  await auth(a, 'revoke operator kim');
  const added = await auth(b, `add operator kai --public-key ${key}`);
  await auth(a, 'add operator lea --access admin');
  await auth(b, 'add operator lea');
  await startController();
  const before = await auth(b, 'list');
  await auth(a, 'list');
  const after = await auth(b, 'list');
  t.deepEqual(
    [added.code, /kim\t.*?\t(.*?)\t/.exec(before.stdout)?.[1], /lea\t(.*?)\t/.exec(after.stdout)?.[1]],
    [1, 'revoked', 'admin,read-only'],
  );
});

test('a router is enrolled by the name of its entity, and revoked by it after the entity was deleted', async (t) => {
  t.timeout(120_000);
  const { b, admin, works } = await world();
  const { entity } = JSON.parse(
    (await admin('model create router --name berlin --json --request-id create-berlin')).stdout,
  );
  const { creds } = await enrol(await tokenFor('berlin'));
  t.is(userClaimsOf(read(creds))?.name, entity.id);
  await admin(`model create router --id twin --name twin --tag quorate.key=${userClaimsOf(read(creds))?.sub}`);
  t.is((await auth(b, 'revoke router twin')).code, 0);
  t.true(await works(read(creds)));
  t.regex((await admin(`model delete router ${entity.id} --yes`)).stderr, /routers retire/);
  // Only an undo, or a program, deletes an enrolled router.
  t.like(await admin('model undo create-berlin --overwrite --yes'), { code: 0 });
  t.like(await admin('model get router berlin'), { code: 1 });
  t.is((await auth(b, 'revoke router berlin')).code, 0);
  t.false(await works(read(creds)));
});

test('a new cluster from a backup refuses spent tokens, and finds the keys that routers got after the backup', async (t) => {
  t.timeout(240_000);
  const { a, admin, works, killController, startController } = await world();
  const backup = path.join(temporaryDirectory('backup'), 'saved.snapshot');
  const before = await tokenFor('edge-1');
  await admin(`snapshot save ${backup}`);
  const after = await tokenFor('edge-2');
  const [first, second] = [await enrol(before), await enrol(after)];
  await killController();
  await startController(backup);
  t.like(await callQuorate(['router', 'rotate', '--config', first.config]), { code: 0 });
  t.regex((await auth(a, 'list')).stdout, /edge-2\town\tmay connect/);
  for (const token of [before, after]) t.regex((await enrol(token)).stderr, /enrolment-refused/);
  t.is((await auth(a, 'revoke router edge-2')).code, 0);
  t.deepEqual([await works(read(first.creds)), await works(read(second.creds))], [true, false]);
});

test('a router gets no key until the baseline of gates is raised', async (t) => {
  t.timeout(240_000);
  const { a, admin, killController, startController } = await startRegisterWorld(1);
  const { config } = await enrol((await auth(a, 'enrol router edge-9')).stdout.trim());
  const backup = path.join(temporaryDirectory('backup'), 'saved.snapshot');
  await admin(`snapshot save ${backup}`);
  await killController();
  await startController(backup, { QUORATE_PROTOCOL_MAX: '13' });
  const rotate = () => callQuorate(['router', 'rotate', '--config', config], { timeoutMs: 120_000 });
  t.regex((await rotate()).stderr, /the cluster accepts no changes/);
  await killController();
  await startController();
  t.like(await rotate(), { code: 0 });
});

test('keys are revoked before the baseline of gates is raised, and the register learns of it afterwards', async (t) => {
  t.timeout(240_000);
  const { a, b, admin, works, killController, startController } = await startRegisterWorld(1);
  await auth(a, 'add operator leaver');
  const { creds } = await enrol((await auth(a, 'enrol router edge-10')).stdout.trim());
  const keys = [credsIn(a, 'leaver'), read(creds)];
  const backup = path.join(temporaryDirectory('backup'), 'saved.snapshot');
  await admin(`snapshot save ${backup}`);
  await killController();
  await startController(backup, { QUORATE_PROTOCOL_MAX: '13' });
  t.deepEqual(await Promise.all(keys.map(works)), [true, true]);
  t.like(await auth(a, 'revoke operator leaver'), { code: 0 });
  t.regex((await auth(a, 'revoke router edge-10')).stdout, /only the controllers know all of its keys/);
  t.deepEqual(await Promise.all(keys.map(works)), [false, false]);
  t.like(await auth(a, 'enrol router edge-11'), { code: 1 });
  await killController();
  await startController();
  t.like(await auth(a, 'revoke router edge-10'), { code: 0 });
  const { revoked } = JSON.parse((await auth(b, 'list --json')).stdout);
  t.deepEqual(revoked.map(({ name }: { name: string }) => name).sort(), ['edge-10', 'leaver']);
});

test('with permissions that lack the register, a router is revoked, and a token needs a push', async (t) => {
  t.timeout(120_000);
  const { a, works } = await world();
  const first = read((await enrol(await tokenFor('edge-3'))).creds);
  const now = readAccount(trustOf(a.read()).accountJwt);
  const signingKeys = JSON.parse(JSON.stringify(now.signingKeys).replace(/\.key\.(list|record)"/g, '.none.$1"'));
  const state = { ...now, signingKeys, issuedAt: now.issuedAt + 8 * 3_600 };
  const earlier = signAccount({ name: 'quorate-demo', publicKey: now.account }, state, signingSeed(a, 'operator'));
  await withResolvers(accessTo(a, undefined), (resolvers) => resolvers.lookUp().then(() => resolvers.send(earlier)));
  t.regex((await auth(a, 'list')).stderr, /before `quorate auth push/);
  t.regex((await auth(a, 'enrol router edge-33')).stderr, /needs the register[\s\S]*`quorate auth push/);
  const revoked = await auth(a, 'revoke router edge-3');
  t.regex(revoked.stdout, /only the controllers know all of its keys[\s\S]*the controllers refuse it too/);
  t.deepEqual([revoked.code, await works(first)], [1, false]);
  t.like(await auth(a, 'push'), { code: 0 });
  const second = read((await enrol(await tokenFor('edge-3'))).creds);
  t.notRegex((await auth(a, 'list')).stderr, /warning|error/);
  t.deepEqual([await works(first), await works(second)], [false, true]);
});

test('a push from an old copy gives servers that have lost their state the revocations in the register', async (t) => {
  t.timeout(180_000);
  const { a, store, running, start, works } = await world();
  await auth(a, 'add operator hans');
  const hans = credsIn(a, 'hans');
  await auth(a, 'revoke operator hans');
  await running.get('127.0.0.1')?.kill();
  rmSync(path.join(store.directory, '..', '127.0.0.1', 'resolver'), { recursive: true });
  await start('127.0.0.1');
  const old = copyFolder(store);
  await eventually(async () => (await auth(old, 'push')).code === 0, { what: 'a complete push', timeoutMs: 90_000 });
  t.deepEqual([await works(credsIn(a, 'admin')), await works(hans)], [true, false]);
});
