/** The exports of release 0.1.0 that come from version 2 of the NATS client work without loading it for everybody. */
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { Events, MsgHdrsImpl } from 'nats-2';
import { NatsEvents, natsHeaders } from '../../../messaging/nats/legacy-v2-connection.js';

test('importing the library does not load nats-2, and natsHeaders does', (t) => {
  const program = `
    import { createRequire } from 'node:module';
    const { natsHeaders } = await import(${JSON.stringify(new URL('../../../messaging/index.js', import.meta.url))});
    const isLoaded = () => Object.keys(createRequire(import.meta.url).cache).some((path) => path.includes('/nats-2/'));
    const before = isLoaded();
    natsHeaders();
    console.log(before, isLoaded());`;
  t.is(execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' }), 'false true\n');
});

test('NatsEvents and natsHeaders are those of nats-2', (t) => {
  t.deepEqual(NatsEvents, Events);
  const reconnect: NatsEvents.Reconnect = Events.Reconnect;
  t.is(NatsEvents.Reconnect, reconnect);
  const headers = natsHeaders(503, 'No Responders');
  t.true(headers instanceof MsgHdrsImpl);
  t.is(headers.code, 503);
});
