/** The exports of release 0.1.0 that come from version 2 of the NATS client work without loading it for everybody. */
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { Events, headers } from 'nats-2';
import { NatsEvents, natsHeaders } from '../../../messaging/nats/legacy-v2-connection.js';

test('importing the library loads no module of nats-2', (t) => {
  const program = `
    import { createRequire } from 'node:module';
    await import(${JSON.stringify(new URL('../../../messaging/index.js', import.meta.url))});
    const loaded = Object.keys(createRequire(import.meta.url).cache).filter((path) => path.includes('/nats-2/'));
    console.log(loaded.map((path) => path.split('/').at(-1)).sort().join(' '));`;
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });
  t.is(printed, '\n');
});

test('NatsEvents and natsHeaders are those of nats-2', (t) => {
  t.deepEqual(NatsEvents, Events);
  const reconnect: NatsEvents.Reconnect = Events.Reconnect;
  t.is(NatsEvents.Reconnect, reconnect);
  t.deepEqual(natsHeaders(503, 'No Responders'), headers(503, 'No Responders'));
  t.throws(() => natsHeaders().set('a b', 'c'), { code: 'BAD_HEADER' });
});
