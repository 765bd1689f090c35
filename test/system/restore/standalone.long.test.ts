/** A standalone controller restores in place while a router follows, also if it is killed or its disk fills up. */
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { checkoutRoot } from '../../support/checkout.js';
import { callQuorate, callWorkflow } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { startProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

/** Starts a controller with the services `kept` and `lost`, and a snapshot that contains only `kept`. */
async function startSite() {
  const { url } = await startNatsServer();
  const connection = await openConnection({ servers: [url], name: 'test' });
  const api = createApiClient({ connection, cluster: 'test', from: 'test', timeoutMs: 30_000 });
  const folder = temporaryDirectory('standalone');
  const inFolder = (name: string): string => path.join(folder, name);
  const flags = ['--nats', url, '--cluster', 'test'];
  const failAt = (step: string): void => writeFileSync(inFolder('step'), step);
  const create = (name: string) => callQuorate(['model', 'create', 'service', '--name', name, ...flags]);
  async function start() {
    failAt('');
    const child = `${checkoutRoot}/dist/test/system/migration/migration-child.js`;
    const started = await startProcess(process.execPath, [child, url, inFolder('n1'), inFolder('step')]);
    await started.waitForLog('"message":"started"');
    return started;
  }
  const controller = await start();
  await controller.waitForLog('"gate":"model-restore"');
  await create('kept');
  await callQuorate(['snapshot', 'save', inFolder('backup'), ...flags]);
  await create('lost');
  return {
    api,
    controller,
    start,
    failAt,
    create,
    startRouter: () => startQuorate(['router', '--id', 'r1', '--data-dir', inFolder('r1'), ...flags]),
    restore: (...more: string[]) =>
      callWorkflow(['restore', inFolder('backup'), '--yes', '--i-understand', 'test', ...more, ...flags]),
    names: async () => (await api.request('model.list', { kind: 'service' })).entities.map(({ name }) => name).sort(),
    status: () => api.request('status.get', {}, { node: 'n1' }),
    ended: () =>
      eventually(
        async () =>
          (await api.request('operation.list', { limit: 1 })).operations.find(({ finishedAt }) => finishedAt !== null),
        { what: 'the end of the restore' },
      ),
  };
}

test.serial('a standalone controller restores after a backup, and its router follows the new timeline', async (t) => {
  const site = await startSite();
  const router = await site.startRouter();
  const routerReaches = (epoch: number) =>
    eventually(
      async () =>
        (await site.api.request('routers.list', {})).routers.some(
          ({ inSync, position }) => inSync && position?.timeline.epoch === epoch,
        ),
      { what: `the router to be in sync in epoch ${epoch}` },
    );
  await routerReaches(1);
  const { code, stdout, stderr } = await site.restore();
  t.is(code, 0, stdout + stderr);
  t.regex(stdout + stderr, /deletes 1/);
  t.true(existsSync(/"in (\S+) on n1"/.exec(JSON.stringify(await site.ended()))?.[1] ?? ''));
  await site.create('later');
  t.deepEqual(await site.names(), ['kept', 'later']);
  await routerReaches(2);
  await router.waitForLog('later');
  t.like(await site.status(), { state: 'standalone', position: { indexType: 'legacy' }, alarms: [] });
});

for (const step of ['back-up', 'switch', 'restore-commit', 'full-after-commit', 'resume-writes']) {
  test.serial(`a standalone controller that stops at ${step} finishes the restore once after a restart`, async (t) => {
    const site = await startSite();
    site.failAt(step);
    const asked = site.restore('--detach');
    await site.controller.waitForExit(30_000);
    await site.start();
    await asked;
    t.like(await site.ended(), { state: 'done' });
    await site.create('later');
    t.deepEqual(await site.names(), ['kept', 'later']);
    t.like(await site.status(), { state: 'standalone', position: { timeline: { epoch: 2 } } });
  });
}

test.serial(
  'a standalone controller without room for the restored model keeps its model, and accepts writes',
  async (t) => {
    const site = await startSite();
    site.failAt('full-before-commit');
    t.not((await site.restore()).code, 0);
    await site.create('later');
    t.deepEqual(await site.names(), ['kept', 'later', 'lost']);
  },
);
