/** Which NATS server a connection tries next. Runs in virtual time. */
import test from 'ava';
import type { Server } from 'nats';
import { addressOf } from '../../../../../messaging/nats/address.js';
import { inOrder, ownFirst } from '../../../../../messaging/nats/dial/server-order.js';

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

const lastsMs = { connects: 60_000, refuses: 1, hangs: 5_000 };

/** The configured servers, and each attempt with its outcome. The servers x and y are announced. */
const stories = [
  ['the first server is preferred, unless it was just lost', 'a b c', 'a connects, b connects, a connects'],
  ['a lost server comes before the announced ones', 'a', 'a connects, a connects, a connects'],
  ['a lost server comes after the other configured ones', 'a b', 'a connects, b refuses, a refuses, x connects'],
  ['a client returns from an announced server', 'a', 'a connects, a refuses, x connects, a connects'],
  ['a new round begins when all have failed', 'a', 'a connects, a refuses, x refuses, y refuses, a connects'],
  ['a refusal is checked again after a long wait', 'a', 'a connects, a refuses, x hangs, a refuses, y connects'],
  ['servers that hang do not hide the others', 'a b c', 'a hangs, b hangs, c hangs, x hangs, y connects'],
] as const;

for (const [title, names, attempts] of stories)
  test(title, (t) => {
    const configured = names.split(' ');
    const servers = ['x', 'y', ...configured.toReversed()].map((name) => ({
      ...serverAt(addressOf(name)),
      gossiped: !configured.includes(name),
    }));
    let now = 0;
    const choose = inOrder(configured, undefined, () => now);
    for (const attempt of attempts.split(', ')) {
      const [name, outcome] = attempt.split(' ') as [string, keyof typeof lastsMs];
      const chosen = choose(servers, null) as Server;
      t.is(chosen.listen, addressOf(name), attempt);
      Object.assign(chosen, outcome === 'connects' ? { didConnect: true, reconnects: 0 } : { reconnects: 1 });
      now += lastsMs[outcome];
    }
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
