/** The membership workflows on real processes under load. None reports success before its effect has been verified. */
import test from 'ava';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import { startCluster, startOperation } from '../../support/cluster.js';
import { startLoad } from '../../support/load.js';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { ended } from '../restore/support.js';

const step = scenario();
const cluster = await startCluster();
const load = startLoad(cluster.api, 1);
const events: string[] = [];
cluster.api.watchEvents((event) => events.push('eventType' in event ? event.eventType : ''), 'cluster.>');
test.after.always(() => cluster.end());

async function rolesOf(): Promise<readonly string[]> {
  const { members } = await cluster.api.request('members.list', {});
  return members.map(({ id, role }) => `${id} ${role}`);
}

const doneSteps = ({ steps, verifications }: OperationView): readonly string[] =>
  [...steps, ...verifications].flatMap(({ step, state }) => (state === 'done' ? [step] : []));

const knowsItsRemoval = (id: string) =>
  cluster.waitUntil((all) => all.get(id)?.state === 'removed', `${id} to know that it was removed`);

step('the leader transfers leadership before it is demoted to learner, and can be promoted again', async (t) => {
  const leader = await cluster.leader();
  t.deepEqual(doneSteps(await cluster.run({ workflow: 'demote', node: leader })), [
    'transfer-leadership',
    'demote-member',
    'configuration-holds-it',
    'says-member',
  ]);
  t.true((await rolesOf()).includes(`${leader} learner`));
  await cluster.waitUntil((all) => all.get(leader)?.raft?.role === 'learner', `${leader} to say that it is a learner`);
  await cluster.run({ workflow: 'promote', node: leader });
  t.deepEqual(await rolesOf(), ['n1 voter', 'n2 voter', 'n3 voter']);
});

step('a blank controller does not answer requests that are addressed to any member', async (t) => {
  await cluster.startBlank('n4');
  for (let time = 0; time < 20; time += 1)
    await t.notThrowsAsync(cluster.api.request('model.changes', { after: null }));
});

step('the leader is killed in the middle of a join: the next one finishes it', async (t) => {
  const { id, runner: leader } = await startOperation(cluster.api, { workflow: 'join', node: 'n4' });
  await cluster.kill(leader);
  const operation = await ended(cluster.api, id);
  t.is(operation.state, 'done', JSON.stringify(operation.error));
  t.deepEqual(doneSteps(operation).slice(0, 4), ['prepare-candidate', 'add-learner', 'catch-up', 'promote']);
  t.not(operation.runner, leader);
  t.deepEqual(await rolesOf(), ['n1 voter', 'n2 voter', 'n3 voter', 'n4 voter']);
});

step('a dead member is replaced by a blank controller, and learns of its removal when it restarts', async (t) => {
  const dead = ['n1', 'n2', 'n3'].find((id) => !cluster.node(id).isRunning()) ?? '';
  await cluster.startBlank('n5');
  const operation = await cluster.replace(dead, 'n5');
  t.deepEqual(doneSteps(operation), [
    ...['prepare-candidate', 'add-learner', 'catch-up', 'transfer-leadership', 'exchange'],
    ...['configuration-holds-it', 'configuration-without-it', 'applies-at-leader', 'says-member', 'knows-it'],
  ]);
  t.deepEqual([operation.before.voters, operation.after.voters], [4, 4], 'it never planned to have fewer voters');
  const left = ['n1', 'n2', 'n3', 'n4', 'n5'].filter((id) => id !== dead);
  t.deepEqual(
    await rolesOf(),
    left.map((id) => `${id} voter`),
  );
  const termOf = async () => cluster.statuses().get(await cluster.leader())?.raft?.term;
  const term = await termOf();
  await cluster.restart(dead);
  await knowsItsRemoval(dead);
  t.is(await termOf(), term, 'the removed member disturbed nobody');
  await cluster.stop(dead);
});

step(
  'a removed leader hands over first, stays removed after a restart, and cannot be joined again as it is',
  async (t) => {
    const [target = ''] = await cluster.followers();
    await cluster.transfer(target);
    await cluster.waitUntil((all) => all.get(target)?.raft?.role === 'leader', `${target} to lead`);
    t.not((await cluster.remove(target)).runner, target, 'another controller finished it');
    const { members, removed } = await cluster.api.request('members.list', {});
    t.is(members.length, 3);
    t.true(removed.includes(target), 'the committed configuration names it');
    await knowsItsRemoval(target);
    await cluster.restart(target);
    await knowsItsRemoval(target);
    await t.throwsAsync(cluster.api.request('operation.start', { workflow: 'join', node: target }), {
      code: 'check-failed',
    });
    await cluster.stop(target);
  },
);

step('no write failed during the membership changes, and their events were published', async (t) => {
  await load.progress(5);
  await load.stop();
  t.deepEqual(load.failures, []);
  await cluster.agrees();
  for (const type of ['member.added', 'member.promoted', 'member.removed', 'members.changed'])
    await eventually(() => events.includes(type), { what: `the event ${type}`, show: () => events });
});
