/**
 * Commands and routers behind a real tinyproxy, in a network namespace. Only the proxy can resolve `nats.example`. Both ways
 * lead to 192.0.2.1.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificates/certificate.js';
import { proxyVariables } from '../../../messaging/nats/proxy/variables.js';
import { isolated, isolationRefused } from '../../project/hosts/isolated.js';
import { findTool, toolPath } from '../../support/checkout.js';
import { quorateMain, runProcess, startProcess } from '../../support/process.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const refused = findTool('tinyproxy') === undefined ? 'needs tinyproxy' : isolationRefused();
const behindProxy = (title: string, run: (t: ExecutionContext, site: Site) => Promise<void>): void =>
  refused === null
    ? test.serial(title, async (t) => {
        t.timeout(120_000);
        await run(t, await site());
      })
    : test.serial.skip(`${title} (${refused})`, () => undefined);
type Site = Awaited<ReturnType<typeof site>>;

const folder = temporaryDirectory('proxy');
function written(name: string, text: string): string {
  writeFileSync(path.join(folder, name), text);
  return path.join(folder, name);
}

const authority = makeAuthority('test', Date.now());
const made = makeServerCertificate(
  { ...authority, name: 'test' },
  ['nats.example', '192.0.2.1', '127.0.0.1'],
  Date.now(),
);
const [ca, cert, key] = [
  written('ca.pem', authority.certificate),
  written('cert.pem', made.certificate),
  written('key.pem', made.privateKey),
];
const clientCertificate = ['--tls-cert', cert, '--tls-key', key];
const at = (server: string) => ['--nats', server, '--tls-ca', ca, ...clientCertificate];
const proxy = 'http://shop:hunter2@127.0.0.1:3128';
const noProxies = Object.fromEntries(
  proxyVariables.flatMap((name) => [name, name.toLowerCase()]).map((name) => [name, undefined]),
);

/** A name server that logs and refuses each question, and proxies that misbehave. */
const standIns = `
  const [net, tls, fs] = ['net', 'tls', 'fs'].map(require);
  const dns = require('dgram').createSocket('udp4').bind(53, '127.0.0.1');
  dns.on('message', (asked, { port }) => {
    console.log('question');
    dns.send(Buffer.from(asked).fill(0x81, 2, 3).fill(0x83, 3, 4), port, '127.0.0.1');
  });
  const quiet = (socket) => socket.on('error', () => {});
  const pem = { cert: fs.readFileSync(process.argv[1]), key: fs.readFileSync(process.argv[2]) };
  net.createServer(quiet).listen(3129);
  net.createServer((socket) => quiet(socket).once('data', () => socket.end('HTTP/1.1 200 OK\\r\\n\\r\\n'))).listen(3130);
  net.createServer((socket) => quiet(socket).once('data', () => socket.write('HTTP/1.1 200 OK\\r\\n\\r\\n'))).listen(3132);
  tls.createServer(pem, (socket) => quiet(socket).pipe(quiet(net.connect(3128))).pipe(socket))
    .listen(3131, () => console.log('ready'));`;

