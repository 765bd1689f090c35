/** The cluster records hosts and leaf nodes, and tests what real NATS servers enforce. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import { openWhenAccepted } from '../../../node/server/cluster/start/refused-key.js';
import { startFromFolder } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { auth, copyFolder, startRegisterWorld } from './register-world.js';

const test = ava.serial;
const host = '127.0.0.1';
let started: ReturnType<typeof startRegisterWorld> | undefined;
const world = () => (started ??= startRegisterWorld(1));

async function reports(wanted: RegExp): Promise<void> {
  const { admin } = await world();
  let last = '';
  const matches = async (): Promise<boolean> => {
    last = (await admin('status --json')).stdout;
    const alarms: { code: string; message: string }[] = JSON.parse(last).controllers[0].alarms;
    return wanted.test(
      alarms
        .flatMap(({ code, message }) => (code === 'revocations-missing' ? message : []))
        .sort()
        .join(),
    );
  };
  await eventually(matches, { what: `alarms like ${wanted}`, timeoutMs: 60_000, show: () => last });
}

async function restartWith(backup: string): Promise<void> {
  const { running, start, store } = await world();
  const resolver = join(store.directory, '..', host, 'resolver');
  await running.get(host)?.stop();
  rmSync(resolver, { recursive: true });
  cpSync(backup, resolver, { recursive: true });
  await start(host);
}

test('a restored server and a leaf node that missed a push are reported, and an old folder mends both', async (t) => {
  t.timeout(240_000);
  const { a, b, store } = await world();
  const [backup, site] = [temporaryDirectory('backup'), join(a.directory, 'leaves', 'site')];
  await auth(
    a,
    `leaf site --host ${host} --port ${await reservePort()} --routers r --nats-folder ${site} --state-folder ${temporaryDirectory('site')}`,
  );
  await auth(a, 'add operator bob');
  cpSync(join(store.directory, '..', host, 'resolver'), backup, { recursive: true });
  await auth(a, 'revoke operator bob');
  await restartWith(backup);
  const leaf = await startFromFolder(site);
  await reports(/NATS server .*leaf node site/);
  t.like(await auth(b, 'push'), { code: 0 });
  await reports(/^$/);
  await leaf.stop();
  await auth(a, 'revoke leaf site');
  await auth(b, 'list');
  t.deepEqual(b.read().leaves, []);
});

test('a removed server stays removed, also in a new cluster from a backup', async (t) => {
  t.timeout(240_000);
  const { a, b, admin, killController, startController } = await world();
  await auth(a, `certificate --nats-host ${host},localhost`);
  for (const folder of [a, b]) await auth(folder, 'list');
  t.deepEqual(b.read().hosts, [host, 'localhost']);
  const old = copyFolder(b);
  await auth(b, `certificate --nats-host ${host}`);
  await auth(b, 'list');
  await admin('model create service --name web');
  const file = join(temporaryDirectory('snapshot'), 'demo.snapshot');
  t.like(await admin(`snapshot save ${file}`), { code: 0 });
  await killController();
  await startController(file);
  await eventually(async () => (await auth(old, 'list')).code === 0 && old.read().hosts.length === 1, {
    what: 'the removal',
  });
});

test('a deployed controller that NATS refuses connects after a push', async (t) => {
  t.timeout(240_000);
  const { admin, b, store, urls } = await world();
  await restartWith(temporaryDirectory('empty'));
  const advised = Promise.withResolvers<void>();
  const connecting = openWhenAccepted({
    servers: urls,
    name: 'test',
    credsFile: store.credsFile({ role: 'controller', name: 'ctrl1' }),
    tls: { caFile: store.authorityFile },
    waitForServer: true,
    onConnectFailure: ({ remedy }) => void (remedy.includes('auth push') && advised.resolve()),
  });
  await advised.promise;
  t.regex((await admin('status')).stderr, /lost their state.*quorate auth push/s);
  t.like(await auth(b, 'push'), { code: 0 });
  await (await connecting).close();
});
