#!/usr/bin/env node
// An example router: it forwards a TCP port as its config of the type proxy.v1 says, and reports whether that worked.
//
//   node router.js --cluster demo --id edge-1 --nats nats://127.0.0.1:4222 --data-dir /var/lib/edge-1
//
// The folder fleet/ holds the config type and a config; docs/guides/routers.md explains the client.
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { parseArgs } from 'node:util';
import { configOf, connectRouter } from 'quorate';

/** Listens on `host`. `options` are those of `connectRouter`. */
export async function startRouter({ host = '127.0.0.1', ...options }) {
  const router = await connectRouter({ version: 'tcp-router', ...options });
  /** The open port: `{ server, listen, target }`. */
  let forward;
  /** Id of the config that was applied last. */
  let configId;

  function relay(client) {
    const server = connect({ host: forward.target.host ?? host, port: forward.target.port, allowHalfOpen: true });
    pipeline(client, server, () => {});
    pipeline(server, client, () => {});
  }

  async function apply({ listen, target } = {}) {
    let server = forward?.server;
    if (listen !== forward?.listen) {
      // Open the new port before closing the old one, so that a rejected change leaves the router working.
      server =
        listen === undefined ? undefined : await open(createServer({ allowHalfOpen: true }, relay), host, listen);
      forward?.server?.close();
    }
    forward = { server, listen, target };
  }

  // Resolving reports the change as applied. Throwing rejects it, and the operator sees the message.
  router.onApply(async ({ entity }) => {
    const config = configOf(router.model, router.model.get('router', router.id), 'proxy.v1');
    const isOurConfig = entity.kind === 'config' && entity.id === config?.id;
    const isOtherConfigNamed = entity.kind === 'router' && entity.id === router.id && config?.id !== configId;
    // Any other change must succeed, or it would be blamed for a bad config.
    if (!isOurConfig && !isOtherConfigNamed) return;
    await apply(router.config('proxy.v1'));
    configId = config?.id;
  });

  return {
    status: () => ({ id: router.id, phase: router.phase, stale: router.stale, listen: forward?.listen ?? null }),
    async close() {
      await router.close();
      forward?.server?.close();
    },
  };
}

async function open(server, host, port) {
  await once(server.listen(port, host), 'listening').catch((error) => {
    throw error.code === 'EADDRINUSE' ? new Error(`port ${port} is in use`) : error;
  });
  return server;
}

async function main() {
  const [text, texts] = [{ type: 'string' }, { type: 'string', multiple: true, default: [] }];
  const options = { cluster: text, id: text, nats: texts, 'data-dir': text, host: text, 'status-port': texts };
  const { values } = parseArgs({ options });
  const { cluster, id, nats: servers, 'data-dir': dataDirectory, host = '127.0.0.1' } = values;
  if (dataDirectory === undefined) throw new Error('--cluster, --id, --nats and --data-dir are required');
  const log = (level, message, fields) =>
    console.error(JSON.stringify({ time: new Date(), level, message, ...fields }));
  let router;
  for (const port of values['status-port']) {
    const page = createHttpServer((_request, response) => response.end(`${JSON.stringify(router?.status() ?? {})}\n`));
    await open(page, host, Number(port)).catch((error) => log('warn', `no status page: ${error.message}`));
  }
  router = await startRouter({ cluster, id, servers, dataDirectory, host, log });
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => router.close().then(() => process.exit()));
}

// A test imports this file instead of running it.
if (realpathSync(process.argv[1] ?? '.') === import.meta.filename)
  main().catch((error) => {
    console.error(error.message);
    process.exit(2);
  });
