/** A refusal by NATS must stop a starting controller, even if it arrives late. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import test from 'ava';
import { reservePort } from '../../support/ports.js';
import { runQuorate } from '../../support/process.js';
import { startSecuredServer } from '../../support/secured.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

/** Longer than a starting controller listens for another process with its id. */
const latencyMs = 600;

test("a controller with another controller's key exits with advice over a slow link", async (t) => {
  t.timeout(120_000);
  const {
    url,
    store,
    process: nats,
  } = await startSecuredServer({
    cluster: 'demo',
    identities: [{ role: 'controller', name: 'ctrl1' }],
  });
  t.teardown(() => nats.stop());
  const slow = new URL(url);
  const natsPort = Number(slow.port);
  const proxy = createServer((client) => {
    const server = connect(natsPort, '127.0.0.1').on('error', () => client.destroy());
    client.on('error', () => server.destroy()).pipe(server);
    server.on('data', (chunk) => setTimeout(() => client.write(chunk), latencyMs));
  });
  slow.port = String(await reservePort());
  await once(proxy.listen(Number(slow.port), '127.0.0.1').unref(), 'listening');

  const seedFile = store.seedFile({ role: 'controller', name: 'ctrl1' });
  const keys = ['--tls-ca', store.authorityFile, '--nkey-seed-file', seedFile];
  const where = ['--cluster', 'demo', '--nats', slow.href, '--id', 'ctrl9', '--data-dir', temporaryDirectory('ctrl9')];
  const { code, stderr } = await runQuorate(['node', ...where, ...keys], { timeoutMs: 60_000 });
  t.is(code, 1);
  t.regex(stderr, /`quorate auth add controller ctrl9`/);
});
