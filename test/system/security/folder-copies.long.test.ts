/** Copies of the key folder that disagree about hosts and leaf nodes, with three real NATS servers. */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import { readHostsPlan } from '../../../console/auth/folder/plan-file.js';
import { certificateFiles, writeFiles } from '../../../console/auth/operator/server-files.js';
import { firstPlan, withHost } from '../../../console/deploy/plan/plan.js';
import { adoptPlan, ensureKey, writeBundle } from '../../../console/deploy/plan/write-bundles.js';
import { readGreeting } from '../../../messaging/nats/probes/server-probe.js';
import { dayMs } from '../../../messaging/util/time-units.js';
import { openWhenAccepted } from '../../../node/server/cluster/start/refused-key.js';
import { callQuorate } from '../../support/cli.js';
import { hasLoopbackHosts, startFromFolder } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { auth, copyFolder, credsIn, startRegisterWorld } from './register-world.js';

const test = hasLoopbackHosts ? ava.serial : ava.serial.skip;
let started: ReturnType<typeof startRegisterWorld> | undefined;
const world = () => (started ??= startRegisterWorld(3));

/** Starts a leaf node straight from the folder `a`. */
async function startLeaf(name: string) {
  const { a } = await world();
  const [folder, port] = [join(a.directory, 'leaves', name), await reservePort()];
  await auth(
    a,
    `leaf ${name} --host 127.0.0.1 --port ${port} --routers r --nats-folder ${folder} --state-folder ${temporaryDirectory(name)}`,
  );
  let server = await startFromFolder(folder, process.env['QUORATE_TEST_NATS_SERVER']);
  await eventually(async () => (await auth(a, 'push')).code === 0, { what: 'the link', timeoutMs: 60_000 });
  return {
    folder,
    url: `tls://127.0.0.1:${port}`,
    async restart() {
      await server.stop();
      server = await startFromFolder(folder, process.env['QUORATE_TEST_NATS_SERVER']);
    },
    async remove() {
      await server.stop();
      await auth(a, `revoke leaf ${name}`);
    },
  };
}

test('--drop-old keeps the link in use, and a push names a leaf node that is cut off', async (t) => {
  t.timeout(240_000);
  const { a, b } = await world();
  const leaf = await startLeaf('site');
  t.teardown(leaf.remove);
  await auth(a, 'leaf site');
  const used = a.read().leaves?.[0]?.linkKey;
  await auth(b, 'leaf site');
  t.regex((await auth(a, 'leaf site --drop-old')).stderr, /does not use its newest link; nothing was revoked/);
  await leaf.restart();
  const dropped = await auth(a, 'leaf site --drop-old');
  t.regex(dropped.stdout + dropped.stderr, /^✔.*another copy of the folder has also issued/s);
  t.deepEqual(a.read().leaves?.[0]?.previousKeys, [used]);
  await auth(a, `revoke key ${used}`);
  const pushed = await auth(b, 'push');
  t.is(pushed.code, 1);
  t.regex(pushed.stdout, /leaf node site runs without a valid link/);
});

test('a leaf node is not taken for a server, and an old folder renews its expired certificate', async (t) => {
  t.timeout(240_000);
  const { a, store, urls } = await world();
  const leaf = await startLeaf('other');
  t.teardown(leaf.remove);
  t.like(await readGreeting(leaf.url, 10_000), { server_name: 'leaf-other' });
  t.regex((await auth(a, `list --nats ${leaf.url}`)).stderr, /is a leaf node/);
  // The client chooses among the addresses at random.
  for (const _ of [1, 2, 3]) t.notRegex((await auth(a, `list --nats ${leaf.url},${urls[0]}`)).stderr, /warning|error/);

  writeFiles(
    a,
    leaf.folder,
    certificateFiles(a, 'demo', { names: ['127.0.0.1'], server: 'leaf', now: Date.now() - 800 * dayMs }),
  );
  await leaf.restart();
  t.regex((await auth(a, 'push')).stdout, /certificate of leaf other has expired.*quorate auth certificate/);
  t.regex((await auth(copyFolder(store), 'certificate')).stdout, /leaves.other/);
});

