/** The commands against three real controllers and two routers. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { Msg } from '../../../messaging/nats/connection.js';
import { softwareVersion } from '../../../messaging/version.js';
import { eventSchema } from '../../../messaging/wire/schemas/events.js';
import { entitySchema } from '../../../messaging/wire/schemas/model.js';
import { operationPlanSchema, operationSchema } from '../../../messaging/wire/schemas/operations.js';
import { routerViewSchema } from '../../../messaging/wire/schemas/router.js';
import { nodeStatusSchema } from '../../../messaging/wire/schemas/status.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { type FinishedProcess, quorateMain, runQuorate, startProcess, startQuorate } from '../../support/process.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

let cluster: TestCluster;

test.before(async () => {
  cluster = await startCluster({ controllers: 3, routers: 2 });
});

const environment = () => ({
  QUORATE_NATS: cluster.natsUrl,
  QUORATE_CLUSTER: cluster.name,
  QUORATE_AS: 'tester',
  XDG_CONFIG_HOME: temporaryDirectory('xdg'),
});

function run(...args: readonly string[]): Promise<FinishedProcess> {
  return callQuorate(args, { env: environment() });
}

/** On a busy machine, a disk may be slow for a while, and a blank controller may answer too late for one command. */
function untilPrinted(command: string, expected: RegExp): Promise<FinishedProcess> {
  const attempt = async (): Promise<FinishedProcess> => {
    const finished = await run(command);
    if (!expected.test(finished.stdout)) throw new Error(finished.stdout + finished.stderr);
    return finished;
  };
  return eventually(attempt, { what: `${command} to print ${expected}`, timeoutMs: 150_000, intervalMs: 1_000 });
}

function json(finished: FinishedProcess): unknown {
  if (finished.code !== 0) throw new Error(`exit code ${finished.code}: ${finished.stderr}`);
  return JSON.parse(finished.stdout);
}

const startBlank = once(() => cluster.startBlank('n4'));

/** Five changes, of which one is a deletion. */
const makeChanges = once(async () => {
  for (const name of ['erin', 'frank', 'grace'])
    json(await run('model', 'create', 'identity', '--name', name, '--json'));
  json(await run('model', 'update', 'identity', 'grace', '--tag', 'site=oslo', '--json'));
  json(await run('model', 'delete', 'identity', 'grace', '--yes', '--json'));
});

const joinAbsent = once(() => run('members', 'join', 'n9', '--yes', '--json'));
const takeSnapshot = once(async () => {
  await makeChanges();
  return json(await run('snapshot', 'create', '--node', 'n2', '--name', 'a.db', '--json')) as {
    node: string;
    path: string;
  };
});

test.serial(
  'status of a healthy cluster prints a summary and a table, or the documented JSON, and exits with 0',
  async (t) => {
    const { code, stdout } = await untilPrinted('status', /^● Healthy/);
    t.is(code, 0, stdout);
    t.regex(stdout, /^● Healthy: 3 of 3 voters, leader n\d, survives 1 failure/);
    t.regex(stdout, /\nn1\t.*\nn2\t.*\nn3\t/);
    const shape = json(await run('status', '--json')) as { health: { level: string }; controllers: unknown[] };
    t.is(shape.health.level, 'ok');
    t.is(shape.controllers.map((each) => nodeStatusSchema.parse(each)).length, 3);
  },
);

test.serial('members lists the members, the leader, and the blank controllers that can join', async (t) => {
  await startBlank();
  const { stdout } = await untilPrinted('members', /Blank/);
  t.regex(stdout, /Blank, may join: n4 {2}quorate members join n4/);
  const status = json(await run('status', '--json')) as {
    health: { reasons: { remedy: string; node: string | null }[] };
  };
  t.deepEqual(
    status.health.reasons.filter(({ node }) => node !== null).map(({ remedy }) => remedy),
    ['Join it: quorate members join n4'],
    'a command, and no key of the console',
  );
  const shape = json(await run('members', '--json')) as {
    leader: string;
    members: { id: string; role: string; leads: boolean }[];
    blank: string[];
  };
  t.deepEqual(shape.blank, ['n4']);
  t.deepEqual(
    shape.members.map((each) => [each.id, each.role]),
    [
      ['n1', 'voter'],
      ['n2', 'voter'],
      ['n3', 'voter'],
    ],
  );
  t.is(shape.members.find((each) => each.leads)?.id, shape.leader);
});

