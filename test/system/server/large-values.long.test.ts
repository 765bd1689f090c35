/** A real cluster whose journal outgrows its limit in bytes. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { historyPages } from '../../../messaging/rules/history/read.js';
import { jsonBytes } from '../../../messaging/util/json-size.js';
import { nthRequestId } from '../../../messaging/wire/identifiers.js';
import { recentIndexes } from '../../../node/model/index.js';
import { pageBytesMax } from '../../../node/server/limits/answers.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const timeoutMs = 120_000;
const writes = 620;

test('a command above the limit can be undone until others follow, and is then trimmed alike on all members', async (t) => {
  t.timeout(400_000);
  const cluster = await startCluster({ controllers: 3 });
  const { api } = cluster;
  const create = (kind: string, id: string, spec = {}) =>
    api.request('model.create', { kind, id, name: id, spec }, { timeoutMs });
  await eventually(() => create('configType', 'any', { schema: { type: 'object' } }), { what: 'configs', timeoutMs });
  await create('config', 'list', { type: 'any' });
  const rewrite = (number: number) =>
    api.request(
      'model.update',
      { kind: 'config', id: 'list', patch: { spec: { data: { text: String(number).padEnd(60_000, '.') } } } },
      { requestId: nthRequestId('long-command', number), partOf: 'long-command', timeoutMs },
    );
  const first = await rewrite(1);
  for (let number = 2; number <= writes; number += 1) await rewrite(number);
  t.true((await api.request('model.plan-undo', { change: 'long-command' }, { timeoutMs })).mayRun);

  const [follower = ''] = await cluster.followers();
  await cluster.kill(follower);
  await Promise.all(Array.from({ length: recentIndexes }, (_, number) => create('service', `s${number}`)));
  const changedBy = nthRequestId('long-command', 60);
  await eventually(async () => (await api.request('model.get', { kind: 'config', changedBy })).trimmed === true, {
    what: 'the leader to trim the journal without further writes',
    timeoutMs,
  });
  await cluster.restart(follower);
  await cluster.agrees(timeoutMs);

  t.deepEqual(await rewrite(1), { ...first, trimmed: true });
  await t.throwsAsync(api.request('model.changes', { after: first.position }), { code: 'snapshot-required' });
  const quorate = quorateOn(cluster, { timeoutMs });
  t.regex((await quorate('model', 'undo', 'long-command', '--yes')).stderr, /values of the config list .* not kept/);
  const listed = (await quorate('model', 'history', 'config', 'list', '--limit', '1000')).stdout;
  const trimmed = listed.match(/its values are not kept/g)?.length ?? 0;
  t.is(listed.match(/updated config list/g)?.length, writes);

  let whole = 0;
  for await (const { events, trimmedUntil } of historyPages(api, { limit: 1_000 })) {
    t.true(jsonBytes(events) < 1.01 * pageBytesMax && trimmedUntil !== undefined);
    whole += events.filter((event) => event.namespace === 'entityChange' && event.eventType === 'updated').length;
  }
  t.is(whole, writes - trimmed);
  await cluster.end();
});

test('the undo of a change that is too large for its plan does not say that its values are lost', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  const { api } = cluster;
  const dataOf = (letter: string) => ({ rows: Array.from({ length: 20_000 }, () => letter.repeat(7)) });
  const type = { kind: 'configType', id: 'any', name: 'any', spec: { schema: { type: 'object' } } };
  await eventually(() => api.request('model.create', type), { what: 'configs', timeoutMs });
  const config = { kind: 'config', id: 'list' };
  await api.request('model.create', { ...config, name: 'list', spec: { type: 'any', data: dataOf('a') } });
  await api.request(
    'model.update',
    { ...config, patch: { spec: { data: dataOf('b') } } },
    { requestId: 'large-change' },
  );
  t.true((await api.request('model.plan-undo', { change: 'large-change', writes: true })).change.trimmed);
  const { stderr, code } = await quorateOn(cluster, { timeoutMs })('model', 'undo', 'large-change', '--yes');
  t.regex(stderr, /^Undo: updated config list/m);
  t.notRegex(stderr, /not kept/);
  t.is(code, 0);
  t.deepEqual((await api.request('model.get', config)).entity.spec['data'], dataOf('a'));
  await cluster.end();
});

test('the plan of an undo shows as many steps as fit into a message, whatever the size of its writes', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const { api } = cluster;
  const type = { kind: 'configType', id: 'any', name: 'any', spec: { schema: { type: 'object' } } };
  await eventually(() => api.request('model.create', type), { what: 'configs', timeoutMs });
  const quorate = quorateOn(cluster, { timeoutMs });
  const file = path.join(temporaryDirectory('undo'), 'fleet.json');
  const names = ['a', 'b', 'c', 'd'];
  for (const letter of ['x', 'y']) {
    const spec = { type: 'any', data: { text: letter.repeat(60_000) } };
    writeFileSync(file, JSON.stringify(names.map((name) => ({ kind: 'config', name, spec }))));
    t.like(await quorate('apply', '-f', file, '--yes'), { code: 0 });
  }
  const { changes } = await api.request('model.history', { limit: 1 });
  const { stdout } = await quorate('model', 'undo', changes[0]?.requestId ?? '', '--dry-run', '--json');
  const steps: readonly { readonly id: string }[] = JSON.parse(stdout).steps;
  t.deepEqual(steps.map(({ id }) => id).sort(), names);
});