test('a deployed controller neither starts nor stays on a leaf node', async (t) => {
  t.timeout(240_000);
  const { store, urls } = await world();
  const leaf = await startLeaf('third');
  t.teardown(leaf.remove);
  const credsFile = store.credsFile({ role: 'controller', name: 'ctrl1' });
  const options = { name: 'test', credsFile, tls: { caFile: store.authorityFile }, inOrder: true };
  const starting = await openWhenAccepted({ ...options, servers: [leaf.url, ...urls] });
  t.is(starting.info?.server_name, '127.0.0.1');
  await starting.close();

  const running = await openWhenAccepted({ ...options, servers: urls.toSpliced(1, 0, leaf.url) });
  t.teardown(() => running.close());
  const [events, visited] = [running.status(), [] as unknown[]];
  await running.reconnect();
  for await (const { type } of events) if (type === 'reconnect' && visited.push(running.info?.server_name) === 2) break;
  t.regex(visited.join(), /^leaf-third,127/);
});

test('a folder that has reused an id takes the recorded host, and names its keys until they are revoked', async (t) => {
  t.timeout(240_000);
  const { store } = await world();
  const [first, second] = [copyFolder(store), copyFolder(store)];
  for (const [folder, address] of [
    [first, '127.0.0.2'],
    [second, '127.0.0.3'],
  ] as const) {
    const { plan, host } = withHost(firstPlan(['127.0.0.1']), { address }, folder.read());
    await adoptPlan(folder, plan, Date.now());
    await ensureKey(folder, host.id, Date.now());
    await writeBundle(folder, plan, host, Date.now());
  }
  await auth(first, 'list');
  const env = { XDG_CONFIG_HOME: temporaryDirectory('home'), QUORATE_AUTH_DIR: second.directory };
  t.regex((await callQuorate(['deploy', 'plan', '--dry-run'], { env })).stdout, /root@127\.0\.0\.2/);
  t.is(readHostsPlan(second).hosts[1]?.address, '127.0.0.3');
  t.regex((await callQuorate(['deploy', 'plan'], { env })).stderr, /had planned ctrl2 on 127\.0\.0\.3/);
  t.deepEqual(readHostsPlan(second), readHostsPlan(first));
  t.false(existsSync(second.credsFile({ role: 'controller', name: 'ctrl2' })));
  const remedies = (await auth(second, 'list')).stderr.match(/revoke key \w+/g) ?? [];
  t.is(remedies.length, 2);
  for (const line of remedies) t.like(await auth(second, line), { code: 0 });
  t.notRegex((await auth(second, 'list')).stderr, /warning|error/);
  const keysIn = (folder: typeof store) =>
    folder
      .read()
      .identities.filter(({ name }) => name.endsWith('ctrl2'))
      .map(({ publicKey, previousKey }) => [publicKey, previousKey])
      .sort();
  t.deepEqual(keysIn(second), keysIn(first));
});

test('one restored server of three regains the revocations without a push', async (t) => {
  t.timeout(240_000);
  const { a, store, running, start, works } = await world();
  const host = '127.0.0.3';
  const [backup, resolver] = [temporaryDirectory('backup'), join(store.directory, '..', host, 'resolver')];
  await auth(a, 'add operator bob');
  const bob = credsIn(a, 'bob');
  cpSync(resolver, backup, { recursive: true });
  t.like(await auth(a, 'revoke operator bob'), { code: 0 });
  await running.get(host)?.stop();
  rmSync(resolver, { recursive: true });
  cpSync(backup, resolver, { recursive: true });
  await start(host);
  await eventually(async () => !(await works(bob)), { what: 'the revocation', timeoutMs: 60_000 });
});