test.serial('a dry run shows checks and effect, and changes nothing', async (t) => {
  await startBlank();
  const plan = operationPlanSchema.parse(json(await run('members', 'join', 'n4', '--dry-run', '--json')));
  t.true(plan.mayRun);
  t.deepEqual([plan.before.voters, plan.after.voters], [3, 4]);
  const { code, stdout } = await run('members', 'join', 'n4', '--dry-run');
  t.is(code, 0);
  t.regex(stdout, /voters +3 → 4[\s\S]*Nothing was changed/);
  t.is((json(await run('operations', '--json')) as { operations: unknown[] }).operations.length, 0);
});

test.serial('a join is refused as not confirmed without a terminal and without --yes', async (t) => {
  await startBlank();
  const { code, stderr } = await run('members', 'join', 'n4');
  t.is(code, 1);
  t.regex(stderr, /\(not-confirmed\)/);
});

test.serial('a failed check ends the command with check-failed and exit code 1', async (t) => {
  const { code, stderr } = await joinAbsent();
  t.is(code, 1);
  t.like(JSON.parse(stderr), { error: { code: 'check-failed' } });
});

test.serial(
  'join, transfer and remove complete, with progress on stderr, the result on stdout and an operation record',
  async (t) => {
    t.timeout(120_000);
    await startBlank();
    const joined = await run('members', 'join', 'n4', '--role', 'learner', '--yes');
    t.is(joined.code, 0, joined.stderr);
    t.regex(joined.stdout, /^✔ n4 is a learner in cluster \S+ \(QUORATE_CLUSTER\), operation /);
    t.regex(joined.stderr, /✔ Add n4 as a learner/);
    const target = (await cluster.followers()).find((id) => id !== 'n4') ?? '';
    const transferred = operationSchema.parse(json(await run('members', 'transfer', target, '--yes', '--json')));
    t.is(transferred.state, 'done');
    t.is(await cluster.leader(), target);
    const removed = await run('members', 'remove', 'n4', '--yes', '--i-understand', 'n4', '--detach');
    t.is(removed.code, 0, removed.stderr);
    const watched = await run('operations', 'watch', removed.stdout.trim());
    t.is(watched.code, 0, watched.stderr);
    t.regex(
      (await run('operations', 'show', removed.stdout.trim())).stdout,
      /^Remove n4 {2}done\n.*requested by tester/,
    );
    t.deepEqual((json(await run('members', '--json')) as { removed: string[] }).removed, ['n4']);
    await cluster.stop('n4');
  },
);

test.serial('a script has to name the target of an irreversible change, and is asked nothing', async (t) => {
  const follower = (await cluster.followers())[0] ?? '';
  const refused = async (...args: readonly string[]) => {
    const { code, stderr } = await run(...args, '--json');
    t.is(code, 1);
    return (JSON.parse(stderr) as { error: { code: string; message: string; remedy: string } }).error;
  };
  t.regex((await refused('members', 'remove', follower, '--yes')).message, /--yes alone does not start/);
  t.regex((await refused('migrate', '--rollback', '--yes')).remedy, /--yes --i-understand NAME/);
  const other = await refused('members', 'remove', follower, '--yes', '--i-understand', 'n9');
  t.is(other.code, 'not-confirmed');
  t.regex(other.message, new RegExp(`the name to confirm is ${follower}, not n9`));
  t.is(cluster.statuses().get(follower)?.state, 'member');
});

test.serial('upgrade without an id warns before it downgrades a member, and only then', async (t) => {
  // Relays requests from the cluster name "relayed" to the real cluster, and changes the version in the answers.
  const { connection } = cluster;
  let version = '';
  const relay = connection.subscribe('quorate.relayed.api.>', {
    callback: (_error, message) => void forward(message),
  });
  const forward = async (message: Msg): Promise<void> => {
    const subject = message.subject.replace('relayed', cluster.name);
    for await (const answer of await connection.requestMany(subject, message.data, { maxWait: 5_000 }))
      message.respond(answer.string().replaceAll(`"${softwareVersion}"`, `"${version}"`));
  };
  t.teardown(() => relay.unsubscribe());
  await connection.flush();
  const preview = async (reported: string): Promise<string> => {
    version = reported;
    const { stderr } = await run('upgrade', '--dry-run', '--cluster', 'relayed');
    t.regex(stderr, /in this order: n\d/);
    return stderr;
  };
  t.regex(await preview('100.0.0'), /warning: n\d runs the newer version 100\.0\.0, so this is a downgrade/);
  t.notRegex(await preview('0.0.1'), /downgrade/);
  t.notRegex(await preview(`${softwareVersion}-rc.1`), /downgrade/);
});

