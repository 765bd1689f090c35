/** Commands detect whose creds they were given, and `quorate auth` works with servers that require TLS first. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { toolPath } from '../../support/checkout.js';
import { authIn, callQuorate } from '../../support/cli.js';
import { startOperatorServers } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const test = ava.serial;
const isOldest = execFileSync(toolPath('nats-server'), ['--version'], { encoding: 'utf8' }).includes('v2.9.');

async function start(...flags: readonly string[]) {
  const servers = await startOperatorServers('demo', 1);
  const { store, urls } = servers;
  const auth = authIn(store, flags);
  await auth('add', 'operator', 'alice', '--access', 'admin');
  await auth('add', 'operator', 'bob');
  await auth('add', 'controller', 'ctrl1');
  const reach = ['--cluster', 'demo', '--nats', urls.join(), '--tls-ca', store.authorityFile, ...flags];
  const as = (role: 'operator' | 'controller', name: string) => [
    ...reach,
    '--creds-file',
    store.credsFile({ role, name }),
  ];
  const node = (...more: readonly string[]) =>
    startQuorate(['node', '--id', 'ctrl1', '--data-dir', temporaryDirectory('ctrl1'), ...more]);
  const untilServing = () =>
    eventually(async () => (await callQuorate(['members', ...as('operator', 'alice')])).stdout.includes('leader'), {
      what: 'a leader that answers alice, although --as is not given',
      timeoutMs: 90_000,
    });
  return { ...servers, auth, as, node, untilServing };
}

test("check nats uses the role of the given creds, and a controller with an operator's creds logs a permission error", async (t) => {
  t.timeout(120_000);
  const { as, node } = await start();
  for (const [role, name, expected] of [
    ['controller', 'ctrl1', 'controller'],
    ['operator', 'alice', 'operator'],
    ['operator', 'bob', 'read-only'],
  ] as const) {
    const checked = JSON.parse((await callQuorate(['check', 'nats', '--json', ...as(role, name)])).stdout);
    t.like(checked, { role: expected, name });
    t.like(
      checked.findings.find(({ check }: { check: string }) => check === 'nats-permissions'),
      { outcome: 'ok' },
    );
  }
  const named = await callQuorate(['check', 'nats', '--json', '--role', 'controller', ...as('controller', 'ctrl1')]);
  t.like(JSON.parse(named.stdout), { name: 'ctrl1' });
  const summed = await callQuorate(['check', 'nats', ...as('operator', 'bob')]);
  t.regex(summed.stdout, /checks passed +\(--verbose lists them\)/);
  const wrong = await node(...as('operator', 'alice'));
  await wrong.waitForLog(/permission/i);
  await wrong.stop();
  t.notRegex(wrong.logs(), /TypeError/);
});

test("restore --from works with the controller's key or an operator's, and prints only the controller's", async (t) => {
  t.timeout(180_000);
  const { as, node, untilServing } = await start();
  const first = await node('--bootstrap', ...as('controller', 'ctrl1'));
  await untilServing();
  const folder = temporaryDirectory('restore');
  const [file, config] = [path.join(folder, 'saved.snapshot'), path.join(folder, 'node.yaml')];
  await callQuorate(['model', 'create', 'service', '--name', 'web', ...as('operator', 'alice')]);
  await callQuorate(['snapshot', 'save', file, ...as('operator', 'alice')]);
  const restore = (id: string, ...flags: readonly string[]) =>
    callQuorate(['restore', '--from', file, '--id', id, '--data-dir', temporaryDirectory('blank'), ...flags]);
  t.regex((await restore('ctrl2', ...as('operator', 'alice'))).stderr, /cluster-exists/);
  t.regex(
    (await restore('ctrl1', ...as('controller', 'ctrl1'))).stderr,
    /cluster-exists/,
    'its only member has this id',
  );
  await first.stop();

  const byOperator = await restore('ctrl1', ...as('operator', 'alice'));
  t.regex(byOperator.stdout, /Start it, and add --creds-file with the key of ctrl1 and --router-signing-key-file:/);
  t.notRegex(byOperator.stdout, /alice\.creds/);
  writeFileSync(config, 'node:\n  name: from-the-file\n');
  const { stdout, stderr } = await restore('ctrl1', '--config', config, ...as('controller', 'ctrl1'));
  const [, printed = ''] = /Start it.*:\n\n {2}quorate (.*)/.exec(stdout) ?? [];
  t.true(printed.includes(`--config ${config}`), stdout + stderr);
  const second = await startQuorate(printed.split(' '));
  await untilServing();
  await second.stop();
});

(isOldest ? test.skip : test)('keys are revoked, and routers enrol, on a server that wants TLS first', async (t) => {
  t.timeout(180_000);
  const { auth, as, node, untilServing, store, running, start: startServer } = await start('--tls-first');
  await running.get('127.0.0.1')?.stop();
  const config = path.join(store.directory, '..', '127.0.0.1', 'nats-server.conf');
  writeFileSync(config, readFileSync(config, 'utf8').replace(/^tls \{$/m, '$&\n  handshake_first: true'));
  await startServer('127.0.0.1');
  t.regex((await auth('revoke', 'operator', 'bob')).stdout, /^✔.*\n.*tested on 1 server/);

  const signingKey = path.join(store.directory, 'signing', 'router.seed');
  const controller = await node('--bootstrap', '--router-signing-key-file', signingKey, ...as('controller', 'ctrl1'));
  await untilServing();
  const directory = temporaryDirectory('router');
  const token = (await auth('enrol', 'router', 'edge-1')).stdout.trim();
  t.like(await callQuorate(['router', 'enrol', '--token', token, '--data-dir', directory]), { code: 0 });
  const router = await startQuorate(['router', '--config', path.join(directory, 'quorate.yaml')]);
  await router.waitForLog('the model has');
  t.like(
    await callQuorate(['routers', 'retire', 'edge-1', '--yes', '--dir', store.directory, ...as('operator', 'alice')]),
    { code: 0 },
  );
  await Promise.all([router.stop(), controller.stop()]);
});
