/** TLS and accounts as companies have them. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { asConnectionError, openPinned } from '../../../messaging/nats/connection.js';
import { moveConnection, serverOf } from '../../../messaging/nats/dial/move.js';
import { ServerInspector } from '../../../messaging/nats/probes/server-inspector.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const withOpenssl = spawnSync('openssl', ['version']).status === 0 ? test : test.skip;

/** The server's certificate comes from an intermediate authority. `bundle.pem` also has an unrelated, expired one. */
async function secured(t: ExecutionContext) {
  const cwd = temporaryDirectory('tls');
  const at = (name: string): string => path.join(cwd, name);
  const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd, stdio: 'ignore' });
  const issue = (name: string, extension: string, by?: string) =>
    openssl(
      `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 400 -subj /CN=${name} -config /dev/null -addext ${extension} -keyout ${name}.key -out ${name}.pem${by ? ` -CA ${by}.pem -CAkey ${by}.key` : ''}`,
    );
  for (const name of ['old', 'root', 'issuing'])
    issue(name, 'basicConstraints=critical,CA:TRUE', name === 'issuing' ? 'root' : undefined);
  issue('server', 'subjectAltName=IP:127.0.0.1,DNS:nats.test', 'issuing');
  openssl('x509 -in old.pem -signkey old.key -days 0 -out expired.pem');
  writeFileSync(at('bundle.pem'), Buffer.concat(['expired.pem', 'issuing.pem'].map((name) => readFileSync(at(name)))));
  const tls = `tls { cert_file: "${at('server.pem')}", key_file: "${at('server.key')}", timeout: 30 }`;
  const nats = await startNatsServer({ config: `${tls}\nauthorization { user: u, password: p, timeout: 30 }` });
  t.teardown(() => nats.stop());
  const options = (host: string) => ({
    name: 'test',
    servers: [`tls://${host}:${nats.port}`],
    user: 'u',
    password: 'p',
    tls: { caFile: at('bundle.pem') },
  });
  return options;
}

withOpenssl('an intermediate authority is trusted, and an expired one beside it is not blamed', async (t) => {
  const options = (await secured(t))('127.0.0.1');
  await (await openPinned(options)).close();
  t.like(await new ServerInspector(options.tls, 30_000).inspect(options.servers.join()), { status: { state: 'up' } });
  t.notRegex((await t.throwsAsync(openPinned({ ...options, password: 'wrong' }))).message, /expired/);
  const words = ['check', 'nats', '--nats', ...options.servers, '--tls-ca', options.tls.caFile];
  const { stdout } = await callQuorate([...words, '--json'], { env: { QUORATE_USER: 'u', QUORATE_PASSWORD: 'p' } });
  for (const check of ['nats-tls', 'nats-certificates']) t.regex(stdout, new RegExp(`"${check}",\\s+"outcome": "ok"`));
});

withOpenssl('at one address of a name, TLS still verifies the name, also after a move', async (t) => {
  const options = await secured(t);
  const pin = { ip: '127.0.0.1', isTls: true };
  await t.throwsAsync(openPinned(options('other.test'), pin), { message: /other\.test.*altnames/ });
  const connection = await openPinned(options('nats.test'), pin);
  t.teardown(() => connection.close());
  await moveConnection(connection, options('nats.test').servers.join(), 30_000, pin);
  await connection.flush();
  t.regex(serverOf(connection), /^nats\.test:/);
});

test("a certificate that is not yet valid names this machine's clock", (t) => {
  const { remedy } = asConnectionError(Object.assign(new Error('not yet valid'), { code: 'CERT_NOT_YET_VALID' }), [
    'tls://a',
  ]);
  t.regex(remedy, /clock says \d{4}-/);
});

for (const isAllowed of [true, false])
  test(`a request through an import is ${isAllowed ? 'answered' : 'reported if the answer is forbidden'}`, async (t) => {
    t.timeout(180_000);
    const permissions = isAllowed ? '' : ', permissions: { publish: ["quorate.>", "_INBOX.>"] }';
    const nats = await startNatsServer({
      config: `no_auth_user: core
accounts {
  CORE { users: [{ user: core, password: p${permissions} }], exports: [{ service: "quorate.*.api.>", response_type: stream }] }
  TEAM { users: [{ user: team, password: p }], imports: [{ service: { account: CORE, subject: "quorate.*.api.>" } }] }
}`,
    });
    t.teardown(() => nats.stop());
    const cluster = await startCluster({ controllers: 1, natsUrl: nats.url });
    t.teardown(() => cluster.end());
    const env = { QUORATE_NATS: nats.url, QUORATE_CLUSTER: cluster.name, QUORATE_USER: 'team', QUORATE_PASSWORD: 'p' };
    t.is((await callQuorate(['check', 'nats'], { env })).stdout.includes('got no answer'), !isAllowed);
    if (isAllowed) t.like(await callQuorate(['model', 'create', 'service', '--name', 'web'], { env }), { code: 0 });

    cluster.connection.publish('quorate.anything', '', { reply: '_R_.forged' });
    for await (const status of cluster.connection.status())
      if (status.type === 'error' && t.regex(status.error.message, /Permissions Violation/)) break;
  });
