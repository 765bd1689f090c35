/**
 * A short fuzz run with hostile messages, and floods of requests. For a long run, use
 * `npm run faults fuzz -- --messages 1000000`.
 */
import test from 'ava';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { permissionsOf } from '../../../messaging/nats/credentials/permissions.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { testSeed } from '../../support/seed.js';
import { eventually } from '../../support/wait.js';
import { anySubjectOf, reaches } from './listeners.js';
import { describeFuzz } from './report.js';
import { runFuzz, startFuzzCluster } from './run.js';
import { targetNames } from './targets.js';

const messages = 1_500;
const flood = 8_000;
/** The rate limit for one sender. It is far below a controller's capacity, so that the test reaches it. */
const requestsPerSecond = 300;
/**
 * The number of entities that each read of the flood scans, and the number of reads. Together they take many seconds.
 */
const entities = 2_500;
const readings = 8_000;
const writesInFlood = 10;
/**
 * The cluster for all tests. The floods must cause no election, so this file runs alone, and the
 * election timeout is long enough for a machine on which the flood, the NATS server and three controllers share two cores.
 */
const running = startFuzzCluster([
  ...['--election-timeout', '2s', '--heartbeat-interval', '200ms'],
  ...['--requests-per-second', String(requestsPerSecond)],
]);

test.serial(
  'under hostile messages on every subject, no process exits, memory and logs stay bounded, and writes continue',
  async (t) => {
    t.timeout(300_000);
    const seed = testSeed();
    t.log(`seed ${seed}`);
    const report = await runFuzz(await running, { messages, seed, say: () => undefined });
    for (const line of describeFuzz(report)) t.log(line);
    t.deepEqual(report.problems, []);
    t.true(report.rejected > messages / 20);
    // Bulk traffic never delays a vote, because they use different connections.
    for (const node of ['n1', 'n2', 'n3']) {
      const own = subjectsOf('test');
      const patterns = [own.raftTo(node, 'control'), own.raftTo(node, 'bulk'), own.apiTo(node)];
      const by = patterns.map((pattern) => report.listeners.find((each) => each.pattern === pattern)?.who);
      t.is(new Set(by).size, 3, `${patterns.join(', ')} are heard by ${by.join(', ')}`);
    }
    const reached = [...report.reached.keys()];
    for (const each of [...listeningBy('n1'), '$SRV.>'])
      t.true(
        reached.some((pattern) => isWithin(pattern, each)),
        `nobody was reached by ${each}, though the table of permissions has it; reached were ${reached.join(' ')}`,
      );
  },
);

/** The subjects that the permissions let each role subscribe to, except the registrar (see test/system/security). */
function listeningBy(controller: string): readonly string[] {
  const roles = [
    { role: 'controller', name: controller },
    { role: 'router', name: 'r1' },
    { role: 'operator', name: '*', access: 'admin' },
  ] as const;
  const patterns = roles.flatMap((who) =>
    permissionsOf('test', who).subscribe.map((pattern) => pattern.split(' ')[0] ?? ''),
  );
  // Omit this inbox, because an operator subscribes to it only during NATS service discovery.
  return patterns.filter((pattern) => !pattern.includes('.inbox.operator.$SRV.'));
}

/** Whether the subscription `pattern` falls under the permission `allowed`, judged by one sample subject. */
function isWithin(pattern: string, allowed: string): boolean {
  return reaches(anySubjectOf(pattern), allowed);
}

test.serial('a status sent in the name of another member is ignored, is counted, and raises an alarm', async (t) => {
  t.timeout(120_000);
  const { cluster } = await running;
  const subjects = subjectsOf(cluster.name);
  const liar = await openConnection({ servers: [cluster.natsUrl], name: 'liar' });
  const real = cluster.statuses().get('n2');
  const lie = { ...real, incarnation: 1_000_000, sequence: 1_000_000, name: 'a lie' };
  const expected = 'a status in the name of n2 came from n3, and was ignored';
  const heard = await eventually(
    () => {
      liar.publish(subjects.status('n3'), JSON.stringify(lie));
      const alarms = cluster.statuses().get('n1')?.alarms ?? [];
      return alarms.find(({ message }) => message === expected);
    },
    { what: 'the alarm of n1', timeoutMs: 60_000 },
  );
  t.is(heard.code, 'sender-mismatch');
  t.true((cluster.statuses().get('n1')?.counters['rejectedSender'] ?? 0) > 0);
  t.not(cluster.statuses().get('n2')?.name, 'a lie', 'nor does a client believe it');
  await liar.close();
});

