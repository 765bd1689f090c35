import test from 'ava';
import { connect } from 'nats';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { blankStatus } from '../console/fixtures.js';

test('model list counts nothing while a blank controller holds the lock for founding a cluster', async (t) => {
  const nats = await startNatsServer();
  const founder = await connect({ servers: nats.url });
  t.teardown(() => founder.close());
  const result = { ...blankStatus('n1'), position: null, storage: { raftBytes: 1, modelBytes: 1, entities: {} } };
  founder.subscribe('quorate.demo.api.*.*.status.get', {
    callback: (_error, request) => void request.respond(JSON.stringify({ v: 1, ok: true, node: 'n1', result })),
  });
  await founder.flush();
  const listed = await callQuorate(['model', 'list', '--cluster', 'demo', '--nats', nats.url, '--timeout', '1s']);
  t.like(listed, { code: 1, stdout: '' });
});
