/** The exports of release 0.1.0 that come from version 2 of the NATS client work without loading it for everybody. */
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { Events, headers } from 'nats-2';
import { NatsEvents, natsHeaders } from '../../../messaging/nats/legacy-v2-connection.js';

test('importing the library loads only the constants and headers of nats-2', (t) => {
  const program = `
    import { createRequire } from 'node:module';
    await import(${JSON.stringify(new URL('../../../messaging/index.js', import.meta.url))});
    const loaded = Object.keys(createRequire(import.meta.url).cache).filter((path) => path.includes('/nats-2/'));
    console.log(loaded.map((path) => path.split('/').at(-1)).sort().join(' '));`;
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });
  t.is(printed, 'core.js encoders.js headers.js nuid.js\n');
});

test('NatsEvents and natsHeaders are those of nats-2', (t) => {
  t.is(NatsEvents, Events);
  const reconnect: NatsEvents.Reconnect = Events.Reconnect;
  t.is(NatsEvents.Reconnect, reconnect);
  t.is(natsHeaders, headers);
});
