/**
 * The exports of release 0.1.0 that come from version 2 of the NATS client work, but load that client only when needed.
 */
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { Events, headers, Match, type MsgHdrs, type NatsError } from 'nats-2';
import { NatsEvents, natsHeaders } from '../../../../messaging/nats/legacy-v2-connection.js';

test('importing the library and creating headers loads no module of nats-2', (t) => {
  const program = `
    import { createRequire } from 'node:module';
    const { natsHeaders } = await import(${JSON.stringify(new URL('../../../../messaging/index.js', import.meta.url))});
    natsHeaders().set('Name', 'value');
    const loaded = Object.keys(createRequire(import.meta.url).cache).filter((path) => path.includes('/nats-2/'));
    console.log(loaded.map((path) => path.split('/').at(-1)).sort().join(' '));`;
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });
  t.is(printed, '\n');
});

test('NatsEvents equals the Events enum of nats-2', (t) => {
  t.deepEqual(NatsEvents, Events);
  const reconnect: NatsEvents.Reconnect = Events.Reconnect;
  t.is(NatsEvents.Reconnect, reconnect);
});

/** Calls every method of the headers, and returns all that a program can observe. */
function exercise(subject: MsgHdrs, match: Match | undefined): readonly unknown[] {
  subject.set('trace-id', ' one ', match);
  subject.append('Trace-Id', 'two', match);
  subject.append('TRACE-ID', 'three', match);
  subject.set('gone', 'soon');
  subject.delete('GONE', match);
  const reads = ['trace-id', 'Trace-Id', 'tRACE-id', 'gone'].map((key) => [
    subject.get(key, match),
    subject.last(key, match),
    subject.has(key, match),
    subject.values(key, match),
  ]);
  const { hasError, status, code, description } = subject;
  return [reads, subject.keys(), [...subject], String(subject), hasError, status, code, description];
}

test('natsHeaders behave as those of nats-2, with every kind of match', (t) => {
  for (const match of [undefined, Match.Exact, Match.CanonicalMIME, Match.IgnoreCase]) {
    t.deepEqual(exercise(natsHeaders(), match), exercise(headers(), match));
    t.deepEqual(exercise(natsHeaders(503, 'No Responders'), match), exercise(headers(503, 'No Responders'), match));
  }
});

test('natsHeaders refuse an invalid header with the code of nats-2', (t) => {
  const refusal = { name: 'NatsError', code: 'BAD_HEADER' };
  for (const create of [headers, natsHeaders]) {
    const error = t.throws(() => create().set('a b', 'c'), refusal) as NatsError;
    t.deepEqual([error.isAuthError(), error.isPermissionError(), error.jsError()], [false, false, null]);
    t.throws(() => create().append('a', 'b\r\nc'), refusal);
    t.throws(() => create().get('a:b', Match.CanonicalMIME), refusal);
  }
});
