/** A controller is restarted from an older copy, and routers hold the only copies of the later changes. */
import { cpSync, globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { RouterClient } from '../../../messaging/index.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

import { clusterWithCopy, timeoutMs } from './older-copy.js';

function namesIn(router: RouterClient): string {
  return String(
    router.model
      .list('service')
      .map(({ name }) => name)
      .sort(),
  );
}

function holds(router: RouterClient, names: string): Promise<unknown> {
  const show = () => `${router.phase} ${namesIn(router)}`;
  return eventually(() => show() === `live ${names}`, { what: `${router.id} to hold ${names}`, timeoutMs, show });
}

test('a router keeps the lost changes and reloads, and the alarm stays until an operator ends it', async (t) => {
  const site = await clusterWithCopy(t);
  const [edge, diskless] = [await site.router('edge'), await site.router('diskless', { saveModel: false })];
  await Promise.all([holds(edge, 'kept,lost'), holds(diskless, 'kept,lost')]);
  await site.startFromCopy();
  await holds(edge, 'kept');
  await site.startFromCopy();
  await site.alarmSays(/kept in model\.lost-\S+ on edge/);
  await site.create('a', 'b', 'c');
  await holds(edge, 'a,b,c,kept');
  await site.alarmSays(/diskless/);
  t.is(namesIn(diskless), 'kept,lost', 'a router that cannot keep a file waits for the operator');

  const [file = ''] = site.lostFiles('edge');
  t.regex((await site.quorate('diff', '-f', file)).stdout, /service.*lost/);
  const imported = await site.quorate('import', file, '--yes');
  t.is(imported.code, 0, imported.stdout + imported.stderr);
  await site.confirm('routers', 'adopt');
  await Promise.all([holds(edge, 'a,b,c,kept,lost'), holds(diskless, 'a,b,c,kept,lost')]);
  await site.alarmSays(/^nothing$/);
  t.deepEqual(site.lostFiles('edge'), [file]);
});

test('a restore does not hide a loss, and ends the alarm only if its file contains the lost changes', async (t) => {
  const site = await clusterWithCopy(t);
  const backUp = async (name: string): Promise<string> => {
    await site.cluster.api.request('snapshot.create', { name }, { node: 'n1', timeoutMs });
    const path = join(temporaryDirectory('backup'), name);
    cpSync(join(site.cluster.node('n1').dataDirectory, 'backups', name), path);
    return path;
  };
  const away = await site.router('edge');
  await holds(away, 'kept,lost');
  await away.close();
  const complete = await backUp('complete.snapshot');
  await site.startFromCopy();
  await site.create('other');
  await site.confirm('restore', await backUp('incomplete.snapshot'));
  // The router cannot use its saved model with another scope, but still presents the mark.
  await site.router('edge', { scope: 'own' });
  await site.alarmSays(/kept in model\.lost-\S+ on edge/);
  t.regex(readFileSync(site.lostFiles('edge')[0] ?? '', 'utf8'), /"scope": "whole".*"name":"lost"/s);
  await site.confirm('restore', complete);
  await site.alarmSays(/^nothing$/);
});

test('the remedies lead to the file of each scoped router, and those files bring back lost updates', async (t) => {
  const site = await clusterWithCopy(t);
  const ids = ['east', 'west'];
  const createRouters = async () => {
    for (const id of ids)
      await site.cluster.api.request('model.create', { kind: 'router', id, name: id }, { timeoutMs });
  };
  const isTagged = (router: RouterClient) => router.model.get('router', router.id)?.tags['lost'] === 'yes';
  await createRouters();
  for (const id of ids) await site.quorate('model', 'update', 'router', id, '--tag', 'lost=yes');
  const routers = await Promise.all(ids.map((id) => site.router(id, { scope: 'own' })));
  await eventually(() => routers.every(isTagged), { what: 'the updates', timeoutMs });
  await site.startFromCopy();
  await createRouters();
  await eventually(() => !routers.some(isTagged), { what: 'the reloads', timeoutMs });
  await site.alarmSays(/^routers .*kept in/);
  const said = async (...args: readonly string[]) => {
    const { stdout, stderr } = await site.quorate(...args);
    return (stdout + stderr).replace(/\s+/g, ' ');
  };
  t.regex(await said('status'), /scope `?own`? .* give the files of all/);
  t.regex(await said('routers', 'adopt', '--dry-run'), /offline .* raises the alarm again/);
  for (const file of ids.flatMap(site.lostFiles)) {
    t.regex(await said('apply', '-f', file, '--yes'), /or the cluster has lost changes.*--overwrite/);
    t.is((await site.quorate('apply', '-f', file, '--yes', '--overwrite')).code, 0);
  }
  await eventually(() => routers.every(isTagged), { what: 'the repeated updates', timeoutMs });
});

test('a scoped router that returns after the adoption raises the alarm again, although its index is lower', async (t) => {
  const site = await clusterWithCopy(t);
  const startWithOwnEntity = async (id: string) => {
    await site.cluster.api.request('model.create', { kind: 'router', id, name: id }, { timeoutMs });
    const router = await site.router(id, { scope: 'own' });
    await eventually(() => router.model.get('router', id), { what: `the entity of ${id}`, timeoutMs });
    return router;
  };
  await (await startWithOwnEntity('away')).close();
  await startWithOwnEntity('present');
  await site.startFromCopy();
  for (const id of ['present', 'away']) {
    if (id === 'away') await site.router(id, { scope: 'own' });
    await site.alarmSays(new RegExp(`^router ${id} .*kept in`));
    await site.confirm('routers', 'adopt');
    await site.alarmSays(/^nothing$/);
  }
});

test('a settled file raises no alarm if its router returns with older files, after an election or a new start from a backup', async (t) => {
  const site = await clusterWithCopy(t);
  const { cluster, folder } = site;
  // A record names only ten routers.
  const ids = Array.from({ length: 12 }, (_, at) => `shop-${at}`);
  const startAll = () => Promise.all(ids.map((id) => site.router(id, { scope: 'own' })));
  const reporting = async () =>
    (await cluster.api.request('routers.list', {}, { timeoutMs })).routers
      .filter(({ online }) => online)
      .map(({ kept = [] }) => kept.length);
  const allReport = (files: number) =>
    eventually(async () => String(await reporting()) === String(ids.map(() => files)), {
      what: `${files} files on each router`,
      timeoutMs,
    });
  let routers = await startAll();
  await Promise.all(routers.map((router) => router.whenLive(timeoutMs)));
  await site.startFromCopy();
  await allReport(1);
  await site.alarmSays(/others/);
  await site.confirm('routers', 'adopt');
  await allReport(0);
  const backup = join(temporaryDirectory('backup'), 'settled.snapshot');
  await site.quorate('snapshot', 'save', backup);

  const events = {
    'an election': () => cluster.restart('n1'),
    'a restore': () => site.confirm('restore', backup),
    'a new start from the backup': async () => {
      await cluster.kill('n1');
      rmSync(cluster.node('n1').dataDirectory, { recursive: true });
      const { code, stderr } = await site.quorate(
        'restore',
        '--from',
        backup,
        '--id',
        'n1',
        '--data-dir',
        cluster.node('n1').dataDirectory,
        '--yes',
        '--i-understand',
        cluster.name,
      );
      t.is(code, 0, stderr);
      await cluster.restart('n1');
    },
  };
  for (const [name, happen] of Object.entries(events)) {
    await Promise.all(routers.map((router) => router.close()));
    for (const file of globSync(join(folder, '*', '*.settled'))) rmSync(file);
    await happen();
    routers = await startAll();
    await t.notThrowsAsync(allReport(0), name);
    await site.alarmSays(/^nothing$/);
  }
});