const site = once(async () => {
  const resolver = written('resolv.conf', 'nameserver 127.0.0.1\n');
  const prepare = `ip address add 192.0.2.1/32 dev lo && mount --bind ${resolver} /etc/resolv.conf && echo ready && exec sleep infinity`;
  const [program, ...words] = isolated(['sh', '-c', prepare]);
  const holder = await startProcess(program, words);
  await holder.waitForLog('ready');
  const user = process.getuid?.() === 0 ? [] : ['--user', '--preserve-credentials'];
  const inside = ['--target', String(holder.pid), ...user, '--net', '--mount'];
  const start = (command: readonly string[], env: NodeJS.ProcessEnv = {}) =>
    startProcess('nsenter', [...inside, ...command], { env: { ...noProxies, ...env } });
  const quorate = async (args: readonly string[], env: NodeJS.ProcessEnv) => {
    const { code, stdout, stderr } = await runProcess('nsenter', [...inside, process.execPath, quorateMain, ...args], {
      env: { ...noProxies, XDG_CONFIG_HOME: folder, ...env },
      timeoutMs: 60_000,
    });
    return { code, said: (stdout + stderr).replaceAll(/\s+/g, ' ') };
  };

  const tls = `tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${ca}", verify: true, timeout: 10 }`;
  for (const [number, webSocket] of [`port: 443, ${tls}`, 'port: 80, no_tls: true'].entries()) {
    const config = `listen: "127.0.0.1:${4222 + number}"\nwebsocket { ${webSocket} }
      cluster { name: test, listen: "127.0.0.1:${6222 + number}", routes: ["nats://127.0.0.1:6222"], no_advertise: true }`;
    const server = await start([toolPath('nats-server'), '-c', written(`nats-${number}.conf`, config)]);
    await server.waitForLog('Server is ready');
  }
  const log = written('tinyproxy.log', '');
  const config = `Port 3128\nLogFile "${log}"\nLogLevel Info\nBasicAuth shop hunter2\nConnectPort 443\nConnectPort 80\n`;
  const withHosts = `mount --bind ${written('hosts', '192.0.2.1 nats.example\n')} /etc/hosts && exec "$0" -d -c "$1"`;
  await start(['unshare', '--mount', 'sh', '-c', withHosts, toolPath('tinyproxy'), written('tinyproxy.conf', config)]);
  const others = await start([process.execPath, '-e', standIns, cert, key]);
  await others.waitForLog('ready');
  await eventually(() => readFileSync(log, 'utf8').includes('Accepting connections'), { what: 'tinyproxy' });
  await start([process.execPath, quorateMain, 'node', '--id', 'ctrl1', '--data-dir', `${folder}/node`, '--standalone']);
  const list = (server: readonly string[], env: NodeJS.ProcessEnv, timeout = '20s') =>
    quorate(['model', 'list', 'service', '--timeout', timeout, ...server], env);
  await eventually(async () => (await list([], {})).code === 0, { what: 'the controller', timeoutMs: 60_000 });
  return {
    start,
    quorate,
    list,
    tunnels: () => readFileSync(log, 'utf8').split('): CONNECT ').length - 1,
    questions: () => others.logs().split('question').length - 1,
  };
});

behindProxy(
  'wss:// with client certificates, and ws://, reach a name that only the proxy resolves',
  async (t, { list }) => {
    t.like(await list(at('wss://nats.example'), {}, '1s'), { code: 1 });
    for (const env of [
      { HTTPS_PROXY: proxy },
      { https_proxy: 'shop:hunter%32@127.0.0.1:3128' },
      { HTTPS_PROXY: 'https://shop:hunter2@127.0.0.1:3131', NODE_EXTRA_CA_CERTS: ca },
    ])
      t.like(await list(at('wss://nats.example'), env), { code: 0 }, JSON.stringify(env));
    t.like(await list(['--nats', 'ws://nats.example', '--insecure'], { HTTP_PROXY: proxy }), { code: 0 });
  },
);

behindProxy('check nats names the proxy, and asks no name server', async (t, { quorate, questions }) => {
  const before = questions();
  const { said } = await quorate(['check', 'nats', '--verbose', ...at('wss://nats.example')], { HTTPS_PROXY: proxy });
  t.regex(said, /accepts the connection through the proxy http:\/\/127\.0\.0\.1:3128: nats-server/);
  t.is(questions(), before);
});

behindProxy('loopback and NO_PROXY go the direct way', async (t, { list, tunnels }) => {
  const before = tunnels();
  t.like(await list(at('wss://127.0.0.1'), { HTTPS_PROXY: proxy }), { code: 0 });
  t.like(await list(at('wss://192.0.2.1'), { HTTPS_PROXY: proxy, no_proxy: '192.0.2.0/24' }), { code: 0 });
  t.is(tunnels(), before);
  t.like(await list(at('wss://192.0.2.1'), { HTTPS_PROXY: proxy }), { code: 0 });
  t.true(tunnels() > before);
});

