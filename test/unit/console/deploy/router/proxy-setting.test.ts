import { parseEnv } from 'node:util';
import test from 'ava';
import { nextProxySetting } from '../../../../../console/deploy/router/proxy-setting.js';

const webSocket = ['wss://nats'];
const stored = { HTTPS_PROXY: 'http://shop:hunter2@proxy:3128', NO_PROXY: 'a,b' };
const fileAfter = (before: NodeJS.ProcessEnv, env: NodeJS.ProcessEnv, servers = webSocket) => {
  const { text } = nextProxySetting(before, env, servers);
  return text === undefined ? 'unchanged' : { ...parseEnv(text) };
};

test('the stored proxy survives any password, and no note shows it', (t) => {
  const env = { https_proxy: 'shop:hunter2 #"@proxy:3128', NO_PROXY: 'a, B' };
  t.deepEqual(fileAfter({}, env), { HTTPS_PROXY: 'http://shop:hunter2%20%23%22@proxy:3128', NO_PROXY: 'a,b' });
  t.deepEqual(nextProxySetting({}, env, webSocket).notes, [
    'The router uses HTTPS_PROXY: http://proxy:3128, with a login.',
    'The router uses NO_PROXY: a,b.',
  ]);
});

test('a missing variable keeps its stored value, and an empty one removes it', (t) => {
  t.is(fileAfter(stored, {}), 'unchanged');
  t.is(fileAfter(stored, stored), 'unchanged');
  t.deepEqual(fileAfter(stored, { NO_PROXY: 'c' }), { ...stored, NO_PROXY: 'c' });
  t.like(fileAfter({ https_proxy: 'a:#@proxy' }, { NO_PROXY: 'c' }), { HTTPS_PROXY: 'http://a:%23@proxy:80' });
  t.deepEqual(fileAfter(stored, { NO_PROXY: '' }), { HTTPS_PROXY: stored.HTTPS_PROXY });
  t.deepEqual(fileAfter(stored, { HTTPS_PROXY: '' }), {});
});

test("the shell's proxy is not stored for a router without WebSockets, and neither is NO_PROXY alone", (t) => {
  t.is(fileAfter({}, stored, ['tls://nats']), 'unchanged');
  t.is(fileAfter({}, { NO_PROXY: 'a' }), 'unchanged');
  t.deepEqual(fileAfter(stored, { HTTPS_PROXY: '' }, ['tls://nats']), {});
});

test('an unusable proxy gets a warning without its value, and replaces nothing', (t) => {
  const { text, findings } = nextProxySetting(stored, { HTTPS_PROXY: 'socks5://a:hunter2@b' }, webSocket);
  t.is(text, undefined);
  t.like(findings, [{ outcome: 'warn', sentence: 'HTTPS_PROXY is ignored: it is not the address of an HTTP proxy' }]);
});
