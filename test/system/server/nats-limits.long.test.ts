/** A controller reports why NATS refuses it, and warns before its credentials expire. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { ExpiryWatch } from '../../../messaging/rules/health/judge/expiry-watch.js';
import { startCluster } from '../../support/cluster.js';
import { nodesWith, untilHealth } from '../../support/health.js';
import { startNatsServer } from '../../support/nats.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { createAccount } from '../messaging/accounts.js';

test('under a limit of 10 subscriptions the status says that writes fail, until the limit is raised', async (t) => {
  const cluster = await startCluster({ timing: 'shipped', controllers: 1 });
  t.teardown(() => cluster.end());
  await cluster.nats.restart('max_subscriptions: 10');
  const limited = await untilHealth(cluster, 'the alarm', (health) => nodesWith(health, 'nats-subscriptions') === 'n1');
  t.false(limited.takesWrites);
  await cluster.nats.restart('');
  await untilHealth(cluster, 'its end', (health) => health.takesWrites === true);
  await cluster.api.request('model.create', { kind: 'service', name: 'after' });
});

test('a controller that cannot connect logs the reason that the NATS server gave', async (t) => {
  const nats = await startNatsServer({ config: 'max_connections: 2' });
  const controller = await startQuorate([
    'node',
    '--id',
    'n1',
    '--data-dir',
    temporaryDirectory('n1'),
    '--nats',
    nats.url,
  ]);
  t.regex(await controller.waitForLog('maximum connections exceeded'), /"code":"nats-waiting"/);
  await controller.stop();
  await nats.stop();
});

test('a JWT causes a warning from the last fifth of its validity until its file is renewed', async (t) => {
  const account = createAccount();
  const credsFile = path.join(temporaryDirectory('creds'), 'n1.creds');
  const began = Date.now();
  const issue = (seconds: number): void =>
    writeFileSync(credsFile, account.creds({ expiresAt: Math.floor(began / 1_000) + seconds }));
  let now = began;
  const said: (string | null)[] = [];
  const watch = new ExpiryWatch({
    files: { credsFile },
    now: () => now,
    changed: (warning) => said.push(warning && (/^the JWT in .* (expire[sd]) at /.exec(warning)?.[1] ?? warning)),
  });
  issue(1_000);
  for (const seconds of [700, 900, 950, 1_100]) {
    now = began + seconds * 1_000;
    await watch.look();
  }
  issue(100_000);
  await watch.look();
  t.deepEqual(said, ['expires', 'expired', null]);
});