const failures = {
  'wants a login': ['127.0.0.1:3128', /proxy http:\/\/127\.0\.0\.1:3128 answered "407 .*Give the proxy's user/],
  'refuses the password': ['other:hunter2@127.0.0.1:3128', /3128 answered "40[17] .*Give the proxy's user/],
  'is down': ['shop:hunter2@127.0.0.1:3127', /3127 cannot be used: connect ECONNREFUSED.*Check that the proxy runs/],
  hangs: ['shop:hunter2@127.0.0.1:3129', /3129 has not answered in time.*Check that the proxy runs/],
  'drops the tunnel': ['shop:hunter2@127.0.0.1:3130', /through the proxy http:\/\/127\.0\.0\.1:3130, /],
  'opens a silent tunnel': ['shop:hunter2@127.0.0.1:3132', /through the proxy http:\/\/127\.0\.0\.1:3132, /],
  'is not for HTTP': ['socks5://shop:hunter2@127.0.0.1:3128', /HTTPS_PROXY is not the address of an HTTP proxy/],
} as const;

for (const [failure, [HTTPS_PROXY, expected]] of Object.entries(failures))
  behindProxy(`if the proxy ${failure}, the direct way is tried, and an error names the proxy`, async (t, site) => {
    const env = { HTTPS_PROXY, DEBUG: '*' };
    const check = (server: string) =>
      site.quorate(['check', 'nats', '--role', 'router', '--timeout', '3s', ...at(server)], env);
    t.like(await site.list(at('wss://192.0.2.1'), env), { code: 0 });
    t.regex((await check('wss://192.0.2.1')).said, /without a proxy, wss:\/\/192\.0\.2\.1 accepts the connection/);
    for (const { code, said } of [
      await site.list(at('wss://nats.example'), env, '2s'),
      await check('wss://nats.example'),
    ]) {
      t.is(code, 1);
      t.regex(said, expected);
      t.false(said.includes('hunter2'));
    }
  });

behindProxy('a forbidden port, a dead server and a foreign certificate each get their remedy', async (t, { list }) => {
  const errorOf = async (server: readonly string[]) =>
    (await list([...server, '--json'], { HTTPS_PROXY: proxy }, '2s')).said;
  t.regex(await errorOf(at('wss://nats.example:8443')), /nats-unreachable.*answered \\"403 .*CONNECT to port 8443/);
  t.regex(await errorOf(at('wss://other.example')), /answered \\"5\d\d .*can resolve other\.example/);
  t.regex(
    await errorOf(['--nats', 'wss://nats.example', ...clientCertificate]),
    /through the proxy .* not signed by a trusted authority.*--tls-ca/,
  );
});

behindProxy("a router logs its proxy's refusal, and prefers its stored proxy to the environment", async (t, site) => {
  const directory = temporaryDirectory('router');
  const words = ['router', '--id', 'shop', '--data-dir', directory, ...at('wss://nats.example')];
  const startRouter = () =>
    site.start([process.execPath, quorateMain, ...words], { HTTPS_PROXY: 'a:hunter2@127.0.0.1:3128' });
  const first = await startRouter();
  await first.waitForLog('the proxy http://127.0.0.1:3128 answered');
  await first.stop();
  writeFileSync(path.join(directory, 'proxy.env'), `HTTPS_PROXY=${proxy}\n`);
  const second = await startRouter();
  const isInSync = async () => /shop online in sync/.test((await site.quorate(['routers'], {})).said);
  await eventually(isInSync, { what: 'the router to be in sync', timeoutMs: 60_000 });
  t.false((first.logs() + second.logs()).includes('hunter2'));
});
