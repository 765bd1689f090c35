// Tests the example router against real controllers. In a project with the packages quorate and ava: npx ava router.test.js
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import test from 'ava';
import { startCluster } from 'quorate/testing';
import { startRouter } from './router.js';

const proxyType = JSON.parse(readFileSync(new URL('fleet/proxy.v1.json', import.meta.url), 'utf8'));

/** A server on a free port that answers in capitals. */
async function startServer(t) {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('data', (data) => socket.write(String(data).toUpperCase())).on('end', () => socket.end());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  return { port: server.address().port, close: () => once(server.close(), 'close') };
}

const ask = (port, question) => text(connect(port, '127.0.0.1').end(question));

test('it forwards as its config says, survives bad configs, and starts without controllers', async (t) => {
  t.timeout(120_000);
  const [backend, first, second] = await Promise.all([startServer(t), startServer(t), startServer(t)]);
  await first.close();
  const configFor = (listen, port = backend.port) => ({ type: 'proxy.v1', data: { listen, target: { port } } });
  const cluster = await startCluster({
    controllers: 1,
    model: [
      proxyType,
      { kind: 'config', name: 'web-proxy', spec: configFor(first.port) },
      { kind: 'router', id: 'edge-1', name: 'edge-1', spec: { configs: ['web-proxy'] } },
    ],
  });
  t.teardown(() => cluster.close());
  let router = await startRouter(cluster.routerOptions('edge-1'));
  t.teardown(() => router.close());
  t.like(await cluster.settled(), { counts: { applied: 1 } });
  t.is(await ask(first.port, 'hello'), 'HELLO');

  const move = (...ports) =>
    cluster.api.request('model.update', { kind: 'config', id: 'web-proxy', patch: { spec: configFor(...ports) } });
  await move(second.port);
  t.like(await cluster.settled(), { rejections: [{ router: 'edge-1', reason: `port ${second.port} is in use` }] });
  t.is(await ask(first.port, 'still there'), 'STILL THERE');

  await second.close();
  await move(first.port, second.port);
  t.regex((await cluster.settled()).rejections[0].reason, /^health check failed .*ECONNREFUSED/);
  t.is(await ask(first.port, 'went back'), 'WENT BACK');

  await move(second.port);
  t.like(await cluster.settled(), { counts: { applied: 1, rejected: 0 } });
  await t.throwsAsync(ask(first.port, 'gone'), { code: 'ECONNREFUSED' });

  await cluster.stopNats();
  await router.close();
  router = await startRouter(cluster.routerOptions('edge-1'));
  while (router.status().listen !== second.port) await new Promise(setImmediate);
  t.is(await ask(second.port, 'from disk'), 'FROM DISK');
  t.not(router.status().stale, null);

  await cluster.startNats();
  await cluster.restore();
  t.like(await cluster.settled(), { counts: { applied: 1 } });
  t.is(await ask(first.port, 'restored'), 'RESTORED');

  const open = connect(first.port, '127.0.0.1');
  open.write('open');
  await once(open, 'data');
  const closed = once(open, 'close');
  await cluster.api.request('model.update', { kind: 'router', id: 'edge-1', patch: { spec: { disabled: true } } });
  await t.notThrowsAsync(closed);
});
