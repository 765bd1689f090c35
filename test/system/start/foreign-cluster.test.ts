/** Two clusters with the same name never merge: the later one is refused, or stands aside. Real processes. */
import test from 'ava';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { featureGateNames } from '../../../messaging/wire/feature-gates.js';
import type { Alarm } from '../../../messaging/wire/schemas/status.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

/** Drops the alarm `disk-slow`, which a busy test machine may raise. */
const withoutLoad = (alarms: readonly Alarm[]) => alarms.filter(({ code }) => code !== 'disk-slow');

test('a second cluster with the same name refuses to start, and never merges with the first if already running', async (t) => {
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
  const second = await callQuorate(argumentsFor(here.url, '--bootstrap'));
  t.is(second.code, 1);
  t.regex(second.stderr, /already exists: n\d.*quorate members join n9/s);

  const alone = await startQuorate(argumentsFor(elsewhere.url, '--bootstrap'), { name: 'n9' });
  // After its last gate, that cluster writes nothing more, so it is known to be empty when it stops.
  await alone.waitForLog(`"gate":"${featureGateNames.at(-1)}"`);
  await alone.stop();
  const refused = await callQuorate(argumentsFor(here.url));
  t.is(refused.code, 1);
  t.regex(refused.stderr, /already exists: n1, n2 .*\(cluster-exists\)/);
  t.regex(refused.stderr, /quorate reset --data-dir .*quorate members join n9/);

  // If two networks merge while both clusters are running, no check at start-up can refuse either of them.
  const beside = await startQuorate(argumentsFor(elsewhere.url), { name: 'n9' });
  await beside.waitForLog('"message":"started"');
  await elsewhere.restart(`cluster { name: one, listen: "127.0.0.1:-1", routes: ["${here.clusterUrl}"] }`);
  const [one, nine] = await eventually(
    async () => {
      const heard = await pair.api.collectStatus(200);
      const leaders = heard.filter(({ raft, alarms }) => raft?.role === 'leader' && withoutLoad(alarms).length > 0);
      const stray = leaders.find(({ node }) => node === 'n9');
      return leaders.length === 2 && stray?.alarms.some(({ code }) => code === 'standing-aside') && leaders;
    },
    { what: 'both to lead their own, and to tell of the other; the smaller one to stand aside' },
  );
  t.not(one?.clusterId, nine?.clusterId);
  const alarms = withoutLoad(one?.alarms ?? []);
  t.like(alarms, { 0: { code: 'foreign-cluster' }, length: 1 });
  t.regex(alarms[0]?.message ?? '', /n9/);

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
    (statuses) => [...statuses.values()].every(({ alarms }) => withoutLoad(alarms).length === 0),
    'nobody to tell of it any more, neither who leads nor who led',
  );

  // Follow the advice in the refusal to its end.
  const reset = await callQuorate(['reset', '--data-dir', directory, '--yes', '--i-understand', 'n9']);
  t.is(reset.code, 0, reset.stderr);
  const blank = await startQuorate(argumentsFor(here.url), { name: 'n9' });
  await blank.waitForLog('"message":"started"');
  const join = ['members', 'join', 'n9', '--yes', '--nats', here.url, '--cluster', pair.name];
  await eventually(async () => (await callQuorate(join)).code === 0, { what: 'n9 to be heard as blank, and joined' });
  t.is(await servicesOf('n9'), 20);
  await blank.stop();
  await pair.end();
  await Promise.all([here.stop(), elsewhere.stop()]);
});