test.serial(
  'a flood of API and router requests is rate-limited and causes no election, and another client is still served',
  async (t) => {
    t.timeout(300_000);
    const { cluster } = await running;
    const leader = await cluster.leader();
    const termOf = () => Math.max(...[...cluster.statuses().values()].map(({ raft }) => raft?.term ?? 0));
    const term = termOf();
    const subjects = subjectsOf(cluster.name);
    const attacker = await openConnection({ servers: [cluster.natsUrl], name: 'flood' });
    const request = (requestId: string) =>
      JSON.stringify({ v: 1, requestId, params: { kind: 'service', name: requestId } });
    const answers = { api: [] as string[], routers: [] as string[] };
    for (const who of ['api', 'routers'] as const)
      attacker.subscribe(`_INBOX.flood.${who}`, {
        callback: (_error, message) => void answers[who].push(message.string()),
      });
    const beganAt = performance.now();
    for (let place = 0; place < flood; place += 1) {
      attacker.publish(subjects.api('leader', 'flood', 'model.create'), request(`flood-${place}`), {
        reply: '_INBOX.flood.api',
      });
      attacker.publish(subjects.api('all', 'flood', 'status.get'), request(`status-${place}`));
      attacker.publish(subjects.routerRequest('edge-9', 'heartbeat'), '{}');
      attacker.publish(subjects.routerRequest('edge-9', 'sync', leader), '{}', { reply: '_INBOX.flood.routers' });
      if (place % 5_000 === 0) await attacker.flush();
    }
    // Another sender is answered meanwhile.
    const { entity } = await cluster.api.request(
      'model.create',
      { kind: 'service', name: 'in-the-flood' },
      { timeoutMs: 120_000 },
    );
    t.is(entity.name, 'in-the-flood');
    for (const who of ['api', 'routers'] as const) {
      const overloaded = await eventually(() => answers[who].find((each) => each.includes('"overloaded"')), {
        what: `a refusal with a time to wait for ${who}`,
        timeoutMs: 60_000,
      });
      t.regex(overloaded, /"retryAfterMs":\d+/);
    }
    // Send one more request as the same sender. It is queued behind the flood, so its answer marks the flood's end.
    const last = createApiClient({ connection: attacker, cluster: cluster.name, from: 'flood' });
    await last.request('model.create', { kind: 'service', name: 'after-the-flood' }, { timeoutMs: 120_000 });
    const seconds = (performance.now() - beganAt) / 1_000;
    const taken = answers.api.filter((each) => each.includes('"ok":true')).length;
    t.log(`${taken} of ${flood} were carried out in ${seconds.toFixed(1)} s`);
    t.true(taken > 0 && taken <= requestsPerSecond * (seconds + 1), `${taken} were carried out in ${seconds} s`);
    await attacker.close();
    await cluster.settles(120_000);
    t.is(await cluster.leader(), leader, cluster.node(leader).logs().slice(-4_000));
    t.is(termOf(), term, 'no election');
  },
);

/**
 * Each request is short but costly (it scans thousands of entities), and has its own sender, so no rate limit applies.
 * Only the limit on the work per turn of the event loop prevents the leader from losing its leadership.
 */
test.serial('a flood of expensive reads causes no election, and writes succeed during it', async (t) => {
  t.timeout(300_000);
  const { cluster } = await running;
  let created = 0;
  const fill = async (): Promise<void> => {
    while (created < entities) {
      created += 1;
      const draft = { kind: 'service', name: `one of many ${created}` } as const;
      await writerOf(created).request('model.create', draft, { timeoutMs: 120_000 });
    }
  };
  const writerOf = (number: number) =>
    createApiClient({ connection: cluster.connection, cluster: cluster.name, from: `filler-${number % 100}` });
  await Promise.all(Array.from({ length: 64 }, fill));
  await cluster.settles(120_000);
  const leader = await cluster.leader();
  const termOf = () => Math.max(...[...cluster.statuses().values()].map(({ raft }) => raft?.term ?? 0));
  const term = termOf();
  const subjects = subjectsOf(cluster.name);
  const attacker = await openConnection({ servers: [cluster.natsUrl], name: 'readers' });
  let answered = 0;
  attacker.subscribe('_INBOX.readers', {
    callback: () => {
      answered += 1;
    },
  });
  const params = { kind: 'service', filter: 'of which there is none', stale: true };
  for (let place = 0; place < readings; place += 1)
    attacker.publish(
      subjects.api(leader, `reader-${place % 100}`, 'model.list'),
      JSON.stringify({ v: 1, requestId: `reading-${place}`, params }),
      { reply: '_INBOX.readers' },
    );
  await attacker.flush();
  await eventually(() => answered > 0, { what: 'the first reading', timeoutMs: 60_000 });
  const beganAt = performance.now();
  for (let place = 0; place < writesInFlood; place += 1)
    await cluster.api.request('model.create', { kind: 'service', name: `in it ${place}` }, { timeoutMs: 120_000 });
  t.log(`${answered} of ${readings} after ${writesInFlood} writes in ${Math.round(performance.now() - beganAt)} ms`);
  t.true(answered < readings, 'the flood lasted while others were answered');
  await attacker.close();
  await cluster.settles(120_000);
  t.is(termOf(), term, 'no election');
  t.is(await cluster.leader(), leader);
  await cluster.end();
});

test('the fuzzer targets every subject', (t) => {
  t.deepEqual(
    [...targetNames].sort((a, b) => (a < b ? -1 : 1)),
    Object.keys(subjectsOf('test'))
      .filter((name) => name !== 'cluster')
      .sort((a, b) => (a < b ? -1 : 1)),
  );
});
