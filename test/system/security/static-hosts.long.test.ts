/**
 * Static keys on two clustered NATS servers, each with its own copy of the folder. Uses NATS 2.9 if it is installed.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { AuthStore } from '../../../console/auth/folder/store.js';
import { findTool } from '../../support/checkout.js';
import { authIn, callQuorate, quorateWith } from '../../support/cli.js';
import { hasLoopbackHosts, startFromFolder } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { startQuorate } from '../../support/process.js';
import { once, scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const step = scenario(hasLoopbackHosts ? test.serial : test.serial.skip);
const hosts = ['127.0.0.1', '127.0.0.2'];

async function startWorld() {
  const root = temporaryDirectory('static');
  const store = new AuthStore(path.join(root, 'auth'));
  const auth = authIn(store);
  const [port, clusterPort] = [await reservePort(), await reservePort()];
  await auth(
    'init',
    '--mode=static',
    '--cluster',
    'demo',
    '--nats-host',
    hosts.join(),
    '--nats-port',
    `${port}`,
    '--nats-folder',
    '/NATS',
  );
  const servers = await Promise.all(
    hosts.map((host) => {
      const folder = path.join(root, host);
      cpSync(store.natsFolder, folder, { recursive: true });
      // Simulate a folder from an earlier release, in which the registrar may not query controllers.
      const accounts = path.join(folder, 'accounts.conf');
      writeFileSync(
        accounts,
        readFileSync(accounts, 'utf8').replaceAll(/registrar\.(status|key)\./g, 'registrar.none.'),
      );
      const file = path.join(folder, 'nats-server.conf');
      const text = readFileSync(file, 'utf8')
        .replaceAll('/NATS', folder)
        .replaceAll(/\b6222\b/g, `${clusterPort}`);
      writeFileSync(file, text.replaceAll(/port: (\d+)/g, `listen: "${host}:$1"`));
      return startFromFolder(folder, findTool('nats-server-2.9'));
    }),
  );
  const reloadOf = (count: number): string =>
    servers
      .slice(0, count)
      .map(({ pid }, at) => `cp accounts.conf ../../${hosts[at]}/ && kill -HUP ${pid}`)
      .join(' && ');
  const at = (host: number) => [
    '--nats',
    `tls://${hosts[host]}:${port}`,
    '--cluster',
    'demo',
    '--tls-ca',
    store.authorityFile,
  ];
  const seedOnHost = path.join(root, 'controller.seed');
  const seedHere = store.seedFile({ role: 'controller', name: 'ctrl1' });
  copyFileSync(seedHere, seedOnHost);
  const node = ['node', '--id', 'ctrl1', '--data-dir', path.join(root, 'data'), '--bootstrap'];
  const controller = await startQuorate([...node, ...at(1), '--nkey-seed-file', seedOnHost]);
  // The operator uses the other server, so each request crosses the route.
  const adminSeed = store.seedFile({ role: 'operator', name: 'admin' });
  const admin = quorateWith([...at(0), '--as', 'admin', '--nkey-seed-file', adminSeed]);
  await eventually(async () => (await admin('members')).code === 0, {
    what: 'a leader',
    timeoutMs: 90_000,
    show: controller.logs,
  });
  return { store, auth, admin, reloadOf, seedHere, seedOnHost };
}
const world = once(startWorld);

const enrol = (token: string, directory: string) =>
  callQuorate(['router', 'enrol', '--token', token, '--data-dir', directory]);

step('the checks of a revocation work although the NATS servers have the accounts of an earlier release', async (t) => {
  t.timeout(180_000);
  const { auth } = await world();
  t.regex((await auth('revoke', 'controller', 'ctrl1', '--yes')).stderr, /no quorum[\s\S]*check-failed/);
});

step('a push fails until every server is known to have the accounts', async (t) => {
  t.timeout(120_000);
  const { auth, reloadOf, store } = await world();
  const fails = async (sign: RegExp, ...flags: readonly string[]): Promise<void> => {
    const { code, stdout } = await auth('push', ...flags);
    t.regex(stdout, sign);
    t.is(code, 1, stdout);
  };
  await fails(/no nats-server runs from/);
  await fails(/not yet on tls:.*\n.*test them: quorate auth push/);
  await auth('set', '--reload-command', 'false');
  await fails(/the reload command failed/);
  await auth('set', '--reload-command', reloadOf(2));
  const reachable = `tls://${hosts[0]}:${store.read().port}`;
  await fails(/no answer from/, '--nats', `${reachable},tls://${hosts[0]}:${await reservePort()}`);
  t.like(await auth('push'), { code: 0 });
  await auth('set', '--reload-by-signal');
});

step('a revocation fails until every server refuses the key', async (t) => {
  t.timeout(120_000);
  const { auth, reloadOf, store } = await world();
  await auth('set', '--reload-command', reloadOf(2));
  await auth('add', 'operator', 'bob');
  await auth('set', '--reload-command', reloadOf(1));
  t.like(await auth('revoke', 'operator', 'bob'), { code: 1 });
  t.like(await auth('revoke', 'operator', 'bob', '--nats', `tls://${hosts[0]}:${store.read().port}`), { code: 1 });
  await auth('set', '--reload-command', reloadOf(2));
  t.like(await auth('revoke', 'operator', 'bob'), { code: 0 });
  await auth('set', '--reload-by-signal');
});

step('a rotation fails while the key that it revokes may still work', async (t) => {
  t.timeout(120_000);
  const { auth, reloadOf } = await world();
  const rotate = (...flags: readonly string[]) => auth('rotate', 'operator', 'alice', '--yes', ...flags);
  await auth('add', 'operator', 'alice');
  t.like(await rotate(), { code: 1 });
  t.like(await rotate('--keep-old'), { code: 0 });
  t.like(await rotate('--drop-old'), { code: 1 });
  await auth('set', '--reload-command', reloadOf(2));
  t.like(await auth('push'), { code: 0 });
  t.like(await rotate(), { code: 0 });
  await auth('set', '--reload-by-signal');
});

step(
  'an enrolment says which files to copy if there is no reload command, and needs no copying with one',
  async (t) => {
    t.timeout(180_000);
    const { auth, store, reloadOf } = await world();
    const copy = async (): Promise<void> => {
      await auth('set', '--reload-command', reloadOf(2));
      const { code, stdout } = await auth('push');
      t.regex(stdout, /^✔.*\n.*tested on 2 servers/);
      t.is(code, 0);
      await auth('set', '--reload-by-signal', '--json');
    };
    t.regex((await auth('certificate')).stdout, /^▲.*\n.*copy \S+server\.pem and \S+server\.key to each host/);
    const registrar = await startQuorate(['auth', 'serve', '--dir', store.directory]);
    await registrar.waitForLog('cannot reload every NATS server');
    const made = await auth('enrol', 'router', 'edge-1');
    t.regex(made.stderr, /must be copied now/);
    const directory = temporaryDirectory('edge-1');
    t.regex((await enrol(made.stdout, directory)).stderr, /has not reached the servers/);
    await copy();
    t.regex((await enrol(made.stdout, directory)).stderr, /do not have it yet[\s\S]*accounts\.conf/);
    t.regex((await auth('push')).stdout, /^▲/, 'the registrar has changed the accounts since the last test');
    await copy();
    t.is((await enrol(made.stdout, directory)).code, 0);

    await auth('set', '--reload-command', reloadOf(2));
    const token = (await auth('enrol', 'router', 'edge-2')).stdout;
    t.regex((await enrol(token, directory)).stderr, /contains the key of router edge-1/);
    const second = await enrol(token, temporaryDirectory('edge-2'));
    t.is(second.code, 0, second.stderr);
    await registrar.stop();
  },
);

step(
  "a revocation reports no success while the router's key may still work, but disables the router in the model",
  async (t) => {
    t.timeout(120_000);
    const { auth, admin, reloadOf, store } = await world();
    const isDisabled = async (id: string): Promise<unknown> =>
      (await admin('model', 'get', 'router', id, '--json')).stdout.includes('"disabled": true');
    await auth('set', '--reload-by-signal');
    const byHand = await auth('revoke', 'router', 'edge-1');
    t.regex(byHand.stdout, /^▲ the key of router edge-1 may still work/);
    t.true(await isDisabled('edge-1'));
    const retire = (id: string) => admin('routers', 'retire', id, '--yes', '--dir', store.directory);
    t.regex((await retire('edge-1')).stdout, /^▲ router edge-1 is disabled, and stays/);
    execFileSync('/bin/sh', ['-c', reloadOf(2)], { cwd: store.natsFolder });
    await eventually(async () => (await auth('push')).code === 0, { what: 'the reload' });
    t.regex((await retire('edge-1')).stdout, /^✔ router edge-1 is retired/);

    await auth('set', '--reload-command', reloadOf(1));
    const half = await auth('revoke', 'router', 'edge-2');
    t.is(half.code, 1);
    t.regex(half.stderr, /may still connect; the controllers refuse it[\s\S]*not yet on tls:\/\/127\.0\.0\.2/);
    t.true(await isDisabled('edge-2'));

    await auth('set', '--reload-command', reloadOf(2));
    t.regex((await retire('edge-2')).stdout, /^✔ router edge-2 is retired/);
  },
);

step(
  "a controller's key is not revoked while the quorum needs it, and requests still cross servers after a rotation",
  async (t) => {
    t.timeout(120_000);
    const { auth, admin, seedHere, seedOnHost } = await world();
    t.regex((await auth('revoke', 'controller', 'ctrl1', '--yes')).stderr, /no quorum[\s\S]*check-failed/);
    t.true(existsSync(seedHere));
    t.regex((await auth('revoke', 'controller', 'ctrl2')).stdout, /^✔/, 'it never was a member');

    t.regex((await auth('rotate', 'controller', 'ctrl1', '--dry-run')).stdout, /no quorum[\s\S]*It cannot start/);
    t.regex((await auth('rotate', 'controller', 'ctrl1')).stderr, /its new key is in[\s\S]*--drop-old/);
    t.is((await admin('members')).code, 0);
    copyFileSync(seedHere, seedOnHost);
    t.regex((await auth('rotate', 'controller', 'ctrl1', '--drop-old')).stdout, /^✔/);
    const written = await admin('model', 'create', 'service', '--name', 'after-the-rotation');
    t.is(written.code, 0, written.stderr);
  },
);
