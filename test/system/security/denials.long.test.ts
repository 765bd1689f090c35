/** Hand-written NATS permissions that deny verbs, and say nothing of the subjects of the access `deploy`. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { connect } from 'nats';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { permissionsOf } from '../../../messaging/nats/credentials/permissions.js';
import { deployVerbs } from '../../../messaging/wire/deploy-verbs.js';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { startQuorate } from '../../support/process.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const users: string[] = [];

/** Returns the flags with which the new user logs in. */
function addUser(kind: 'password' | 'seed', publish: object): string {
  const user = `u${users.length}`;
  const { publicKey, seed } = createKeyPair();
  const file = path.join(temporaryDirectory('key'), user);
  writeFileSync(file, kind === 'seed' ? seed : 'x');
  users.push(
    JSON.stringify({ ...(kind === 'seed' ? { nkey: publicKey } : { user, password: 'x' }), permissions: { publish } }),
  );
  return kind === 'seed' ? `--nkey-seed-file ${file}` : `--user ${user} --password-file ${file}`;
}

const denying = (verbs: readonly string[]) => ({ deny: verbs.map((verb) => `quorate.demo.api.*.*.${verb}`) });
const ofDeployKey = { allow: permissionsOf('demo', { role: 'operator', name: 'me', access: 'deploy' }).publish };
const admin = addUser('password', { allow: ['>'] });
const passwordAsKey = addUser('password', ofDeployKey);
const deployKey = addUser('seed', ofDeployKey);
const atLeader = addUser('password', { deny: ['quorate.demo.api.leader.*.model.delete'] });
const mended = addUser('password', denying(['model.delete', 'model.undo', 'rollout.>', 'deploy.>']));
const mayUndo = addUser('password', denying(['model.delete', 'deploy.>']));
const reader = addUser('password', denying(['model.create', 'model.update', 'log.level', 'operation.start']));
const drawn = await fc.sample(fc.subarray([...deployVerbs, 'log.level', 'operation.start']), {
  seed: testSeed(),
  numRuns: 6,
});
const denied = drawn.map((verbs, at) =>
  addUser(at % 2 === 0 ? 'password' : 'seed', denying(['model.delete', ...verbs])),
);

const nats = await startNatsServer({ config: `authorization { users: [${users.join(', ')}] }` });
const words = (line: string, user: string) => `${line} --cluster demo --nats ${nats.url} ${user}`.split(' ');
const as = (user: string, line: string) => callQuorate(words(`${line} --as me`, user));
await startQuorate(words(`node --id n1 --standalone --data-dir ${temporaryDirectory('node')}`, admin));
await eventually(async () => (await as(admin, 'model create service --id s --name s')).code === 0, { what: 'a write' });

for (const [at, user] of [passwordAsKey, atLeader, ...denied].entries())
  test(`a denial holds, and the check names the rule that is missing (user ${at})`, async (t) => {
    t.regex((await as(user, 'model delete service s --yes')).stderr, /nats-refused/);
    t.like(await as(admin, 'model get service s'), { code: 0 });
    t.regex((await as(user, 'check nats --json')).stdout, /is denied .*model\.delete.*api\.\*\.\*\.deploy\.>/s);
  });

test('a user with a password who may write only below `deploy.` is told to use a key', async (t) => {
  const { stderr } = await as(passwordAsKey, 'model create service --name refused');
  t.regex(stderr, /may write only below `deploy\.`.*nats-refused.*--nkey-seed-file/s);
  t.notRegex(stderr, /has read-only access/);
  t.regex((await as(reader, 'model create service --name refused')).stderr, /has read-only access/);
});

test('a denial holds on a connection that a program has opened itself', async (t) => {
  const connection = await connect({ servers: nats.url, user: 'u1', pass: 'x' });
  t.teardown(() => connection.close());
  const { request } = createApiClient({ connection, cluster: 'demo', from: 'me' });
  await t.throwsAsync(request('model.delete', { kind: 'service', id: 's' }), { code: 'nats-refused' });
});

test('a static deploy key writes, and harmless permissions pass the check', async (t) => {
  t.like(await as(deployKey, 'model create service --name deployed'), { code: 0 });
  for (const user of [admin, deployKey, mended])
    t.notRegex((await as(user, 'check nats --json')).stdout, /nats-denials/);
});

test('the check names the verbs that can still make a denied write', async (t) => {
  t.regex(
    (await as(mayUndo, 'check nats --json')).stdout,
    /model\.delete, but can make .* model\.undo, rollout\.start/,
  );
});

test('the check counts a server with two addresses once', async (t) => {
  const { stdout } = await as(admin, `check nats --nats ${nats.url.replace('127.0.0.1', 'localhost')}`);
  t.regex(stdout, /only one NATS server.*two of the addresses.* 1 NATS server:/s);
});
