/**
 * Revoking a controller's key is an operation: it has a record, excludes other operations, and survives a leader crash.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { openConnection } from '../../../messaging/index.js';
import { protocolVersion } from '../../../messaging/wire/protocol.js';
import { type OperationView, revokeStepName } from '../../../messaging/wire/schemas/operations.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { authIn } from '../../support/cli.js';
import { hasLoopbackHosts, startOperatorServers } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { accepted, copyOf, ids, refused, trials, world } from './operator-world.js';

const test = hasLoopbackHosts ? ava.serial : ava.serial.skip;
/** Higher than any process id of Linux. */
const unusedPid = 2 ** 22 + 1;

/** Returns the test cluster once all three voters are healthy and the leader would start a key operation. */
async function ready() {
  const started = await world();
  const isReady = async (): Promise<boolean> => {
    const plan = await started.client.request('operation.plan', { workflow: 'rotate-key', node: 'ctrl1' });
    return plan.mayRun && plan.before.healthyVoters === ids.length;
  };
  await eventually(isReady, { what: 'three healthy voters', timeoutMs: 90_000 });
  return started;
}

async function newest(): Promise<OperationView | undefined> {
  return (await (await world()).client.request('operation.list', { limit: 1 })).operations[0];
}

/** Holds the lock of the folder, so that a command waits in its step. Returns a function that releases it. */
async function lockFolder(): Promise<() => void> {
  const lock = path.join((await world()).store.directory, 'auth.lock');
  writeFileSync(lock, `${process.pid}`);
  return () => rmSync(lock, { force: true });
}

const isRevoking = async (): Promise<boolean> =>
  (await newest())?.steps.some(({ step, state }) => step === revokeStepName && state === 'running') === true;

test('a key rotation is recorded as an operation, with the requesting machine and its verifications', async (t) => {
  t.timeout(180_000);
  const { auth, client } = await ready();
  const before = await newest();
  t.regex((await auth('rotate', 'controller', 'ctrl2', '--dry-run')).stdout, /checks passed[\s\S]*Steps/);
  t.deepEqual(await newest(), before, 'a dry run starts nothing');
  const { stdout, stderr } = await auth('rotate', 'controller', 'ctrl2', '--json');
  const record = await client.request('operation.get', { id: JSON.parse(stdout || '{}').operation ?? stderr });
  t.like(record, { state: 'done', title: 'rotate the key of ctrl2', requestedBy: 'registrar' });
  t.regex(record.origin ?? '', /.@./);
  t.deepEqual(
    record.verifications.map(({ detail }) => detail),
    ['tested on 3 servers', 'it is connected'],
  );
  const forged = client.request('key.report', { id: record.id, report: { state: 'refused', sentence: '' } });
  await t.throwsAsync(forged, { code: 'not-found', message: /alice has started no operation/ });
});

test('each controller knows that NATS has three servers', async (t) => {
  t.timeout(180_000);
  const statuses = await (await ready()).client.collectStatus(2_000);
  t.deepEqual(new Set(statuses.map(({ nats }) => nats?.servers)), new Set([3]));
});

test('no controller key is rotated or revoked while another operation runs, unless the operator overrides the check', async (t) => {
  t.timeout(180_000);
  const { auth, client, store } = await ready();
  await auth('add', 'controller', 'spare');
  const key = copyOf(store.credsFile({ role: 'controller', name: 'spare' }));
  const { id } = await client.request('operation.start', { workflow: 'upgrade', node: 'ctrl3' });
  t.teardown(() => client.request('operation.cancel', { id }).then(() => undefined));
  for (const verb of ['rotate', 'revoke'])
    t.regex(
      (await auth(verb, 'controller', 'spare', '--yes')).stderr,
      /\(upgrade\) is (running|waiting)[\s\S]*check-failed/,
    );
  t.deepEqual(await trials(key), accepted);
  const forced = await auth('revoke', 'controller', 'spare', '--yes', '--i-understand', 'spare');
  t.regex(forced.stderr, /does not run as an operation: the check no-operation-running is overridden/);
  t.deepEqual([forced.code, await trials(key)], [0, refused]);
});

test('if a quorum answers but no leader runs the checks, no key is revoked unless the operator overrides that', async (t) => {
  t.timeout(180_000);
  const statuses = await (await ready()).client.collectStatus(2_000);
  // On another server, a stand-in repeats the statuses of the healthy cluster, and answers nothing else.
  const { store, urls } = await startOperatorServers('demo', 1);
  const auth = authIn(store);
  for (const id of ['ctrl1', 'spare']) await auth('add', 'controller', id);
  const credsFile = store.credsFile({ role: 'controller', name: 'ctrl1' });
  const standIn = await openConnection({
    servers: urls,
    name: 'test',
    credsFile,
    tls: { caFile: store.authorityFile },
  });
  t.teardown(() => standIn.close());
  standIn.subscribe(subjectsOf('demo').apiTo('all'), {
    callback: (_error, message) => {
      for (const result of statuses)
        message.respond(JSON.stringify({ v: protocolVersion, ok: true, node: result.node, result }));
    },
  });
  await standIn.flush();
  const { code, stderr } = await auth('revoke', 'controller', 'spare', '--yes');
  t.regex(stderr, /no leader has run its checks.*its key is still valid \(check-failed\)/);
  t.is(code, 1);
  t.regex((await auth('list')).stdout, /spare/);
  t.regex((await auth('revoke', 'controller', 'spare', '--yes', '--i-understand', 'spare')).stdout, /^✔/);
});

