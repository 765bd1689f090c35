import test from 'ava';
import { formatProxy, parseProxy, proxyFor } from '../../../../../messaging/nats/proxy/variables.js';

const originFor = (server: string, env: NodeJS.ProcessEnv) => proxyFor(server, env)?.proxy?.origin;

test('wss:// uses HTTPS_PROXY, ws:// uses HTTP_PROXY, and the lower-case variable wins', (t) => {
  const env = { HTTPS_PROXY: 'secure:1', HTTP_PROXY: 'plain:2' };
  t.is(originFor('wss://nats', env), 'http://secure:1');
  t.is(originFor('ws://nats', env), 'http://plain:2');
  t.is(originFor('wss://nats', { HTTP_PROXY: 'plain:2' }), undefined);
  t.is(originFor('wss://nats', { ...env, https_proxy: 'https://lower/' }), 'https://lower:443');
  t.is(originFor('wss://nats', { ...env, https_proxy: '' }), 'http://secure:1');
});

test('loopback never uses a proxy', (t) => {
  for (const host of ['localhost', 'LOCALHOST.', 'a.localhost', '127.0.0.1', '127.9.9.9', '[::1]', '0.0.0.0', '[::]'])
    t.is(proxyFor(`wss://${host}:8443`, { HTTPS_PROXY: 'proxy:3128' }), undefined, host);
});

test('NO_PROXY covers names with their subdomains, ports, addresses and networks', (t) => {
  const isExempt = (server: string, NO_PROXY: string) =>
    proxyFor(`wss://${server}`, { HTTPS_PROXY: 'proxy', NO_PROXY }) === undefined;
  const cases = [
    ['nats.example.com', ['*', 'example.com', '.example.com', '*.example.com', 'a, NATS.example.com. b'], true],
    ['nats.example.com', ['', 'ample.com', 'nats', 'example.com:8443', '10.0.0.0/8', '.'], false],
    ['nats.example.com:8443', ['example.com:8443'], true],
    ['10.1.2.3', ['10.1.2.3', '10.1.2.3:443', '10.0.0.0/8'], true],
    ['10.1.2.3', ['2.3', '10.1.2.4', '10.0.0.0/16', '10.0.0.0/99', '::/0'], false],
    ['[fd00::1]', ['fd00::1', '[fd00:0::1]', '[fd00::1]:443', 'fd00::/8'], true],
    ['[fd00::1]', ['fd00::2', '[fd00::1]:80', '0.0.0.0/0'], false],
  ] as const;
  for (const [server, lists, expected] of cases)
    for (const list of lists) t.is(isExempt(server, list), expected, `${server} with ${list}`);
});

test('a password works with and without percent-encoding, and is not part of the origin', (t) => {
  for (const password of ['p@ss:w/o?r#d', '100%', 'a://b', 'grüß dich', '"$\\\''])
    for (const written of [password, encodeURIComponent(password)]) {
      const proxy = { origin: 'http://proxy:3128', login: { user: 'CORP\\shop', password } };
      t.deepEqual(parseProxy(`CORP\\shop:${written}@proxy:3128`), proxy);
      t.deepEqual(parseProxy(formatProxy(proxy)), proxy);
    }
});

test('anything but the address of an HTTP proxy is unusable', (t) => {
  for (const text of [
    'socks5://proxy:1080',
    'http://',
    'http://shop:secret',
    'http://proxy/wpad.dat',
    'a b',
    'p:99999',
  ])
    t.deepEqual(proxyFor('wss://nats', { HTTPS_PROXY: text }), { variable: 'HTTPS_PROXY', proxy: null }, text);
});