test.serial('a cancelled operation records who cancelled it and from where, and cannot be resumed', async (t) => {
  const follower = (await cluster.followers())[0] ?? '';
  const begun = await run('upgrade', follower, '--yes', '--detach');
  t.is(begun.code, 0, begun.stderr);
  const id = begun.stdout.trim();
  t.is((await run('operations', 'resume', id, '--detach')).stdout.trim(), id, 'it runs: there is nothing to resume');
  const unconfirmed = await run('operations', 'cancel', id);
  t.is(unconfirmed.code, 1);
  t.regex(unconfirmed.stderr, /not a terminal.*--yes/s);
  t.like(json(await run('operations', 'show', id, '--json')), { state: 'running', cancellation: undefined });
  const cancelled = await run('operations', 'cancel', id, '--yes');
  t.is(cancelled.code, 0, cancelled.stderr);
  t.regex(cancelled.stdout, /^✔ Cancelled: its steps are undone in cluster \S+ \(QUORATE_CLUSTER\), operation /);
  const again = operationSchema.parse(json(await run('operations', 'cancel', id, '--json')));
  t.is(again.state, 'cancelled');
  t.regex(
    (await run('operations', 'show', id)).stdout,
    /requested by tester from .*@[\s\S]*\ncancelled by tester from .*@/,
  );
  const resumed = await run('operations', 'resume', id, '--yes', '--json');
  t.like(JSON.parse(resumed.stderr), { error: { code: 'not-resumable' } });
  t.is((await run('operations', 'cancel', 'nothing')).code, 1);
});

test.serial('the model commands create, get, list, update and delete an entity', async (t) => {
  const created = json(
    await run(
      'model',
      'create',
      'service',
      '--name',
      'web',
      '--tag',
      'site=berlin',
      '--set',
      'terminatorStrategy=weighted',
      '--json',
    ),
  ) as { entity: unknown };
  const entity = entitySchema.parse(created.entity);
  t.like(entity, { name: 'web', version: 1, tags: { site: 'berlin' }, spec: { terminatorStrategy: 'weighted' } });
  t.regex((await run('model', 'list', 'service')).stdout, /^NAME.*\nweb\t/);
  const yaml = (await run('model', 'get', 'service', 'web')).stdout;
  const file = path.join(temporaryDirectory('model'), 'web.yaml');
  writeFileSync(file, yaml.replace('weighted', 'random'));
  t.is((await run('model', 'update', '-f', file)).code, 0);
  const stale = await run('model', 'update', '-f', file);
  t.is(stale.code, 1);
  t.regex(stale.stderr, /\(version-mismatch\)/);
  t.is((await run('model', 'update', 'service', 'web', '--tag', 'site-')).code, 0);
  t.like(json(await run('model', 'get', 'service', entity.id, '--json')), {
    entity: { version: 3, tags: {}, spec: { terminatorStrategy: 'random' } },
  });
  t.is((await run('model', 'delete', 'service', 'web')).code, 1);
  t.is((await run('model', 'delete', 'service', 'web', '--yes')).code, 0);
  t.is((await run('model', 'get', 'service', 'web')).code, 1);
});

test.serial('a command that is repeated with its request id is carried out once, and answers the same', async (t) => {
  const twice = async (id: string, ...args: readonly string[]) => {
    const answers: unknown[] = [];
    for (let turn = 0; turn < 2; turn += 1) answers.push(json(await run(...args, '--request-id', id, '--json')));
    t.deepEqual(answers[1], answers[0], args.join(' '));
  };
  await twice('script-1-create', 'model', 'create', 'service', '--name', 'once');
  await twice('script-1-rename', 'model', 'update', 'service', 'once', '--name', 'renamed');
  const other = await run('model', 'create', 'service', '--name', 'other', '--request-id', 'script-1-create');
  t.is(other.code, 1);
  t.regex(other.stderr, /used before, for another change/);
  await twice('script-1-delete', 'model', 'delete', 'service', 'renamed', '--yes');
  await twice('script-1-transfer', 'members', 'transfer', '--yes');
  const another = await run('members', 'transfer', '--yes', '--request-id', 'script-1-create-2', '--dry-run');
  t.is(another.code, 0, 'an id that was not used');
});

test.serial('model create reads several documents from standard input', async (t) => {
  const input = ['alice', 'bob'].map((name) => JSON.stringify({ kind: 'identity', name })).join('\n---\n');
  const { code, stdout, stderr } = await runQuorate(['model', 'create', '-f', '-', '--json'], {
    env: environment(),
    input,
  });
  t.is(code, 0, stderr);
  t.deepEqual(
    stdout
      .trim()
      .split('\n')
      .map((line) => (JSON.parse(line) as { entity: { name: string } }).entity.name),
    ['alice', 'bob'],
  );
});

