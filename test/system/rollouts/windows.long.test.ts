/** Routers with windows, with default settings. Real controllers and router clients; the simulator of agents lets days pass. */
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from './policy-fleet.js';
import { configOf, programs, routerOf, startTeams, timeoutMs, typeOf } from './teams-fleet.js';

const ids = ['a', 'b', 'c'];
const began = Date.now();
const clock = (minutes: number, from = began): string => new Date(from + minutes * 60_000).toISOString().slice(11, 16);
const inHours = (hours: number): string => `${clock(hours * 60)}-${clock(hours * 60 + 120)} UTC`;
const [open, closed, later] = [inHours(-1), inHours(3), inHours(6)];
const fleet = (
  web: unknown,
  dns: unknown,
  windows: readonly (string | undefined)[] = [closed, closed, closed],
): string =>
  fileOf(
    ...programs.map(typeOf),
    configOf('web', `${web}`),
    configOf('dns', `${dns}`),
    ...ids.map((id, at) => routerOf(id, 'web, dns', windows[at] ? `window: "${windows[at]}"` : '')),
  );
type World = Awaited<ReturnType<typeof startTeams>>;
const setWindow = (world: World, id: string, window: string) =>
  world.api.request('model.update', { kind: 'router', id, patch: { spec: { window } } });
const lastChange = async ({ api }: World) =>
  (await api.request('model.history', { limit: 1 })).changes.map(({ position }) => formatPosition(position)).join();
const hasEnded = (world: World) =>
  eventually(async () => (await world.rollouts()).length === 0, { what: 'the end', timeoutMs });

