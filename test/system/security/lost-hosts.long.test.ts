/** What `deploy plan` and `auth push` do about hosts that are removed, lost or broken, with a real NATS server. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { trustOf } from '../../../console/auth/folder/deployment.js';
import { readHostsPlan } from '../../../console/auth/folder/plan-file.js';
import type { AuthStore } from '../../../console/auth/folder/store.js';
import { firstPlan, withHost } from '../../../console/deploy/plan/plan.js';
import { adoptPlan } from '../../../console/deploy/plan/write-bundles.js';
import { callQuorate } from '../../support/cli.js';
import { hasLoopbackHosts } from '../../support/operator-mode.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { auth, copyFolder, credsIn, startRegisterWorld } from './register-world.js';

const serial = hasLoopbackHosts ? test.serial : test.serial.skip;
let started: ReturnType<typeof startRegisterWorld> | undefined;
const world = () => (started ??= startRegisterWorld(1));
const deploy = (folder: AuthStore, line: string) =>
  callQuorate(['deploy', ...line.split(' '), '--dir', folder.directory], {
    env: { XDG_CONFIG_HOME: temporaryDirectory('home') },
    timeoutMs: 120_000,
  });

serial(
  'after a restore, a plan drops a host that only the servers know as revoked, and issues no keys for a learned one',
  async (t) => {
    t.timeout(240_000);
    const { a, admin, killController, startController } = await world();
    await adoptPlan(a, firstPlan(['127.0.0.1', '127.0.0.2']), Date.now());
    await deploy(a, 'plan');
    const [old, snapshot] = [copyFolder(a), join(temporaryDirectory('backup'), 'old.snapshot')];
    await adoptPlan(a, withHost(readHostsPlan(a), { address: '127.0.0.3' }, a.read()).plan, Date.now());
    t.regex(
      (await auth(a, 'push')).stdout,
      /127\.0\.0\.2 is permanently lost: `quorate deploy remove ctrl2.*deploy remove ctrl3/s,
    );
    await admin('model create service --name web');
    t.like(await admin(`snapshot save ${snapshot}`), { code: 0 });
    const removed = await admin(`deploy remove ctrl2 --yes --i-understand ctrl2 --dir ${a.directory}`);
    t.regex(removed.stderr, /its key may still work.*`quorate deploy remove ctrl3/s);
    await killController();
    await startController(snapshot);

    for (const line of ['plan --dry-run', 'plan'])
      t.deepEqual((await deploy(old, line)).stdout.match(/(?<=install )ctrl\d/g), ['ctrl1', 'ctrl3'], line);
    t.false(old.read().identities.some(({ name }) => name.endsWith('ctrl3')));
    t.like(await admin(`deploy remove ctrl3 --yes --i-understand ctrl3 --dir ${a.directory}`), { code: 0 });
    t.like(await auth(a, 'push'), { code: 0 });
  },
);

serial('a push names the error of a server that cannot store it', async (t) => {
  t.timeout(240_000);
  const { a, store } = await world();
  const file = join(store.directory, '..', '127.0.0.1', 'resolver', `${trustOf(a.read()).account}.jwt`);
  // Unlike a file mode, this also stops root.
  rmSync(file);
  mkdirSync(file);
  const pushed = await auth(a, 'push');
  t.is(pushed.code, 1);
  t.regex(pushed.stdout, /127\.0\.0\.1 did not store the change: .*is a directory.*resolver folder/s);
  rmSync(file, { recursive: true });
  t.like(await auth(a, 'push'), { code: 0 });
});

serial("the removal of a host fails while the host's read-only key may still work", async (t) => {
  t.timeout(240_000);
  const { a, admin, urls, works, killController, startController } = await startRegisterWorld(1);
  await adoptPlan(a, firstPlan(['127.0.0.1', '127.0.0.2']), Date.now());
  await deploy(a, 'plan');
  // Another copy of the folder replaces that key while the register is out of reach.
  const b = copyFolder(a);
  await killController();
  await auth(b, `rotate operator root-ctrl2 --nats ${urls.join()}`);
  await startController();
  const key = credsIn(b, 'root-ctrl2');

  const removed = await admin(`deploy remove ctrl2 --yes --i-understand ctrl2 --dir ${a.directory}`);
  t.true(await works(key));
  t.is(removed.code, 1, removed.stdout + removed.stderr);
  t.regex(removed.stderr, /its read-only key root-ctrl2 may still work.*auth push.*auth revoke operator root-ctrl2/s);
  t.notRegex(removed.stdout, /✔/);

  await auth(b, `push --nats ${urls.join()}`);
  t.like(await auth(a, 'revoke operator root-ctrl2'), { code: 0 });
  t.false(await works(key));
});
