/** A half-open connection is detected and replaced. Uses a real nats-server behind a network that fails. */
import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { startLaneProxy } from '../../faults/chaos/lane-proxy.js';
import { startNatsServer } from '../../support/nats.js';
import { eventually } from '../../support/wait.js';

test('a half-open connection is replaced and keeps its subscriptions, even if its send buffer is full', async (t) => {
  const nats = await startNatsServer({ config: 'http: "127.0.0.1:-1"' });
  const proxy = await startLaneProxy(nats.port);
  const [connection, other] = await Promise.all([
    openConnection({ servers: [`nats://127.0.0.1:${proxy.port}`], name: 'watched', provenEveryMs: 50 }),
    openConnection({ servers: [nats.url], name: 'other' }),
  ]);
  t.teardown(async () => {
    await Promise.all([connection.close(), other.close()]);
    await proxy.close();
  });
  connection.subscribe('echo', { callback: (_error, message) => void message.respond(message.data) });
  const echo = async (): Promise<string> => (await other.request('echo', 'hello', { timeout: 500 })).string();
  t.is(await eventually(echo, { what: 'an echo' }), 'hello');
  proxy.break('half-open', (name) => name === 'watched');
  for (let count = 0; count < 64; count += 1) connection.publish('nowhere', new Uint8Array(500_000));
  t.is(await eventually(echo, { what: 'an echo on a new connection', timeoutMs: 30_000 }), 'hello');
  t.false(connection.isClosed());
});

test('a connection with a longer `patienceMs` survives a server pause that makes another connection reconnect', async (t) => {
  const nats = await startNatsServer();
  const options = { servers: [nats.url], name: 'watched', provenEveryMs: 50 };
  let askedWhileLate = 0;
  const patienceMs = (): number => {
    askedWhileLate += 1;
    return 8_000;
  };
  const [hasty, patient] = await Promise.all([openConnection(options), openConnection({ ...options, patienceMs })]);
  t.teardown(() => Promise.all([hasty.close(), patient.close()]));
  const [hastyId, patientId] = [hasty.info?.client_id, patient.info?.client_id];
  const statuses = hasty.status();
  nats.pause();
  for await (const { type } of statuses) if (type === 'disconnect') break;
  await eventually(() => askedWhileLate > 3, { what: 'the patient connection to go on waiting' });
  nats.resume();
  await eventually(() => hasty.info?.client_id !== hastyId, { what: 'a new connection' });
  await patient.flush();
  t.is(patient.info?.client_id, patientId);
});
