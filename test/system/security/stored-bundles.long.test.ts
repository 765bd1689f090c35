/** A new NATS server starts with the revocations of its bundle. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { readAccount } from '../../../console/auth/operator/account.js';
import { decodeBundle } from '../../../console/deploy/plan/bundle.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { quorateWith } from '../../support/cli.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

test('a revocation reaches the bundles in the folder, also while no server answers and another bundle is damaged', async (t) => {
  const home = temporaryDirectory('operator');
  const file = (...names: string[]): string => path.join(home, 'auth', ...names);
  const env = { XDG_CONFIG_HOME: home, QUORATE_AUTH_DIR: file() };
  const offline = ['--nats', `tls://127.0.0.1:${await reservePort()}`];
  const run = quorateWith(offline, { env });
  const bundle = () => decodeBundle(readFileSync(file('bundles', 'ctrl2.bundle'), 'utf8'), 'ctrl2');
  await run('deploy plan --cluster production --hosts 10.0.0.1,10.0.0.2');
  await run('auth add operator bob --access admin');
  const key = userClaimsOf(readFileSync(file('creds', 'operator-bob.creds'), 'utf8'))?.sub ?? '';
  const before = bundle();
  writeFileSync(file('bundles', 'ctrl1.bundle'), '{');
  await run('auth revoke operator bob');
  t.true(key in readAccount(bundle().natsState[0]?.text ?? '').revocations);
  t.deepEqual({ ...bundle(), natsState: [] }, { ...before, natsState: [] });
});
