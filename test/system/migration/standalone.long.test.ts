/**
 * A standalone controller has the same API, events, status and routers as a cluster, and loses no acknowledged write.
 */
import test from 'ava';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { creationsIn, startLoad } from '../../support/load.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const cluster = await startCluster({ timing: 'shipped', standalone: true, routers: 1 });
test.after.always(() => cluster.end());

test.serial('a standalone controller answers the API like a leader, and reports that it is standalone', async (t) => {
  const { api } = cluster;
  await cluster.router('r1').process?.waitForLog('"message":"live"');
  const events: QuorateEvent[] = [];
  api.watchEvents((event) => events.push(event));
  await cluster.connection.flush();

  const created = await api.request('model.create', { kind: 'service', id: 'web', name: 'web' });
  t.is(created.position.indexType, 'legacy');
  t.is(created.position.timeline.epoch, 1);
  const updated = await api.request('model.update', { kind: 'service', id: 'web', patch: { tags: { site: 'x' } } });
  t.is(updated.entity.version, 2);
  t.deepEqual((await api.request('model.get', { kind: 'service', id: 'web' })).entity, updated.entity);
  await t.throwsAsync(api.request('model.create', { kind: 'service', name: 'web' }), { code: 'name-taken' });
  const { changes } = await api.request('model.changes', { after: null });
  t.deepEqual(
    changes.map(({ type, position }) => `${type} ${position.indexType} ${position.index}`),
    [`created legacy ${created.position.index}`, `updated legacy ${updated.position.index}`],
  );
  t.regex((await api.request('model.hash', {}, { node: 'n1' })).sha256 ?? '', /^[0-9a-f]{64}$/);
  const { members, leader, removed } = await api.request('members.list', {});
  t.deepEqual([members.map(({ id, role }) => `${id} ${role}`), leader, removed], [['n1 voter'], 'n1', []]);

  const status = await api.request('status.get', {}, { node: 'n1' });
  t.is(status.state, 'standalone');
  t.is(status.raft, null);
  t.is(status.position?.indexType, 'legacy');
  t.is(status.storage?.entities['service'], 1);
  const said = await callQuorate(['status', '--cluster', cluster.name, '--nats', cluster.natsUrl]);
  t.regex(said.stdout, /first member of a cluster, then join others: quorate migrate\s+--nats/);

  await eventually(() => events.filter((event) => event.namespace === 'entityChange').length === 2, {
    what: 'both changes to be published',
  });
  t.false(
    events.some((event) => event.namespace === 'cluster' && event.eventType.startsWith('leadership')),
    'where nobody can follow, nobody leads',
  );
  await cluster.router('r1').process?.waitForLog('service web updated');
  const view = await eventually(
    async () => (await api.request('routers.list', {})).routers.find((router) => router.inSync),
    { what: 'the router to be in sync' },
  );
  t.is(view.position?.indexType, 'legacy');

  for (const parameters of [
    { workflow: 'join', node: 'n2' },
    { workflow: 'remove', node: 'n1' },
    { workflow: 'transfer' },
  ] as const)
    await t.throwsAsync(api.request('operation.plan', parameters), { code: 'standalone', message: /no cluster/ });
});

test.serial(
  'a standalone controller that is killed repeatedly under load keeps each acknowledged write exactly once',
  async (t) => {
    const load = startLoad(cluster.api, 8, { pauseMs: 30 });
    for (let round = 0; round < 2; round += 1) {
      await load.progress(80);
      await cluster.kill('n1', 'SIGKILL');
      await cluster.restart('n1');
    }
    await load.progress(40);
    await load.stop();
    t.deepEqual(load.failures, []);
    const indexes = load.acknowledged.map(({ index }) => index);
    t.is(new Set(indexes).size, indexes.length, 'no index was given twice');
    const held = new Set((await cluster.modelOf('n1')).map(({ id }) => id));
    t.deepEqual(
      load.acknowledged.filter(({ id }) => !held.has(id)),
      [],
    );
    const { routers } = await eventually(
      async () => {
        const answer = await cluster.api.request('routers.list', {});
        return answer.routers[0]?.inSync === true && answer;
      },
      { what: 'the router to have followed' },
    );
    t.is(routers[0]?.counters['conflicts'], 0);
    t.is(
      (await creationsIn(cluster.router('r1'), load.acknowledged.length)).length,
      load.acknowledged.length,
      'each applied once',
    );
  },
);

test.serial(
  'a standalone controller blocks a second one of its cluster name, and restarts as standalone despite --bootstrap',
  async (t) => {
    const nodeArguments = (id: string, directory: string, ...more: readonly string[]): string[] => [
      'node',
      ...['--cluster', cluster.name, '--id', id, '--nats', cluster.natsUrl, '--data-dir', directory],
      ...more,
    ];
    for (const setting of ['--standalone', '--bootstrap']) {
      const other = await callQuorate(nodeArguments('n2', temporaryDirectory('other'), setting));
      t.is(other.code, 1);
      t.regex(other.stderr, /cluster-exists|already exists/);
      t.regex(other.stderr, new RegExp(`without ${setting}`));
    }
    const { dataDirectory } = cluster.node('n1');
    await cluster.stop('n1');
    for (const [more, ignored] of [
      [[], []],
      [['--bootstrap'], ['bootstrap']],
    ] as const) {
      const again = await startQuorate(nodeArguments('n1', dataDirectory, ...more), { name: 'again' });
      await again.waitForLog('"how":"start-standalone"');
      const status = await cluster.api.request('status.get', {}, { node: 'n1' });
      t.is(status.state, 'standalone');
      t.deepEqual(status.ignoredSettings, ignored);
      await again.stop();
    }
    const both = await callQuorate(nodeArguments('n1', dataDirectory, '--bootstrap', '--standalone'));
    t.is(both.code, 2);
    const renamed = await callQuorate(nodeArguments('n9', dataDirectory));
    t.regex(renamed.stderr, /belongs to another controller/);
  },
);
