/** Replace, promote and demote with real processes: nothing says success before the effect was seen. */
import test from 'ava';
import type { OperationView } from '../../messaging/index.js';
import { startCluster } from '../support/cluster.js';
import { startLoad } from './load.js';

async function rolesOf(): Promise<readonly string[]> {
  const { members } = await cluster.api.request('members.list', {});
  return members.map(({ id, role }) => `${id} ${role}`);
}

const steps = (operation: OperationView): readonly string[] =>
  [...operation.steps, ...operation.verifications].map(({ step, state }) => `${step} ${state}`);

const cluster = await startCluster({ controllers: 3 });
test.after.always(() => cluster.end());

test.serial('a voter is made a learner and a voter again; the leader hands over before it is demoted', async (t) => {
  const leader = await cluster.leader();
  t.deepEqual(steps(await cluster.run({ workflow: 'demote', node: leader })), [
    'transfer-leadership done',
    'demote-member done',
    'configuration-holds-it done',
    'says-member done',
  ]);
  t.true((await rolesOf()).includes(`${leader} learner`));
  await cluster.waitUntil((all) => all.get(leader)?.raft?.role === 'learner', `${leader} to say that it is a learner`);
  const load = startLoad(cluster.api, 2);
  await load.progress(50);
  t.is((await cluster.run({ workflow: 'promote', node: leader })).state, 'done');
  t.deepEqual(await rolesOf(), ['n1 voter', 'n2 voter', 'n3 voter']);
  await load.stop();
  t.deepEqual(load.failures, []);
  await cluster.agrees();
});

test.serial('a dead member is replaced by a blank one under load; when it comes back it learns of it', async (t) => {
  const load = startLoad(cluster.api, 1, { label: 'replace' });
  await load.progress(10);
  const [dead = ''] = await cluster.followers();
  await cluster.kill(dead);
  await cluster.startBlank('n4');
  const operation = await cluster.replace(dead, 'n4');
  t.deepEqual(steps(operation), [
    'prepare-candidate done',
    'add-learner done',
    'catch-up done',
    'transfer-leadership done',
    'exchange done',
    'configuration-holds-it done',
    'configuration-without-it done',
    'applies-at-leader done',
    'says-member done',
    'knows-it done',
  ]);
  t.deepEqual([operation.before.voters, operation.after.voters], [3, 3], 'at no moment it was planned to have fewer');
  const left = ['n1', 'n2', 'n3', 'n4'].filter((id) => id !== dead);
  t.deepEqual(
    await rolesOf(),
    left.map((id) => `${id} voter`),
  );
  await load.progress(10);
  await load.stop();
  t.deepEqual(load.failures, []);
  const termOf = async () => cluster.statuses().get(await cluster.leader())?.raft?.term;
  const term = await termOf();
  await cluster.restart(dead);
  await cluster.waitUntil((statuses) => statuses.get(dead)?.state === 'removed', `${dead} to know it`);
  await cluster.agrees();
  t.is(await termOf(), term, 'the removed member disturbed nobody');
});
