/** Join, remove and transfer with real processes: nothing says success before the effect was seen. */
import test from 'ava';
import { QuorateError } from '../../messaging/errors.js';
import { ended } from '../restore/support.js';
import { startCluster, type TestCluster } from '../support/cluster.js';
import { startNatsServer } from '../support/nats.js';
import { runQuorate, startQuorate } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { eventually } from '../support/wait.js';
import { startLoad } from './load.js';

let cluster: TestCluster;
test.before(async () => {
  cluster = await startCluster({ controllers: 3 });
});

test.serial(
  'a blank fourth controller joins as learner, catches up and votes; then it is removed, knows it, and is gone',
  async (t) => {
    const load = startLoad(cluster.api, 2);
    await load.progress(50);
    await cluster.startBlank('n4');
    const joined = await cluster.join('n4');
    t.deepEqual(
      joined.steps.map(({ step, state }) => `${step} ${state}`),
      ['prepare-candidate done', 'add-learner done', 'catch-up done', 'promote done'],
    );
    t.true(joined.verifications.every(({ state }) => state === 'done'));
    await cluster.waitUntil(
      (statuses) => ['n1', 'n2', 'n3', 'n4'].every((id) => statuses.get(id)?.raft?.configuration.voters.length === 4),
      'all know four voters',
    );
    const before = await cluster.api.request('members.list', {});
    t.deepEqual(
      before.members.map(({ id, role }) => `${id} ${role}`),
      ['n1 voter', 'n2 voter', 'n3 voter', 'n4 voter'],
    );

    const removed = await cluster.remove('n4');
    t.is(removed.state, 'done');
    const after = await cluster.api.request('members.list', {});
    t.deepEqual(
      after.members.map(({ id }) => id),
      ['n1', 'n2', 'n3'],
      'the committed configuration no longer holds it',
    );
    t.deepEqual(after.removed, ['n4']);
    await cluster.waitUntil((statuses) => statuses.get('n4')?.state === 'removed', 'n4 knows that it was removed');
    await load.progress(20);
    await load.stop();
    t.deepEqual(load.failures, []);

    await cluster.restart('n4');
    await cluster.waitUntil((statuses) => statuses.get('n4')?.state === 'removed', 'n4 still knows it after a restart');
    const refused = await t.throwsAsync(cluster.api.request('operation.start', { workflow: 'join', node: 'n4' }), {
      instanceOf: QuorateError,
    });
    t.is((refused as QuorateError).code, 'check-failed', 'its id is never used again');
    await cluster.stop('n4');
  },
);

test.serial('the leader is killed in the middle of a join: the next one finishes it', async (t) => {
  await cluster.startBlank('n5');
  const leader = await cluster.leader();
  const { id } = await cluster.api.request('operation.start', { workflow: 'join', node: 'n5' });
  await cluster.kill(leader);
  const operation = await ended(cluster.api, id);
  t.is(operation.state, 'done', JSON.stringify(operation.error));
  t.not(operation.runner, leader);
  await cluster.restart(leader);
  await cluster.agrees();
  t.is(cluster.statuses().get(leader)?.raft?.configuration.voters.length, 4);
});

test.serial('leadership goes to the named voter; a leader that is removed hands over first', async (t) => {
  const [target = ''] = await cluster.followers();
  const load = startLoad(cluster.api, 2, { label: 'handover' });
  await load.progress(20);
  await cluster.transfer(target);
  await cluster.waitUntil((all) => all.get(target)?.raft?.role === 'leader', `${target} to lead`);
  t.not((await cluster.remove(target)).runner, target, 'another controller finished it');
  await load.progress(20);
  await load.stop();
  t.deepEqual(load.failures, []);
  await cluster.waitUntil((all) => all.get(target)?.state === 'removed', `${target} to know that it was removed`);
});

test.serial(
  'a controller that is to begin a cluster where one is there already refuses, and says what to do',
  async (t) => {
    const refused = await runQuorate([
      'node',
      '--cluster',
      cluster.name,
      '--id',
      'n9',
      '--data-dir',
      temporaryDirectory('n9'),
      '--nats',
      cluster.natsUrl,
      '--bootstrap',
    ]);
    t.is(refused.code, 1);
    t.regex(refused.stderr, /already exists: n\d/);
    t.regex(refused.stderr, /quorate members join n9/);
    await cluster.end();
  },
);