test('a revocation completes under the next leader if the first is killed in the middle', async (t) => {
  t.timeout(180_000);
  const { auth, controllers, startController, store } = await ready();
  await auth('add', 'controller', 'stolen');
  const key = copyOf(store.credsFile({ role: 'controller', name: 'stolen' }));
  const unlock = await lockFolder();
  const revoking = auth('revoke', 'controller', 'stolen');
  await eventually(isRevoking, { what: 'the step of the command', timeoutMs: 60_000 });
  const first = (await newest())?.runner ?? '';
  await controllers[ids.indexOf(first)]?.kill();
  unlock();
  const { code, stdout, stderr } = await revoking;
  controllers[ids.indexOf(first)] = await startController(first);
  const record = await newest();
  t.is(code, 0, stderr);
  t.true(stdout.includes(`operation ${record?.id}`), stdout);
  t.like(record, { state: 'done', title: 'revoke the key of stolen' });
  t.not(record?.runner, first);
  t.deepEqual(await trials(key), refused);
});

test('the operation of a suspended command fails, and the command then revokes nothing', async (t) => {
  t.timeout(180_000);
  const { auth, credsOf, store } = await ready();
  const old = copyOf(credsOf('ctrl3'));
  // The command reads the lock file just before it revokes. Replacing the file with a pipe blocks the process there.
  const lock = path.join(store.directory, 'auth.lock');
  execFileSync('mkfifo', [lock]);
  t.teardown(() => rmSync(lock, { force: true }));
  const command = await startQuorate(['auth', 'revoke', 'controller', 'ctrl3', '--yes', '--dir', store.directory]);
  const pipe = await eventually(() => openSync(lock, constants.O_WRONLY | constants.O_NONBLOCK), {
    what: 'the command to read the lock',
    timeoutMs: 60_000,
    show: command.logs,
  });
  await eventually(async () => (await newest())?.state === 'failed', { what: 'its failure', timeoutMs: 60_000 });
  t.regex((await newest())?.error?.message ?? '', /the command has not reported/);
  // The command reads a stale lock more than once, so put a regular file in place before it continues.
  rmSync(lock);
  writeFileSync(lock, `${unusedPid}`);
  writeSync(pipe, `${unusedPid}`);
  closeSync(pipe);
  t.is((await command.waitForExit(60_000)).code, 1);
  t.regex(command.stderr(), /the key of ctrl3 is still valid: the operation \S+ has already ended/);
  t.deepEqual(await trials(old), accepted);
  t.is((await auth('rotate', 'controller', 'ctrl3')).code, 0);
  t.deepEqual([await trials(old), await trials(credsOf('ctrl3'))], [refused, accepted]);
});

test('a standalone controller rotates its key in an operation, and is not cut off', async (t) => {
  t.timeout(180_000);
  const { store, urls } = await startOperatorServers('alone', 1);
  const auth = authIn(store);
  await auth('add', 'controller', 'solo');
  const key = copyOf(store.credsFile({ role: 'controller', name: 'solo' }));
  const reach = ['--cluster', 'alone', '--nats', urls.join(), '--tls-ca', store.authorityFile, '--creds-file', key];
  const solo = await startQuorate([
    'node',
    '--id',
    'solo',
    '--standalone',
    '--data-dir',
    temporaryDirectory('solo'),
    ...reach,
  ]);
  await eventually(async () => (await auth('rotate', 'controller', 'solo', '--dry-run')).stdout.includes('Steps'), {
    what: 'the controller to serve',
    timeoutMs: 90_000,
    show: solo.logs,
  });
  const { stdout, stderr } = await auth('rotate', 'controller', 'solo');
  t.regex(stdout, /^✔[\s\S]*operation \S+\n$/, stderr);
  t.regex((await auth('revoke', 'controller', 'solo', '--yes')).stderr, /check-failed\)\n +Give it a new key instead/);
  await solo.stop();
});

test('of two voters that are revoked at the same time, one keeps its key, and writes go on', async (t) => {
  t.timeout(180_000);
  const { auth, client, credsOf } = await ready();
  const { leader } = await client.request('members.list', {});
  const targets = [leader, ids.find((id) => id !== leader) ?? ''];
  const results = await Promise.all(targets.map((id) => auth('revoke', 'controller', id, '--yes')));
  t.deepEqual(results.map(({ code }) => code).toSorted(), [0, 1], results.map(({ stderr }) => stderr).join());
  for (const [at, id] of targets.entries())
    t.deepEqual(await trials(credsOf(id)), results[at]?.code === 0 ? refused : accepted);
  await t.notThrowsAsync(client.request('model.create', { kind: 'service', name: 'with-two-voters' }));
});
