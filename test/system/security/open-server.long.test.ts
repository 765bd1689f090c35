/** A NATS server that anyone in the network can use is refused, although it is reached through loopback. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { toolPath } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { reservePort } from '../../support/ports.js';
import { runQuorate, startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const login = { QUORATE_USER: 'quorate', QUORATE_PASSWORD: 'secret' };
const users = '{user: quorate, password: secret}';
const guest = '{user: guest, password: guest}';
const sharedAccount = `authorization {users: [${users}, ${guest}]}\nno_auth_user: guest`;

async function startServer(t: ExecutionContext, config: string, env: Readonly<Record<string, string>>) {
  const folder = temporaryDirectory('server');
  const port = await reservePort();
  const write = (text: string): void => writeFileSync(path.join(folder, 'nats.conf'), `port: ${port}\n${text}\n`);
  write(config);
  const server = await startProcess(toolPath('nats-server'), ['-c', 'nats.conf'], { name: 'nats', cwd: folder });
  t.teardown(() => server.stop());
  await eventually(() => server.logs().includes('Server is ready'), { what: 'the server' });
  const options = { env: { ...env, QUORATE_NATS: `nats://127.0.0.1:${port}`, QUORATE_CLUSTER: 'lab' } };
  const node = ['node', '--id', 'ctrl1', '--data-dir', path.join(folder, 'data'), '--bootstrap', '--http', 'off'];
  async function start(...flags: string[]) {
    const controller = await startQuorate([...node, ...flags], { ...options, name: 'ctrl1' });
    t.teardown(() => controller.stop());
    return controller;
  }
  function reload(text: string): void {
    write(text);
    process.kill(server.pid, 'SIGHUP');
  }
  /** Starts a controller, and returns the text of the status. */
  async function statusWith(...flags: string[]): Promise<string> {
    await start(...flags);
    const status = () => callQuorate(['status'], options).then(({ stdout }) => /leader/.test(stdout) && stdout);
    return eventually(status, { what: 'a leader' });
  }
  return {
    check: () => callQuorate(['check', 'nats'], options),
    refuse: () => runQuorate(node, options),
    start,
    reload,
    statusWith,
  };
}

for (const [title, config, env] of [
  ['a plain server', '', {}],
  ['a plain server, which ignores a login', '', login],
  ['a server with guests in the same account', sharedAccount, login],
] as const)
  test.serial(`${title} is refused, unless the controller has --insecure`, async (t) => {
    const { check, refuse, statusWith } = await startServer(t, config, env);
    const [checked, refused] = [await check(), await refuse()];
    t.deepEqual([checked.code, refused.code], [1, 1]);
    t.regex(checked.stdout, /needs no login.*nats-server -a 127\.0\.0\.1/s);
    t.regex(refused.stderr, /needs no login.*insecure.*nats-server -a 127\.0\.0\.1/s);
    t.regex(await statusWith('--insecure'), /INSECURE: ctrl1 uses NATS without authentication/);
  });

for (const [title, config, env] of [
  ['a plain server on loopback', 'host: 127.0.0.1', {}],
  ['a server with a login', `authorization {users: [${users}]}`, login],
  [
    'a server with guests in another account',
    `accounts {ours: {users: [${users}]}, guests: {users: [${guest}]}}\nno_auth_user: guest`,
    login,
  ],
] as const)
  test.serial(`${title} is accepted`, async (t) => {
    const { check, statusWith } = await startServer(t, config, env);
    t.notRegex((await check()).stdout, /needs no login/);
    t.notRegex(await statusWith(), /INSECURE/);
  });

test.serial('a server that has no room for the anonymous client fails the check', async (t) => {
  const { check } = await startServer(t, `${sharedAccount}\nmax_connections: 1`, login);
  // The check's earlier connection may still count.
  const found = await eventually(
    () => check().then((each) => /✖.*could\s+not\s+test\s+what/s.test(each.stdout) && each),
    { what: 'the finding' },
  );
  t.is(found.code, 1);
});

test.serial('a controller starts on a server that is full, and stops once an anonymous client gets in', async (t) => {
  const { start, reload } = await startServer(t, `${sharedAccount}\nmax_connections: 3`, login);
  const controller = await start();
  await eventually(() => /nats-login-untested.*started/s.test(controller.logs()), { what: 'the start' });
  reload(sharedAccount);
  t.is((await controller.waitForExit()).code, 1);
  t.regex(controller.logs(), /needs no login.*nats-server -a 127\.0\.0\.1/s);
});
