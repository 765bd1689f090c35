/** The parser of addresses reads what people type, and agrees with the NATS client. */
import { createRequire } from 'node:module';
import path from 'node:path';
import test from 'ava';
import { parseAddress, sortOutAddresses, urlOf } from '../../../../messaging/nats/address.js';
import { advertisedOf } from '../../../../messaging/nats/advertised.js';

/** What is typed, and its normal spelling; null if it is unusable. */
const spellings = [
  ['host', 'nats://host:4222'],
  [' NATS://Host:4223/ ', 'nats://host:4223'],
  ['TLS://host:443', 'tls://host:443'],
  ['nats://host:80', 'nats://host:80'],
  ['nats://host:', 'nats://host:4222'],
  ['nats://host:04223', 'nats://host:4223'],
  ['tcp://host:4223/path?query', 'nats://host:4223'],
  ['nats://user:secret@host:4223', 'nats://host:4223'],
  ['my_host.example.com.', 'nats://my_host.example.com.:4222'],
  ['bücher.example', 'nats://xn--bcher-kva.example:4222'],
  ['::1', 'nats://[::1]:4222'],
  ['[FD00:0::1]:4223', 'nats://[fd00::1]:4223'],
  ['[::ffff:10.0.0.1]:4223', 'nats://10.0.0.1:4223'],
  ['WSS://host/nats?x=a:b', 'wss://host/nats?x=a:b'],
  ['', null],
  ['nats://', null],
  ['nats://:4222', null],
  ['nats://host:422222', null],
  ['nats://host:0', null],
  ['nats://host:42x2', null],
  ['nats://host::4222', null],
  ['nats://host;4222', null],
  ['nats://ho st:4222', null],
  ['nats://10.0.0.256', null],
  ['nats://10.0.0.1.4222', null],
  ['nats:/host:4222', null],
  ['nats//host:4222', null],
  ['nats:host:4222', null],
  ['nats://nats://host', null],
  ['nats://[::1', null],
  ['"host"', null],
  ['a,b', null],
  ['$HOST', null],
] as const;

test('each spelling of an address is normalised, or found to be unusable', (t) => {
  t.deepEqual(
    spellings.map(([given]) => [given, sortOutAddresses([given]).usable[0] ?? null]),
    spellings.map((row) => [...row]),
  );
});

test('the NATS client reads the same host and port from every usable address, as typed and normalised', (t) => {
  const require = createRequire(import.meta.url);
  const core = createRequire(require.resolve('nats')).resolve('@nats-io/nats-core');
  const { hostPort } = require(path.join(path.dirname(core), 'servers.js'));
  for (const [given, url] of spellings) {
    if (url === null || url.startsWith('ws')) continue;
    const { host, port, hostAndPort } = parseAddress(given) ?? {};
    for (const text of given.includes('@') ? [url] : [given, url])
      t.deepEqual(hostPort(text), { hostname: host, port, listen: hostAndPort }, text);
  }
});

test('an announced server gets the scheme of the given ones', (t) => {
  const urls = [['a:1'], ['tls://b:1'], ['nats://b:1'], ['wss://b/nats'], ['ws://a:1/nats']].map((given) =>
    urlOf('a:1', given),
  );
  t.deepEqual(urls, ['a:1', 'tls://a:1', 'nats://a:1', 'wss://a:1', 'ws://a:1/nats']);
});

test('a controller advertises its own server only in place of an unusable address', (t) => {
  t.deepEqual(advertisedOf(['a/'], ['own']), { addresses: ['nats://a:4222'], skipped: [] });
  t.deepEqual(advertisedOf(['a', 'b:422222'], ['own']), {
    addresses: ['nats://a:4222', 'nats://own:4222'],
    skipped: ['b:422222'],
  });
});