test.serial('an invalid entity and an unknown kind are refused with the cause and the error code', async (t) => {
  const { code, stderr } = await run('model', 'create', 'service', '--name', 'x', '--set', 'port=1');
  t.is(code, 1);
  t.regex(stderr, /port: is not a known field \(invalid-entity\)/);
  t.regex(
    (await run('model', 'list', 'servce')).stderr,
    /there is no kind "servce" \(unknown-kind\)\n {2}Did you mean "service"\?/,
  );
});

test.serial('commands that print a table also print JSON of the documented shape with --json', async (t) => {
  // `run` validates each output against docs/reference/json.md.
  for (const words of [
    ['members', 'remove', 'n2', '--dry-run'],
    ['operations', 'list'],
    ['routers'],
    ['model', 'list'],
    ['model', 'list', 'router'],
    ['snapshot', 'list'],
    ['export'],
    ['verify'],
    ['log-level', 'n2'],
    ['check', 'nats'],
    ['context', 'list'],
    ['version'],
  ])
    t.is((await run(...words, '--json')).code, 0, words.join(' '));
});

test.serial('routers reports the known and online routers, as text and as JSON', async (t) => {
  await eventually(
    async () => (await cluster.api.request('routers.list', {})).routers.filter(({ online }) => online).length === 2,
    {
      what: 'both routers to be online',
    },
  );
  const shape = json(await run('routers', '--json')) as { known: number; online: number; routers: unknown[] };
  t.deepEqual([shape.known, shape.online], [2, 2]);
  for (const each of shape.routers) routerViewSchema.parse(each);
  t.regex((await run('routers')).stdout, /^2 routers, 2 online, \d in sync\n/);
});

test.serial('events --since 0 prints past events and then live events, in order and each once', async (t) => {
  await makeChanges();
  const past = await run('events', '--since', '0', '--no-follow', '--json');
  const events = past.stdout
    .trim()
    .split('\n')
    .map((line) => eventSchema.parse(JSON.parse(line)));
  t.true(events.length >= 5);
  const deleted = events.find((event) => event.namespace === 'entityChange' && event.eventType === 'deleted');
  const updatedAt = deleted?.namespace === 'entityChange' ? deleted.initialState?.updatedAt : undefined;
  t.true(Date.parse(deleted?.timestamp ?? '') > (updatedAt ?? Number.POSITIVE_INFINITY), 'when it was deleted');
  const following = await startQuorate(['events', '--since', '0', '--json', '--count', String(events.length + 2)], {
    env: environment(),
  });
  await following.waitForLog((logs) => logs.split('\n').length > events.length);
  for (const name of ['carol', 'dave']) await run('model', 'create', 'identity', '--name', name);
  t.is((await following.waitForExit()).code, 0);
  const indexes = following
    .stdout()
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { position: { index: number } }).position.index);
  t.deepEqual(
    indexes,
    [...new Set(indexes)].sort((a, b) => a - b),
  );
  t.is(indexes.length, events.length + 2);
});

test.serial('events filters the stored history by time range and kind', async (t) => {
  await Promise.all([makeChanges(), joinAbsent()]);
  const past = await run('events', '--since', '1h', '--until', '0s', '--kind', 'election,operation', '--json');
  const types = past.stdout
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { eventType: string }).eventType);
  t.true(types.includes('leadership.gained'));
  t.true(types.includes('operation.refused'), 'the join that its checks stopped');
  t.false(types.includes('created'), 'nothing of another kind');
  t.is((await run('events', '--since', 'yesterday')).code, 2);
});

test.serial('events ends with 130 on SIGINT', async (t) => {
  await makeChanges();
  const following = await startQuorate(['events', '--since', '0'], { env: environment() });
  await following.waitForLog('identity erin created');
  following.signal('SIGINT');
  t.is((await following.waitForExit()).code, 130);
  t.is(following.stderr(), '');
});

test.serial('events exits quietly with 0 when its pipe is closed', async (t) => {
  await makeChanges();
  const command = `"${process.execPath}" "${quorateMain}" events --since 0 --json | head -1; echo "code \${PIPESTATUS[0]}"`;
  const pipe = await startProcess('bash', ['-c', command], { env: environment() });
  await pipe.waitForLog('"namespace":"entityChange"');
  let turn = 0;
  await eventually(
    async () => {
      turn += 1;
      await cluster.api.request('model.create', { kind: 'identity', name: `reader-${turn}` });
      return !pipe.isRunning();
    },
    { what: 'the end of events', intervalMs: 100 },
  );
  t.regex(pipe.stdout(), /\ncode 0\n$/);
  t.is(pipe.stderr(), '');
});

