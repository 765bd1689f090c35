/** Which NATS server a connection tries next if its servers are to be used in order. Runs in virtual time. */
import test from 'ava';
import type { Server } from 'nats';
import { addressOf } from '../../../messaging/nats/address.js';
import { inOrder, ownFirst } from '../../../messaging/nats/server-order.js';

const serverAt = (listen: string): Server => ({
  listen,
  hostname: listen,
  port: 4222,
  src: listen,
  tlsName: '',
  reconnects: 0,
  lastConnect: 0,
  gossiped: false,
  didConnect: false,
});
const pool = ['c:4222', 'other:1', 'a:4222', 'b:4222'].map(serverAt);

test('servers are tried in the listed order, and the first is preferred again after a delay', (t) => {
  let now = 0;
  const choose = inOrder(['nats://a:4222', 'tls://b', 'c:4222'], undefined, () => now);
  const next = (): string => {
    const chosen = choose(pool, null);
    return chosen !== null && 'listen' in chosen ? chosen.listen : 'none';
  };
  t.is(next(), 'a:4222');
  now += 60_000;
  t.is(next(), 'b:4222', 'the connection to a has just ended');
  t.is(next(), 'c:4222');
  t.is(next(), 'other:1', 'learned from the others');
  t.is(next(), 'a:4222', 'none is rested: the one that waited longest');
  now += 60_000;
  t.is(next(), 'b:4222');
  now += 60_000;
  t.is(next(), 'a:4222');
});

test('a pause is passed to the library with the chosen server', (t) => {
  t.like(inOrder(['a:4222'], (servers) => 100 * servers)(pool, null), { server: { listen: 'a:4222' }, delay: 400 });
});

test('a server at an address of this machine comes first, wherever it is listed', (t) => {
  t.deepEqual(ownFirst(['tls://198.51.100.1:4222', 'tls://198.51.100.2:4222', 'nats://127.0.0.1:4222']), [
    'nats://127.0.0.1:4222',
    'tls://198.51.100.1:4222',
    'tls://198.51.100.2:4222',
  ]);
});

test('server URLs are normalised to host and port, as the NATS client names them', (t) => {
  t.is(addressOf('tls://NATS-1.example:4333'), 'nats-1.example:4333');
  t.is(addressOf('127.0.0.1'), '127.0.0.1:4222');
  t.is(addressOf('nats://[::1]:4222'), '[::1]:4222');
});