test.serial('a command goes as far as the open windows allow, and the leader does the rest', async (t) => {
  const windows = [later, open, closed];
  const world = await startTeams(t, fleet(1, 1, windows));
  t.is(world.state(), '1 1 1 | 1 1 1', 'first configs do not wait');
  const { stages } = JSON.parse(
    (await world.quorate(`apply -f ${fleet(2, 1, windows)} --stages 1,2 --dry-run --json`)).stdout,
  );
  t.like(stages, [{ routers: ['b'] }, { routers: ['c'] }, { routers: ['a'] }]);
  t.deepEqual(
    stages.slice(1).map(({ beginsAt }: { beginsAt: number }) => clock(0, beginsAt)),
    [clock(180), clock(360)],
  );
  const said = await world.apply(fleet(2, 1, windows), '--stages 1,2 --wait-timeout 3s --bake 3s');
  t.regex(said, /stage 2 can begin at.*waiting for a window: c until \d{4}.*continues on the leader/);
  t.is(world.runs('web'), '1 2 1');
  t.regex(await world.ok('status'), /waits for a window \(c until/);
  t.regex(await world.ok('routers configs'), /not yet received/);
  t.regex(await world.apply(fleet(2, 1, windows), '--wait-timeout 3s'), /waiting for a window: c/);
  await world.refused(`diff -f ${fleet(2, 1, windows)} --applyset all --routers`, /web/);

  // While the stage waits, neither a restart nor the timeout fails it.
  await world.start('c');
  await world.start('b');
  await eventually(async () => (await world.api.request('rollout.get', {})).progress?.routers.counts.applied === 1, {
    what: 'the leader to see both again',
    timeoutMs,
  });
  await setWindow(world, 'c', open);
  await world.awaitRuns('web', '1 2 2');
  await eventually(async () => /waiting for a window, stage 3|undone/.test(await world.ok('rollout status')), {
    what: 'the last stage',
    timeoutMs,
  });
  t.regex(await world.ok('rollout status'), /waiting for a window, stage 3/);
  const diff = () => world.quorate(`diff -f ${fleet(2, 1, [later, open, open])} --applyset all --routers`);
  await eventually(async () => /waits for its window, until/.test((await diff()).stdout), {
    what: 'the report',
    timeoutMs,
  });
  t.like(await diff(), { code: 1 });
  await world.apply(fleet(2, 1, [open, open, open]));
  await hasEnded(world);
  await world.ok(`diff -f ${fleet(2, 1, [open, open, open])} --applyset all --routers`);
});

test.serial('a window opens by the clock, and a router then applies only the newest data', async (t) => {
  const world = await startTeams(t, fleet(1, 1));
  await world.clients.get('c')?.close();
  for (const web of [2, 3])
    t.regex(
      await world.apply(fleet(web, 1), '--stages none'),
      /2 waiting for a window \(a, b until.*wait for their windows/,
    );
  await world.start('c');
  await eventually(async () => /c.*waiting/.test(await world.ok('routers')), { what: 'the report', timeoutMs });
  const soon = Date.now() + 2_000;
  await setWindow(world, 'a', `${clock(1, soon)}-${clock(60, soon)} UTC`);
  await eventually(() => world.runs('web') === '3 1 1', { what: 'the window', timeoutMs: 2 * timeoutMs });
  t.true(Date.now() >= Math.ceil(soon / 60_000) * 60_000);
  t.false(world.loads.some((each) => each.endsWith('web 2')));
  await world.ok('routers retry');
  await world.ok('routers retry b');
  t.is(world.runs('web'), '3 3 1');
});

test.serial('--now keeps its stages, brings only its own programs forward, and is in the history', async (t) => {
  const world = await startTeams(t, fleet(1, 1));
  await world.apply(fleet(2, 1), '--stages none');
  await world.clients.get('c')?.close();
  t.regex(await world.apply(fleet(2, 2), '--now'), /stage 1 of 2.*is complete/);
  await world.start('c');
  await world.awaitRuns('dns', '2 2 2');
  t.is(world.runs('web'), '1 1 1');
  t.regex(await world.ok('model history --limit 1'), /\[now\]/);
  await world.ok(`model undo ${await lastChange(world)} --yes --now`);
  t.is(world.state(), '1 1 1 | 1 1 1');

  t.regex(await world.apply(fleet(2, 3)), /waiting for a window/);
  await world.apply(fleet(2, 3), '--now --until-stage 1');
  t.is(world.runs('dns'), '3 1 1');
  await world.ok('rollout abort --now');
  t.is(world.state(), '1 1 1 | 1 1 1');
});

test.serial(
  'a failure in a later region undoes the change, and healthy routers follow in their next window',
  async (t) => {
    const world = await startTeams(t, fleet(1, 1, [open, closed, later]));
    world.isHealthy = (id, program) => `${id} ${program} ${world.runs(program)}` !== 'b web 2 2 1';
    await world.apply(fleet(2, 1, [open, closed, later]));
    await setWindow(world, 'a', later);
    await setWindow(world, 'b', open);
    await hasEnded(world);
    t.is((await world.api.request('rollout.get', {})).rollout?.state, 'undone');
    await world.awaitRuns('web', '2 1 1');
    await world.start('a');
    await eventually(async () => /a .*waiting/.test(await world.ok('routers')), { what: 'the report', timeoutMs });
    t.is(world.runs('web'), '2 1 1', 'a restart does not bring the undo forward');
    await setWindow(world, 'a', open);
    await world.awaitRuns('web', '1 1 1');
    t.false(world.loads.includes('c web 2'));
  },
);

test.serial('an undo within the probation does not wait', async (t) => {
  const world = await startTeams(t, fleet(1, 1, [open, closed, closed]), { probationMs: 600_000 });
  await world.apply(fleet(2, 1, [open, closed, closed]), '--stages none');
  const change = await lastChange(world);
  await setWindow(world, 'a', closed);
  await world.ok(`model undo ${change} --yes`);
  t.is(world.runs('web'), '1 1 1');
});

test.serial('an unhealthy program and a disabled router do not wait', async (t) => {
  const world = await startTeams(t, fleet(1, 1), { probationMs: 500 });
  await world.apply(fleet(3, 3), '--stages none');
  world.isHealthy = (id, program) => `${id} ${program}` !== 'b dns' || world.runs('dns').includes('3');
  await world.awaitRuns('dns', '1 3 1');
  await world.ok('model update router c --set disabled=true');
  await world.awaitRuns('web', '1 1 none');
  t.is(world.runs('dns'), '1 3 none');
});

test.serial(
  'a window holds for the data of the same files, and other values replace a rollout that waits',
  async (t) => {
    const world = await startTeams(t, fleet(1, 1, []));
    await world.apply(fleet(2, 1), '--stages none');
    t.is(world.runs('web'), '1 1 1');
    await world.apply(fleet(2, 1, []));
    await world.awaitRuns('web', '2 2 2');
    await world.apply(fleet(3, 1));
    t.regex(await world.apply(fleet(4, 1)), /replaces the rollout.*waits for a window/);
    t.is(world.runs('web'), '2 2 2');
    await world.apply(fleet(4, 2), '--only dns.v1 --now');
    t.is(world.state(), '2 2 2 | 2 2 2');
  },
);

test.serial('under a policy, a single write counts until one bake time after its router has applied it', async (t) => {
  const site = (id: string, at: number) => [
    configOf(`web${at}`, '1'),
    routerOf(id, `web${at}, dns`, `window: "${closed}"`),
  ];
  const world = await startTeams(t, fileOf(...programs.map(typeOf), configOf('dns', '1'), ...ids.flatMap(site)));
  await world.ok('rollout policy set --stages 1,100% --bake 50ms');
  const write = (id: string) =>
    world.api.request('model.update', { kind: 'config', id, patch: { spec: { data: { text: 2 } } } });
  await world.ok('model update config dns --set data.text=2');
  const used = async () =>
    (await world.api.request('rollout.get', { policy: true })).policy?.current?.allowance.used ?? [];
  await eventually(async () => (await used()).length === 0, {
    what: 'a rollout that waits to count no longer',
    timeoutMs,
  });
  await write('web1');
  const since = Date.now();
  await eventually(async () => (await used()).length === 1 && Date.now() - since > 1_500, {
    what: 'many bake times',
    timeoutMs,
  });
  await t.throwsAsync(write('web2'), { message: /change of b still counts until one bake time after/ });
  await setWindow(world, 'b', open);
  await eventually(() => write('web2').catch(() => undefined), { what: 'the allowance', timeoutMs });
  t.is(world.runs('web'), '1 2 1');
});

test.serial(
  'a router that is known not to keep a window gets none, and the status names one that has it already',
  async (t) => {
    const world = await startTeams(t, fleet(1, 1));
    await world.ok(`apply -f ${fileOf(routerOf('early', '', `window: "${closed}"`), routerOf('plain', ''))}`);
    for (const id of ['early', 'plain']) {
      const router = await connectRouter({
        cluster: world.cluster.name,
        servers: [world.cluster.natsUrl],
        id,
        dataDirectory: temporaryDirectory(id),
      });
      world.clients.set(id, router);
      await router.whenLive();
    }
    await eventually(async () => /early: does not keep its window/.test(await world.ok('status')), {
      what: 'the status',
      timeoutMs,
    });
    const first = fileOf(routerOf('early', 'web', `window: "${closed}"`));
    t.regex(
      await world.ok(`apply -f ${first} --stages none --dry-run`),
      /early will take this change also outside the window/,
    );
    await eventually(
      () =>
        setWindow(world, 'plain', closed).then(
          () => world.ok('model update router plain --set window=null').then(() => false),
          () => true,
        ),
      { what: 'the refusal', timeoutMs },
    );
    await world.refused(
      `apply -f ${fileOf(configOf('web', '9'), routerOf('plain', '', `window: "${closed}"`))} --stages none`,
      /plain would not keep a window/,
    );
    t.is((await world.api.request('model.get', { kind: 'config', id: 'web' })).entity.version, 1);
  },
);

test.serial('an undo keeps the windows of its rollout, and a later success does not hide the failure', async (t) => {
  const world = await startTeams(t, fleet(1, 1, []), { probationMs: 0 });
  t.regex(await world.apply(fleet('sick', 1)), /Follow it: quorate rollout status --watch web /);
  await world.apply(fleet('sick', 2), '--only dns.v1');
  await setWindow(world, 'a', open);
  await eventually(async () => (await world.rollouts()).every(({ name }) => name !== 'web'), {
    what: 'the undo',
    timeoutMs,
  });
  const { entities } = await world.api.request('model.list', { kind: 'router' });
  t.deepEqual(
    entities.map(({ spec }) => spec['window']),
    [open, closed, closed],
  );
  await world.ok('rollout resume --now');
  t.regex(await world.ok('rollout status dns'), /config dns.*completed/);
  for (const name of ['web', '']) await world.refused(`rollout status --watch ${name}`, /rollout-failed/);
  await world.refused('rollout status ntp', /no unfinished or recent rollout ntp/);
});

test.serial(
  "--now hurries only the rollout of the same files, and names another team's change that it releases",
  async (t) => {
    const world = await startTeams(t, fleet(1, 1));
    await world.apply(fleet(2, 1));
    await world.apply(fleet(2, 2), '--now');
    t.regex(
      await world.apply(fleet(2, 2), '--now'),
      /--now does not apply to the rollout of config web.*resume --now web/,
    );
    t.is(world.state(), '1 1 1 | 2 2 2');
    const other = fileOf(configOf('web2', '3'), routerOf('a', 'web2, dns', `window: "${closed}"`));
    t.regex(
      await world.ok(`apply -f ${other} --stages none --now --dry-run`),
      /also takes what the rollout of config web/,
    );
    await world.apply(fleet(2, 1), '--now');
    t.is(world.state(), '1 1 1 | 1 1 1', 'the files of the waiting rollout also take dns back');
    await world.apply(fleet(2, 1), '--now');
    t.is(world.runs('web'), '2 2 2');
  },
);

test.serial('a new shop gets the stable data at once, beside a rollout that waits', async (t) => {
  const world = await startTeams(t, fleet(1, 1));
  await world.apply(fleet(2, 1));
  const waiting = await world.rollouts();
  await world.start('d');
  await world.ok(
    `apply -f ${fleet(2, 1)} -f ${fileOf(routerOf('d', 'web, dns', `window: "${closed}"`))} --applyset all`,
  );
  t.deepEqual(world.loads.filter((each) => each.startsWith('d ')).sort(), ['d dns 1', 'd web 1']);
  t.deepEqual(
    (await world.rollouts()).map(({ id }) => id),
    waiting.map(({ id }) => id),
  );
  await world.ok('rollout resume --now');
  t.true(world.loads.includes('d web 2'));
});

test.serial('a replacement tests the data that it takes over, and --now does not hurry that unasked', async (t) => {
  const world = await startTeams(t, fleet(1, 1));
  await world.apply(fleet('sick', 2));
  await world.refused(`apply -f ${fleet('sick', 3)} --applyset all --now`, /--now would also hurry the config web/);
  t.notRegex(await world.apply(fleet('sick', 1)), /✔|stage 2 of/);
  await world.refused('rollout resume --now', /rollout-failed/);
  t.deepEqual(
    world.loads
      .filter((each) => each.endsWith('sick'))
      .map(([id]) => id)
      .filter((id) => id !== 'a'),
    [],
  );
});

test.serial('files replace several rollouts that wait, each with its own', async (t) => {
  const world = await startTeams(t, fleet(1, 1, []));
  await world.apply(fleet(2, 1));
  await world.apply(fleet(2, 2));
  t.regex(await world.apply(fleet(3, 3), '--dry-run'), /config web: data.text 1 -> 3.*config dns: data.text 1 -> 3/);
  await world.apply(fleet(3, 3));
  t.deepEqual(
    (await world.rollouts()).map(({ title }) => title),
    ['config web', 'config dns'],
  );
  // The windows that came with the first change lock no router.
  await world.ok('model update router c --tag rack=7');
  await world.apply(fleet(4, 3), '--only web.v1');
  const { stdout } = await world.quorate(`apply -f ${fleet(1, 5)} --applyset all --json`);
  t.truthy(JSON.parse(stdout).rollout);
  await world.ok('rollout resume dns --now');
  for (const id of ids) await setWindow(world, id, open);
  await hasEnded(world);
  t.deepEqual(world.loads.slice(6).sort(), ['a dns 5', 'b dns 5', 'c dns 5']);
});

test.serial('--now says so if it has nothing to hurry', async (t) => {
  const world = await startTeams(t, fleet(1, 1));
  await world.apply(fleet(2, 1), '--stages none');
  t.regex(await world.apply(fleet(2, 1), '--now'), /--now has no effect.*routers retry ID/);
  await world.ok('routers retry b');
  t.is(world.runs('web'), '1 2 1');
});
