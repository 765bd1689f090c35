/**
 * Migrates from a standalone controller to a cluster and back, with real processes. Routers stay connected, writes
 * continue, and no change is lost, applied twice, or rejected as old. migration-killed.long.test.ts adds a kill at each
 * step.
 */
import test, { type ExecutionContext } from 'ava';
import { connectRouter } from '../../../messaging/clients/router/client.js';
import type { QuorateError } from '../../../messaging/index.js';
import { readIncidents } from '../../../messaging/rules/history/read.js';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { firstDisagreement } from '../../support/agreement.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { creationsIn, type Load, startLoad } from '../../support/load.js';
import { scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const routers = ['r1'];

const step = scenario();
const cluster = await startCluster({ timing: 'shipped', standalone: true, routers: routers.length });
for (const id of routers) await cluster.router(id).process?.waitForLog('"message":"live"');
test.after.always(() => cluster.end());
const recorded: NodeStatus[] = [];
cluster.api.watchStatus((status) => recorded.push(status));

/** Compares the acknowledged writes with the changes that each router applied. */
async function nothingLost(t: ExecutionContext, load: Load): Promise<void> {
  t.deepEqual(load.failures, []);
  const acknowledged = new Set(load.acknowledged.map(({ id }) => id));
  t.is(acknowledged.size, load.acknowledged.length);
  const views = await eventually(
    async () => {
      const answer = await cluster.api.request('routers.list', {});
      return answer.routers.length === routers.length && answer.routers.every(({ inSync }) => inSync) && answer.routers;
    },
    { what: 'all routers to be in sync', timeoutMs: 60_000 },
  );
  const leader = [...cluster.statuses().values()].find(({ state }) => state === 'member' || state === 'standalone');
  const held = (await cluster.modelOf(leader?.node ?? '')).map(({ id }) => id);
  t.deepEqual(
    [...acknowledged].filter((id) => !held.includes(id)),
    [],
    'all that was acknowledged is in the model',
  );
  for (const id of routers) {
    const created = await creationsIn(cluster.router(id), held.length);
    t.is(new Set(created).size, held.length, `${id} has seen everything`);
    t.is(created.length, held.length, `${id} has applied nothing twice`);
  }
  for (const { id, counters } of views) {
    t.is(counters['conflicts'], 0, `${id} met no conflict`);
    t.is(counters['badReplies'], 0, `${id} got no bad reply`);
  }
}

/** Sends writes without retries until one is refused during the pause. Returns that request and its error code. */
async function answeredInPause() {
  const subject = subjectsOf(cluster.name).api('leader', 'raw', 'model.create');
  let number = 0;
  return await eventually(
    async () => {
      number += 1;
      const [requestId, name] = [`raw-request-${number}`, `load-raw-${number}`];
      const draft = { kind: 'service', id: name, name };
      const body = JSON.stringify({ v: 1, requestId, params: draft });
      // While the mode changes, there may be no responder.
      const answer = await cluster.connection.request(subject, body, { timeout: 5_000 }).catch(() => undefined);
      const { error } = (answer?.json() ?? {}) as { readonly error?: { readonly code: string } };
      return error !== undefined && { requestId, draft, code: error.code };
    },
    { what: 'a write to be refused', timeoutMs: 60_000, intervalMs: 10 },
  );
}

function positionsOf(views: readonly RouterView[]): readonly string[] {
  return views.map(({ position }) => `${position?.indexType} ${position?.timeline.epoch}`);
}

const stepsOf = ({ steps, verifications }: OperationView) =>
  [...steps, ...verifications].map(
    ({ step, state, detail, startedAt, finishedAt }) =>
      `${step} ${state} (${(finishedAt ?? 0) - (startedAt ?? 0)} ms): ${detail}`,
  );

step(
  'a router follows a migration, a rollback and a second migration, although raft indexes restart lower',
  async (t) => {
    t.timeout(300_000);
    const load = startLoad(cluster.api, 4);
    await load.progress(150);
    load.longestGapMs();

    const [migrated, paused] = await Promise.all([cluster.run({ workflow: 'migrate' }), answeredInPause()]);
    t.log(...stepsOf(migrated));
    t.is(paused.code, 'paused', 'who does not try again is told why');
    const retried = await cluster.api.request('model.create', paused.draft, { requestId: paused.requestId });
    t.is(retried.entity.version, 1, 'and gets it done, once, when it does');
    await load.progress(20);
    t.log(`longest gap in writes: ${Math.round(load.longestGapMs())} ms`);
    const first = (await cluster.api.request('status.get', {}, { node: 'n1' })).position;
    t.is(first?.indexType, 'raft');
    t.is(first?.timeline.epoch, 2);
    // Parallel writers reorder answers by a few indexes. When the indexes restart, they drop by more than 100.
    const indexes = load.acknowledged.map(({ index }) => index);
    const anew = indexes.findIndex((index, place) => place > 0 && index < (indexes[place - 1] ?? 0) - 50);
    t.true(anew > 0, 'raft indexes are smaller than the legacy ones before them');

    const rolledBack = await cluster.run({ workflow: 'rollback' });
    t.log(...stepsOf(rolledBack));
    await load.progress(20);
    t.log(`longest gap in writes: ${Math.round(load.longestGapMs())} ms`);
    const status = await cluster.api.request('status.get', {}, { node: 'n1' });
    t.is(status.state, 'standalone');
    t.is(status.position?.indexType, 'legacy');
    t.is(status.position?.timeline.epoch, 3);
    t.true(
      (status.position?.index ?? 0) > (indexes[anew - 1] ?? 0),
      'legacy indexes go on above any that was ever given',
    );

    await cluster.run({ workflow: 'migrate' });
    await load.progress(20);
    await load.stop();
    await nothingLost(t, load);
    const { routers: views } = await cluster.api.request('routers.list', {});
    t.deepEqual(positionsOf(views), ['raft 4']);
    const { incidents } = await readIncidents(cluster.api, { since: 0 });
    t.false(
      incidents.some(({ title }) => title.includes('leader')),
      'a planned migration loses no leader',
    );
  },
);

step('a rollback of three members removes two, and both learn of it, including the one that was down', async (t) => {
  t.timeout(300_000);
  const load = startLoad(cluster.api, 1, { label: 'load-three' });
  await Promise.all(['n2', 'n3'].map((id) => cluster.startBlank(id)));
  for (const id of ['n2', 'n3']) await cluster.join(id);
  await load.progress(10);
  await cluster.transfer('n2');
  await cluster.kill('n3', 'SIGKILL');
  const rolledBack = await cluster.run({ workflow: 'rollback', node: 'n1' }, 90_000);
  t.log(...stepsOf(rolledBack));
  t.regex(stepsOf(rolledBack).join(), /n2: it has confirmed its removal; n3: it is unreachable/);
  await cluster.restart('n3');
  await cluster.waitUntil(
    (all) => all.get('n2')?.state === 'removed' && all.get('n3')?.state === 'removed',
    'both to say that they are removed',
  );
  t.is(cluster.statuses().get('n1')?.state, 'standalone');
  await load.progress(10);

  await cluster.run({ workflow: 'migrate' });
  const plan = await cluster.api.request('operation.plan', { workflow: 'join', node: 'n2' });
  t.is(plan.findings.find(({ check }) => check === 'candidate-id-unused')?.outcome, 'warn');
  await load.progress(10);
  await load.stop();
  await nothingLost(t, load);
});

step('a router without support for raft indexes blocks a migration, unless --leave-behind names it', async (t) => {
  t.timeout(300_000);

  await cluster.run({ workflow: 'rollback', node: 'n1' });
  const old = await connectRouter({
    cluster: cluster.name,
    id: 'old',
    servers: [cluster.natsUrl],
    dataDirectory: temporaryDirectory('old'),
    indexTypes: ['legacy'],
  });
  await old.whenLive();
  await eventually(
    async () =>
      (await cluster.api.request('routers.list', {})).routers.find(({ id, online }) => id === 'old' && online),
    { what: 'the old router to be online' },
  );
  const refusal = await t.throwsAsync<QuorateError>(cluster.api.request('operation.start', { workflow: 'migrate' }), {
    code: 'check-failed',
    message: /routers-understand-raft failed: 1 connected router does not report support for raft indexes: old/,
  });
  t.regex(String(refusal?.remedy), /--leave-behind old/);
  t.is((await cluster.api.request('status.get', {}, { node: 'n1' })).state, 'standalone');
  await t.throwsAsync(cluster.api.request('operation.start', { workflow: 'rollback' }), {
    code: 'check-failed',
    message: /is-cluster/,
  });

  await cluster.run({ workflow: 'migrate', leaveBehind: ['old'] });
  await eventually(() => old.phase === 'refused', { what: 'the old router to be refused', show: () => old.phase });
  const { routers: views } = await cluster.api.request('routers.list', {});
  t.deepEqual(positionsOf(views.filter(({ id }) => id !== 'old')), ['raft 8']);
  t.is(views.find(({ id }) => id === 'old')?.refused?.code, 'hello-refused');
  const shown = await callQuorate(['routers', '--cluster', cluster.name, '--nats', cluster.natsUrl]);
  t.regex(
    shown.stdout,
    /^old\s+refused\s.*the router does not support raft indexes/m,
    'the operator sees which one, and why',
  );
  await old.close();
});

step(
  'a console that received every status of these migrations agrees with a fresh status, whichever controllers stop',
  (t) => {
    t.true(recorded.some(({ writesRefused }) => writesRefused?.code === 'paused'));
    t.is(firstDisagreement(recorded), null);
  },
);
