/** No command waits much longer than --timeout for a cluster that shows no progress. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { readCluster } from '../../../console/session/cluster-view.js';
import { withPatience } from '../../../console/session/patience.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { statusOf } from '../console/fixtures.js';

/** Far below the minutes that these commands may take while they make progress. */
const endsWithinMs = 45_000;

test('commands end when the controllers freeze, before or during their work', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ timing: 'shipped', controllers: 3 });
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name, QUORATE_TIMEOUT: '4s' };
  const file = path.join(temporaryDirectory('import'), 'services.csv');
  writeFileSync(file, ['kind,name', ...Array.from({ length: 30_000 }, (_, at) => `service,s${at}`)].join('\n'));
  const [follower = ''] = await cluster.followers();
  const { stdout: operation } = await callQuorate(['upgrade', follower, '--yes', '--detach', '--timeout', '30s'], {
    env,
  });
  const following = await startQuorate(['operations', 'watch', operation.trim()], { env });
  await following.waitForLog('Upgrade');
  const importing = await startQuorate(['import', file, '--yes'], { env });
  while ((await callQuorate(['model', 'get', 'service', 's0'], { env })).code !== 0 && importing.isRunning())
    await sleep(20);
  for (const id of ['n1', 'n2', 'n3']) cluster.pause(id);
  const lines = [
    'members promote n1 --dry-run',
    'snapshot create --node n1',
    'model undo abcd --yes',
    'export',
    'upgrade --yes',
  ];
  const ended = await Promise.all(lines.map((line) => callQuorate(line.split(' '), { env, timeoutMs: endsWithinMs })));
  for (const [at, { code, stderr }] of ended.entries()) t.is(code, 1, `${lines[at]}: ${stderr}`);
  t.is((await importing.waitForExit(endsWithinMs)).code, 1);
  t.regex(importing.stderr(), /the import stopped after at least \d+ of 30000/);
  t.is((await following.waitForExit(endsWithinMs)).code, 1);
  t.regex(following.stderr(), /the outcome of the operation \S+ is not known/);
  for (const id of ['n1', 'n2', 'n3']) cluster.resume(id);
});

test('the status of a single controller is received although it answers late, as on a slow disk', async (t) => {
  const connection = await openConnection({ name: 'test', servers: [(await startNatsServer()).url] });
  t.teardown(() => connection.close());
  const syncMs = 1_000;
  connection.subscribe(subjectsOf('c').api('all', 'ann', 'status.get'), {
    callback: (_error, message) => {
      setTimeout(() => message.respond(JSON.stringify({ v: 1, ok: true, node: 'n1', result: statusOf('n1') })), syncMs);
    },
  });
  const { facts } = await readCluster(createApiClient({ connection, cluster: 'c', from: 'ann' }), 'c');
  t.deepEqual([...facts.nodes.keys()], ['n1']);
});

// Serial, because the other tests block this process for longer than the timeout.
test.serial('a long request may exceed the timeout while its controller still answers status requests', async (t) => {
  const connection = await openConnection({ name: 'test', servers: [(await startNatsServer()).url] });
  t.teardown(() => connection.close());
  const subjects = subjectsOf('c');
  const answer = (result: unknown): string => JSON.stringify({ v: 1, ok: true, node: 'n1', result });
  let finish = (): void => undefined;
  let looks = 0;
  connection.subscribe(subjects.api('leader', 'ann', 'operation.plan'), {
    callback: (_error, message) => {
      finish = () => message.respond(answer({ mayRun: true }));
    },
  });
  connection.subscribe(subjects.api('leader', 'ann', 'status.get'), {
    callback: (_error, message) => {
      message.respond(answer({}));
      looks += 1;
      // The client polls the status four times per timeout, so this answers after three timeouts.
      if (looks === 12) finish();
    },
  });
  const client = withPatience(createApiClient({ connection, cluster: 'c', from: 'ann', timeoutMs: 1_000 }), 1_000);
  t.like(await client.request('operation.plan', { workflow: 'promote', node: 'n2' }), { mayRun: true });
});
