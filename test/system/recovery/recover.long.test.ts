/**
 * The quorum is lost permanently, and a survivor is recovered. Members that return cannot disturb it. Real processes.
 */
import { cpSync, rmSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';
import { copyOf } from '../../ui/operator/directories.js';

/** Creates services, and returns their ids. */
async function write(cluster: TestCluster, prefix: string, count: number): Promise<readonly string[]> {
  const ids = Array.from({ length: count }, (_, number) => `${prefix}${number}`);
  for (const id of ids) await cluster.api.request('model.create', { kind: 'service', id, name: id, spec: {} });
  return ids;
}

async function holds(t: ExecutionContext, cluster: TestCluster, node: string, ids: readonly string[]): Promise<void> {
  const held = new Set((await cluster.modelOf(node)).map((entity) => entity.id));
  t.deepEqual(
    ids.filter((id) => !held.has(id)),
    [],
    `${node} holds all that was acknowledged`,
  );
}

/** Generous, because processes start slowly on a machine that is busy with other tests. */
const patienceMs = 60_000;

const statusOf = (cluster: TestCluster, id: string): NodeStatus | undefined => cluster.statuses().get(id);

/** Waits until these survivors report no leader, which happens when the leader's lease expires. */
async function leaderless(cluster: TestCluster, ...ids: readonly string[]): Promise<void> {
  await cluster.waitUntil(
    (statuses) => ids.every((id) => statuses.get(id)?.raft?.leader === null),
    `${ids.join(', ')} to hear no leader`,
    patienceMs,
  );
}

async function leads(cluster: TestCluster, id: string): Promise<void> {
  await cluster.waitUntil((statuses) => statuses.get(id)?.raft?.role === 'leader', `${id} to lead`, patienceMs);
}

async function becomesRemoved(t: ExecutionContext, cluster: TestCluster, id: string): Promise<void> {
  await cluster.waitUntil(
    (statuses) => statuses.get(id)?.state === 'removed' && statuses.get(id)?.logTimeline?.epoch === 1_001,
    `${id} to know that it is left behind`,
    patienceMs,
  );
  t.is(statusOf(cluster, id)?.raft, null, `${id} takes part in no log`);
}

test.serial(
  'the survivor of three members is recovered, and the old majority stops when it hears of the recovery',
  async (t) => {
    t.timeout(180_000);
    const cluster = await startCluster({ timing: 'shipped', routers: 1 });
    const before = await write(cluster, 'before', 5);
    await cluster.agrees();
    await Promise.all(['n1', 'n2'].map((id) => cluster.kill(id)));
    await leaderless(cluster, 'n3');
    const recovered = await cluster.api.request('recovery.begin', {}, { node: 'n3', timeoutMs: 60_000 });
    t.is(recovered.position.timeline.epoch, 1_001);
    t.deepEqual(recovered.removed, ['n1', 'n2']);
    await leads(cluster, 'n3');
    const after = await write(cluster, 'after', 5);
    await cluster.kill('n3');

    // With no controller to tell them of the recovery, the lost members form a majority and elect a leader.
    await Promise.all(['n1', 'n2'].map((id) => cluster.restart(id)));
    await cluster.waitUntil(
      (statuses) => ['n1', 'n2'].some((id) => statuses.get(id)?.raft?.role === 'leader'),
      'the old majority to have a leader',
    );
    await cluster.restart('n3');
    for (const id of ['n1', 'n2']) await becomesRemoved(t, cluster, id);
    await leads(cluster, 'n3');
    const late = await write(cluster, 'late', 5);

    // The cluster grows again, and the router has followed into the new timeline.
    await Promise.all([cluster.startBlank('n4'), cluster.stop('n1'), cluster.stop('n2')]);
    await cluster.join('n4');
    await cluster.agrees();
    await holds(t, cluster, 'n4', [...before, ...after, ...late]);
    t.is(statusOf(cluster, 'n4')?.logTimeline?.id, recovered.position.timeline.id);
    await eventually(
      async () => {
        const { routers } = await cluster.api.request('routers.list', {});
        return routers.some(({ id, position }) => id === 'r1' && position?.timeline.epoch === 1_001);
      },
      { what: 'the router to stand on the new timeline' },
    );

    // The removal is durable: n1 starts as removed without hearing another controller.
    await Promise.all([cluster.stop('n3'), cluster.stop('n4')]);
    await cluster.restart('n1');
    await cluster.waitUntil(
      (statuses) => statuses.get('n1')?.state === 'removed',
      'n1 to start as removed',
      patienceMs,
    );
    await cluster.end();
  },
);

test.serial(
  'of two survivors that recover at once only one succeeds, and the other controllers are left behind',
  async (t) => {
    t.timeout(180_000);
    const cluster = await startCluster({ timing: 'shipped', controllers: 5 });
    const begin = (node: string, leaveBehind: string[] = []) =>
      cluster.api.request('recovery.begin', { leaveBehind }, { node, timeoutMs: 60_000 });
    await t.throwsAsync(begin('n3'), { code: 'quorum-present' });

    // n3 keeps running after its removal, and n5 misses a few entries that n4 has.
    await cluster.remove('n3');
    await cluster.kill('n5');
    await write(cluster, 'more', 5);
    await cluster.settles();
    await Promise.all(['n1', 'n2'].map((id) => cluster.kill(id)));
    await leaderless(cluster, 'n4');
    // Two of four voters cannot elect a leader, so n5 stays behind.
    await cluster.restart('n5');
    await leaderless(cluster, 'n5');
    await t.throwsAsync(begin('n5'), { code: 'better-survivor', message: /n4 has a newer log/ });
    // Pause n3, because its promise would block the second attempt for two minutes if both recoveries were refused.
    cluster.pause('n3');
    const outcomes = await Promise.allSettled([begin('n4'), begin('n5', ['n4'])]);
    t.true(outcomes.filter(({ status }) => status === 'fulfilled').length <= 1, JSON.stringify(outcomes));
    for (const outcome of outcomes)
      if (outcome.status === 'rejected')
        t.true(
          ['recovery-running', 'removed', 'not-a-member', 'quorum-present'].includes(outcome.reason.code),
          String(outcome.reason),
        );
    if (outcomes.every(({ status }) => status === 'rejected')) await begin('n4');
    const [survivor, other] = outcomes[1].status === 'fulfilled' ? (['n5', 'n4'] as const) : (['n4', 'n5'] as const);
    await leads(cluster, survivor);
    cluster.resume('n3');
    for (const id of [other, 'n3']) await becomesRemoved(t, cluster, id);
    await cluster.end();
  },
);

test.serial(
  'recover recommends a removed member that has the newest log, and recovering it keeps every write',
  async (t) => {
    t.timeout(180_000);
    const cluster = await startCluster({ timing: 'shipped' });
    const recover = async (...args: readonly string[]) => {
      const { stdout, stderr } = await quorateOn(cluster, { timeoutMs: 90_000 })('recover', ...args, '--json');
      return JSON.parse(stdout === '' ? stderr : stdout);
    };
    const first = await write(cluster, 'first', 5);
    await cluster.agrees();
    const leader = await cluster.leader();
    const [removed = '', late = ''] = await cluster.followers();
    // One member returns with an old copy of its data, the leader is lost, and the third member was removed.
    await cluster.stop(late);
    const { dataDirectory } = cluster.node(late);
    const old = copyOf(dataDirectory);
    await cluster.restart(late);
    const second = await write(cluster, 'second', 30);
    await cluster.agrees();
    await cluster.remove(removed);
    await Promise.all([leader, late].map((id) => cluster.kill(id)));
    rmSync(dataDirectory, { recursive: true });
    cpSync(old, dataDirectory, { recursive: true });
    await cluster.restart(late);
    await cluster.waitUntil((all) => all.get(late)?.raft?.leader === null, `${late} to be heard`, patienceMs);

    const told = await recover('--dry-run');
    t.like(told, { node: removed, recovered: false });
    t.like(told.survivors[0], { node: removed, removed: true, entities: 35 });
    t.true(told.survivors[0].lacks < 10, 'the end of the operation that removed it');
    t.like(told.survivors[1], { node: late, entities: 5 });
    t.true(told.survivors[1].lacks >= 30);
    const sure = (id: string) => [id, '--yes', '--i-understand', id];
    t.is((await recover(...sure(late))).error.code, 'better-survivor');
    const refused = (await recover(...sure(removed))).error;
    t.is(refused.code, 'removed');
    t.true(refused.remedy.includes(`quorate recover ${removed} --from-removed`));
    t.like(await recover(...sure(removed), '--from-removed'), { node: removed, recovered: true });
    const third = await write(cluster, 'third', 5);
    await becomesRemoved(t, cluster, late);
    await holds(t, cluster, removed, [...first, ...second, ...third]);
    await cluster.end();
  },
);
