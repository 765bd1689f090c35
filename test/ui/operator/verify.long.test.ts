/** `quorate verify` and the leader's own comparison on real controllers, with equal, changed and absent members. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import type { ClusterEvent } from '../../../messaging/wire/schemas/events.js';
import { callQuorate, quorateOn } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { startLoad } from '../../support/load.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { writeEntities } from './directories.js';

let cluster: TestCluster;
const timeoutMs = 300_000;

test.before(async () => {
  cluster = await startCluster({ controllers: 3, env: { QUORATE_COMPARE_EVERY: '1h' } });
  await writeEntities(cluster, 20);
});

interface Told {
  readonly code: number | null;
  readonly agree: boolean;
  readonly position: { readonly index: number } | null;
  readonly groups: readonly { readonly sha256: string; readonly nodes: readonly string[] }[];
  readonly agreeing: readonly string[];
  readonly differing: readonly string[];
  readonly missing: readonly { readonly node: string; readonly reason: string }[];
}

async function verify(): Promise<Told> {
  const args = ['verify', '--json', '--nats', cluster.natsUrl, '--cluster', cluster.name];
  const { code, stdout, stderr } = await callQuorate(args, { timeoutMs: 180_000 });
  if (stdout === '') throw new Error(stderr);
  return { code, ...JSON.parse(stdout) };
}

/** Stops a member, changes one row of its model directly in SQLite, and starts it again. */
async function change(id: string, from: string, to: string): Promise<void> {
  if (cluster.node(id).isRunning()) await cluster.stop(id);
  const model = new Database(join(cluster.node(id).dataDirectory, 'model.db'));
  const { changes } = model
    .prepare(`UPDATE entities SET body = replace(body, ?, ?) WHERE kind = 'identity' AND name = 'entity-7'`)
    .run(from, to);
  model.close();
  if (changes !== 1) throw new Error('no row was changed');
  await cluster.restart(id);
  await cluster.settles();
}

const alarms = (): readonly string[] =>
  [...cluster.statuses().values()].flatMap((status) =>
    status.alarms.filter((alarm) => alarm.code === 'model-differs').map((alarm) => `${status.node}: ${alarm.message}`),
  );

test.serial('verify reports one hash for all members when their models agree', async (t) => {
  const told = await verify();
  t.is(told.code, 0, JSON.stringify(told));
  t.true(told.agree);
  t.deepEqual(told.groups[0]?.nodes, ['n1', 'n2', 'n3']);
  t.deepEqual(told.missing, []);
  t.regex(told.groups[0]?.sha256 ?? '', /^[0-9a-f]{64}$/);
});

test.serial(
  'verify fails while a member is stopped, and raises and clears the model-differs alarm at once',
  async (t) => {
    const [victim = ''] = await cluster.followers();
    const compare = () => callQuorate(['verify', '--nats', cluster.natsUrl, '--cluster', cluster.name]);
    await cluster.stop(victim);
    t.like(await verify(), { code: 1, agree: true, groups: [{ nodes: { length: 2 } }], missing: [{ node: victim }] });
    const partial = await compare();
    t.like(partial, { code: 1, stdout: '' });
    t.regex(partial.stderr, new RegExp(`but that of ${victim} is unknown`));
    await change(victim, '"entity-7"', '"entity-x"');
    const { code, stdout, stderr } = await compare();
    t.is(code, 1);
    t.regex(stdout, /the models differ at r\d+@1/);
    t.regex(stderr, new RegExp(`the model of ${victim} differs from that of`));
    t.regex(stderr, new RegExp(`quorate members replace ${victim} NEW`));
    t.regex(stderr, new RegExp(`quorate snapshot save FILE --node ${victim}`));
    const saved = join(temporaryDirectory('saved'), 'odd.snapshot');
    t.like(await quorateOn(cluster)('snapshot', 'save', saved, '--node', victim), { code: 0 });
    t.true(readFileSync(saved).includes('entity-x'));
    await cluster.waitUntil(() => alarms().length > 0, 'the alarm');
    const backups = join(cluster.node(victim).dataDirectory, 'backups');
    await eventually(() => readdirSync(backups).some((name) => /^models-differ-.*\.snapshot$/.test(name)), {
      what: 'the member to save its model',
    });
    await change(victim, '"entity-x"', '"entity-7"');
    t.is((await compare()).code, 0);
    await cluster.waitUntil(() => alarms().length === 0, 'the end of the alarm');
  },
);

test.serial('verify compares the members at one position while writes continue', async (t) => {
  t.timeout(timeoutMs);
  const load = startLoad(cluster.api, 3, { pauseMs: 10 });
  await load.progress(30);
  const before = load.acknowledged.length;
  const told = await verify();
  const after = load.acknowledged.length;
  await load.stop();
  t.deepEqual(load.failures, []);
  t.true(after > before, 'writes went on');
  t.is(told.groups.length, 1);
  // On a very busy machine, one member may miss the chosen index every time, and is then listed as missing.
  t.true((told.groups[0]?.nodes.length ?? 0) + told.missing.length === 3 && (told.groups[0]?.nodes.length ?? 0) > 1);
  t.true((told.position?.index ?? 0) > before, 'it was chosen while they wrote');
  t.true(told.agree);
});

test.serial('a member with one changed row is named by verify, the alarm and the event', async (t) => {
  t.timeout(timeoutMs);
  const events: ClusterEvent[] = [];
  const stop = cluster.api.watchEvents((event) => {
    if (event.namespace === 'cluster') events.push(event);
  }, 'cluster.model.differs');
  const [victim = ''] = await cluster.followers();
  t.deepEqual(alarms(), []);
  await change(victim, '"version":1', '"version":2');

  const told = await verify();
  t.is(told.code, 1);
  t.false(told.agree);
  t.deepEqual(told.differing, [victim]);
  t.is(told.agreeing.length, 2);

  const raised = `the model of ${victim} differs from that of`;
  await eventually(
    async () => {
      const leader = await cluster.leader();
      return alarms().some((alarm) => alarm.startsWith(`${leader}: ${raised}`));
    },
    { what: 'the alarm of the leader', timeoutMs: 90_000 },
  );
  const event = await eventually(() => events.find(({ message }) => message?.includes(raised)), { what: 'the event' });
  t.deepEqual(
    event.peers?.map((peer) => peer.id),
    [victim],
  );

  // The new leader detects the difference on its own, and the old leader clears its alarm.
  const other = (await cluster.followers()).find((id) => id !== victim) ?? '';
  await cluster.restart(other, { env: { QUORATE_COMPARE_EVERY: '2s' } });
  await cluster.settles();
  const byOther = new RegExp(`^${other}: the model of ${victim} differs`);
  await eventually(
    async () => {
      // On a busy machine an election may take leadership away again, and the others compare only once an hour.
      if ((await cluster.leader()) !== other) await cluster.transfer(other);
      return alarms().length === 1 && byOther.test(alarms()[0] ?? '');
    },
    { what: 'the alarm of the new leader', timeoutMs: 90_000 },
  );

  stop();
  await cluster.end();
});