test.serial('snapshot inspect accepts a snapshot that a controller wrote, and detects a damaged copy', async (t) => {
  const made = await takeSnapshot();
  t.is(made.node, 'n2');
  const inspected = await run('snapshot', 'inspect', made.path);
  t.is(inspected.code, 0, inspected.stderr);
  t.regex(inspected.stdout, /complete and undamaged[\s\S]*written .* by n2/);
  const damaged = path.join(temporaryDirectory('damaged'), 'a.db');
  writeFileSync(damaged, readFileSync(made.path, 'latin1').replaceAll('frank', 'franz'), 'latin1');
  const refused = await run('snapshot', 'inspect', damaged);
  t.is(refused.code, 1, refused.stdout);
  t.regex(refused.stderr, /\(snapshot-invalid\)/);
});

test.serial('snapshot list names a controller that did not answer, and does not claim that it has none', async (t) => {
  const { code, stderr } = await run('snapshot', 'list', '--node', 'n9', '--timeout', '1s');
  t.is(code, 1);
  t.regex(stderr, /^No snapshots were found\.\nwarning: the snapshots on n9 could not be listed: \S/);
});

test.serial(
  'completion offers values from the running cluster, and prints nothing if the cluster is unreachable',
  async (t) => {
    await takeSnapshot();
    const { id } = await cluster.run({ workflow: 'transfer' });
    // Completion has a time limit, so a slow machine may need a second attempt.
    const offers = (words: readonly string[], isThere: (names: readonly string[]) => boolean) =>
      eventually(
        async () => {
          const { stdout, stderr } = await run('__complete', ...words);
          t.is(stderr, '');
          return isThere(stdout.split('\n').filter((name) => name !== ''));
        },
        { what: `completion of ${words.join(' ')}`, timeoutMs: 60_000 },
      );
    await offers(['members', 'transfer', 'n'], (names) => names.includes('n2') && !names.includes('n4'));
    await offers(['members', 'remove', 'x'], (names) => names.length === 0);
    await offers(['operations', 'show', ''], (names) => names.includes(id));
    await offers(['operations', 'cancel', ''], (names) => names.length === 0);
    await offers(['restore', '--node', 'n2', ''], (names) => names.includes('a.db'));
    await offers(['restore', '--node', 'n1', 'a'], (names) => names.length === 0);
    await offers(
      ['events', '--router', 'none,'],
      (names) => names.length === 2 && names[0]?.startsWith('none,') === true,
    );
    await run('model', 'create', 'service', '--id', 'svc-1', '--name', 'for-completion');
    await offers(
      ['model', 'get', 'service', ''],
      (names) => names.includes('for-completion') && names.includes('svc-1'),
    );
    const gone = { ...environment(), QUORATE_NATS: 'nats://127.0.0.1:1' };
    for (const words of [
      ['members', 'remove', ''],
      ['operations', 'show', ''],
      ['members', 'remove', '--nats', 'nonsense://', ''],
      ['members', 'remove', '--context', 'none-of-this-name', ''],
    ]) {
      const { code, stdout, stderr } = await callQuorate(['__complete', ...words], { env: gone });
      t.deepEqual([code, stdout, stderr], [0, '', ''], words.join(' '));
    }
  },
);

test.serial('without a quorum, status and members exit with 1, and incidents shows the open incident', async (t) => {
  const [first = '', second = ''] = await cluster.followers();
  await Promise.all([cluster.kill(first), cluster.kill(second)]);
  await cluster.waitUntil(
    (statuses) => [...statuses.values()].every((status) => status.raft?.hasQuorum !== true),
    'the quorum to be lost',
  );
  const { code, stdout } = await run('status');
  t.is(code, 1);
  t.regex(stdout, /NO QUORUM/);
  const { incidents } = json(await run('incidents', '--json')) as { incidents: { endedAt: unknown; cause: string }[] };
  t.is(incidents[0]?.endedAt, null, 'it lasts, and is told without a leader');
  t.regex(incidents[0]?.cause ?? '', /lost its quorum|had no leader/);
  const listed = await run('members', '--timeout', '2s');
  t.is(listed.code, 1);
  t.regex(listed.stdout, /No leader answers/);
});
