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

async function startServer(t: ExecutionContext, config: string, env: Readonly<Record<string, string>>) {
  const folder = temporaryDirectory('server');
  const port = await reservePort();
  writeFileSync(path.join(folder, 'nats.conf'), `port: ${port}\n${config}\n`);
  const server = await startProcess(toolPath('nats-server'), ['-c', 'nats.conf'], { name: 'nats', cwd: folder });
  t.teardown(() => server.stop());
  await eventually(() => server.logs().includes('Server is ready'), { what: 'the server' });
  const options = { env: { ...env, QUORATE_NATS: `nats://127.0.0.1:${port}`, QUORATE_CLUSTER: 'lab' } };
  const node = ['node', '--id', 'ctrl1', '--data-dir', path.join(folder, 'data'), '--bootstrap', '--http', 'off'];
  /** Starts a controller, and returns the text of the status. */
  async function statusWith(...flags: string[]): Promise<string> {
    const controller = await startQuorate([...node, ...flags], { ...options, name: 'ctrl1' });
    t.teardown(() => controller.stop());
    const status = () => callQuorate(['status'], options).then(({ stdout }) => /leader/.test(stdout) && stdout);
    return eventually(status, { what: 'a leader' });
  }
  return { check: () => callQuorate(['check', 'nats'], options), refuse: () => runQuorate(node, options), statusWith };
}

for (const [title, config, env] of [
  ['a plain server', '', {}],
  ['a plain server, which ignores a login', '', login],
  [
    'a server with guests in the same account',
    `authorization {users: [${users}, ${guest}]}\nno_auth_user: guest`,
    login,
  ],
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

test.serial('a server that has no room for the anonymous client is not called safe', async (t) => {
  const config = `authorization {users: [${users}, ${guest}]}\nno_auth_user: guest\nmax_connections: 1`;
  const { check } = await startServer(t, config, login);
  // The check's earlier connection may still count.
  await eventually(async () => /could\s+not\s+test\s+what/.test((await check()).stdout), { what: 'the finding' });
  t.pass();
});