test.serial(
  'a controller that began a cluster of its own elsewhere does not start beside this one; heard all the same, it stays apart',
  async (t) => {
    const here = await startNatsServer({ cluster: { name: 'one', routes: [] } });
    const pair = await startCluster({ controllers: 2, natsUrl: here.url });
    const leader = await pair.leader();
    const [follower = ''] = await pair.followers();
    const elsewhere = await startNatsServer();
    const directory = temporaryDirectory('n9');
    const argumentsFor = (url: string, ...more: string[]): string[] => [
      'node',
      ...['--cluster', pair.name, '--id', 'n9', '--data-dir', directory, '--nats', url],
      ...more,
    ];
    const alone = await startQuorate(argumentsFor(elsewhere.url, '--bootstrap'), { name: 'n9' });
    // Wait until that cluster is fully in use.
    await alone.waitForLog('raised a feature gate');
    await alone.stop();
    const refused = await runQuorate(argumentsFor(here.url));
    t.is(refused.code, 1);
    t.regex(refused.stderr, /already exists: n1, n2 .*\(cluster-exists\)/);
    t.regex(refused.stderr, /quorate reset --data-dir .*quorate members join n9/);

    // Where two networks become one while both clusters run, nobody is asked.
    const beside = await startQuorate(argumentsFor(elsewhere.url), { name: 'n9' });
    await beside.waitForLog('"message":"started"');
    await elsewhere.restart(`cluster { name: one, listen: "127.0.0.1:-1", routes: ["${here.clusterUrl}"] }`);
    const [one, nine] = await eventually(
      async () => {
        const heard = await pair.api.collectStatus(200);
        const leaders = heard.filter(({ raft, alarms }) => raft?.role === 'leader' && alarms.length > 0);
        const stray = leaders.find(({ node }) => node === 'n9');
        return leaders.length === 2 && stray?.alarms.some(({ code }) => code === 'standing-aside') && leaders;
      },
      { what: 'both to lead their own, and to tell of the other; the smaller one to stand aside' },
    );
    t.not(one?.clusterId, nine?.clusterId);
    t.like(one?.alarms, { 0: { code: 'foreign-cluster' }, length: 1 });
    t.regex(one?.alarms[0]?.message ?? '', /n9/);

    // Only one of the two leaders answers a request and carries it out.
    const servicesOf = async (node: string): Promise<number | undefined> =>
      (await pair.api.request('status.get', {}, { node })).storage?.entities['service'];
    for (let number = 0; number < 20; number += 1)
      await pair.api.request('model.create', { kind: 'service', id: `s${number}`, name: `s${number}` });
    t.deepEqual([await servicesOf(leader), (await servicesOf('n9')) ?? 0], [20, 0]);
    const error = await t.throwsAsync(
      pair.api.request('operation.start', { workflow: 'join', node: 'n9' }, { node: leader }),
      { instanceOf: QuorateError },
    );
    t.is((error as QuorateError).code, 'check-failed');
    t.regex(JSON.stringify((error as QuorateError).details), /started with --bootstrap/);
    const asked = ['n1', 'n2', 'n9'].map((node) => pair.api.request('status.get', {}, { node }));
    t.deepEqual(
      (await Promise.all(asked)).map(({ raft }) => raft?.configuration.voters),
      [['n1', 'n2'], ['n1', 'n2'], ['n9']],
      'nothing was changed',
    );

    await beside.stop();
    await pair.transfer(follower);
    await pair.waitUntil(
      (statuses) => [...statuses.values()].every(({ alarms }) => alarms.length === 0),
      'nobody to tell of it any more, neither who leads nor who led',
    );

    // The advice of the refusal, followed to its end.
    const reset = await runQuorate(['reset', '--data-dir', directory, '--yes', '--i-understand', 'n9']);
    t.is(reset.code, 0, reset.stderr);
    const blank = await startQuorate(argumentsFor(here.url), { name: 'n9' });
    await blank.waitForLog('"message":"started"');
    const join = ['members', 'join', 'n9', '--yes', '--nats', here.url, '--cluster', pair.name];
    await eventually(async () => (await runQuorate(join)).code === 0, { what: 'n9 to be heard as blank, and joined' });
    t.is(await servicesOf('n9'), 20);
    await blank.stop();
    await pair.end();
    await Promise.all([here.stop(), elsewhere.stop()]);
  },
);
