/** Rollouts of several teams at once, with default settings. Real controllers and router clients. */
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { testSeed } from '../../support/seed.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from './policy-fleet.js';
import { configOf, programs, routerOf, startTeams, timeoutMs, typeOf } from './teams-fleet.js';

const ids = ['a', 'b', 'c'];
const types = programs.map(typeOf);
const fleet = (web: unknown, dns: unknown, ...more: string[]): string =>
  fileOf(
    ...types,
    configOf('web', `${web}`),
    configOf('dns', `${dns}`),
    ...ids.map((id) => routerOf(id, 'web, dns')),
    ...more,
  );
/** Each version is a config of its own, so the routers' references change. */
const assigned = (web: number, dns: number): string =>
  fileOf(
    ...types,
    configOf(`web${web}`, `${web}`),
    configOf(`dns${dns}`, `${dns}`),
    ...ids.map((id) => routerOf(id, `web${web}, dns${dns}`)),
  );

const start = (t: ExecutionContext, file = fleet(1, 1), options = {}) => startTeams(t, file, options);

test.serial('a commit on top of a paused one ships only its own change, and the pause stays', async (t) => {
  const world = await start(t);
  await world.apply(fleet(2, 1), '--until-stage 1');
  t.regex(await world.apply(fleet(2, 2), '--dry-run'), /left to the rollout of config web.*paused/s);
  await world.apply(fleet(2, 2));
  t.is(world.state(), '2 1 1 | 2 2 2');
  await world.refused(`apply -f ${fleet(2, 2)} --applyset all`, /paused after stage 1/);
  t.regex(await world.apply(fleet(2, 2), '--dry-run'), /would stay paused/);
  await world.apply(fleet(2, 3), world.override);
  t.is(world.state(), '2 1 1 | 3 3 3');
  await world.ok('rollout resume');
  t.is(world.state(), '2 2 2 | 3 3 3');
  await world.ok(`diff -f ${fleet(2, 3)} --applyset all --routers`);
});

test.serial(
  'other values replace a rollout, unless the files lack a part of it, and a dry run only says so',
  async (t) => {
    const world = await start(t);
    await world.apply(fleet(2, 1), '--until-stage 1');
    t.regex(await world.apply(fleet(3, 1), '--detach --bake 1h'), /replaces the rollout of config web.*is paused/s);
    await world.awaitRuns('web', '3 1 1');
    for (const web of [1, 4])
      t.regex(await world.apply(fleet(web, 2), '--dry-run'), /replaces the rollout of config web.*is moving/s);
    const other = fileOf(
      '{kind: config, name: other, spec: {type: web.v1, data: {text: "4"}}}',
      ...['a', 'b', 'c'].map((id) => `{kind: router, name: ${id}, spec: {configs: [other, dns]}}`),
    );
    await world.refused(`apply -f ${other}`, /is part of the unfinished rollout/);
    const dry = await world.quorate(`apply -f ${other} --dry-run --json`);
    t.is(dry.code, 0, dry.stderr);
    t.like(JSON.parse(dry.stdout), { blockedBy: { code: 'rollout-running' }, stages: [{ routers: ['a'] }] });
    await world.apply(fleet(4, 2), '--only dns.v1');
    t.is(world.state(), '3 1 1 | 2 2 2');
  },
);

test.serial('an override aborts only a rollout that it contradicts, and does not write its other values', async (t) => {
  const world = await start(t);
  await world.apply(fleet(2, 2), '--until-stage 1');
  t.regex(await world.apply(fleet(2, 3), world.override), /aborted.*skipped 1 change/s);
  await world.awaitRuns('web', '1 1 1');
  t.is(world.state(), '1 1 1 | 3 3 3');
  t.false(world.loads.includes('b web 2'));
});

test.serial('the commands need a name if there are several rollouts, and a new leader drives them all', async (t) => {
  const world = await start(t, fleet(1, 1), { controllers: 3 });
  await world.apply(fleet(2, 1), '--until-stage 1');
  await world.apply(fleet(2, 2), '--until-stage 1');
  t.is(world.state(), '2 1 1 | 1 2 1', 'the second prefers another canary');
  const { rollout, rollouts, node } = await world.api.request('status.get', {}, { node: 'leader' });
  t.deepEqual([rollout?.name, rollouts?.map(({ name }) => name)], ['web', ['web', 'dns']]);
  t.regex(await world.ok('rollout status'), /Name: web.*resume web.*Name: dns.*resume dns/s);
  t.regex(await world.ok('status'), /config web.*resume web.*config dns.*resume dns/s);
  for (const verb of ['resume', 'abort', 'promote --yes', 'status --watch'])
    await world.refused(`rollout ${verb}`, /several.*web.*dns/);
  await world.refused('rollout abort mail', /no unfinished or recent rollout mail/);
  await world.cluster.kill(node);
  await eventually(async () => (await world.rollouts()).length === 2, { what: 'the next leader', timeoutMs });
  await world.ok('rollout abort web');
  await world.ok('rollout resume');
  t.is(world.state(), '1 1 1 | 2 2 2');
});

test.serial('a rollout that moves is followed, and keeps its own pause', async (t) => {
  const world = await start(t);
  await world.apply(fleet(2, 1), '--detach --bake 3s --until-stage 1');
  t.regex(await world.ok(`apply -f ${fileOf(configOf('web', '2'))}`), /is paused.*Following/s);
  t.is(world.runs('web'), '2 1 1');
});

test.serial(
  'for drawn orders, rollouts that change references of different types keep those of each other',
  async (t) => {
    const world = await start(t, assigned(0, 0));
    const ending = fc.constantFrom('resume', 'abort', 'promote');
    const draws = await fc.sample(
      fc.record({ web: ending, dns: ending, isWebFirst: fc.boolean(), isOnly: fc.boolean() }),
      {
        seed: testSeed(),
        numRuns: 8,
      },
    );
    const held = { web: 0, dns: 0 };
    for (const [at, { isWebFirst, isOnly, ...endings }] of draws.entries()) {
      const next = at + 1;
      const flags = '--prune --yes --until-stage 1 --stages @a';
      await world.apply(
        isOnly ? assigned(next, next) : assigned(next, held.dns),
        `${flags} ${isOnly ? '--only web.v1' : ''}`,
      );
      await world.apply(assigned(next, next), flags);
      t.is(world.state(), `${next} ${held.web} ${held.web} | ${next} ${held.dns} ${held.dns}`);
      for (const program of isWebFirst ? programs : programs.toReversed()) {
        await world.ok(`rollout ${endings[program]} ${program}${next} --yes`);
        if (endings[program] !== 'abort') held[program] = next;
        await world.awaitRuns(program, ids.map(() => held[program]).join(' '));
      }
      await world.ok(`diff -f ${assigned(held.web, held.dns)} --applyset all --prune --routers`);
    }
  },
);

test.serial('a write without stages may change a reference of another type, but not the same program', async (t) => {
  const world = await start(t, assigned(0, 0));
  await world.apply(assigned(1, 0), '--until-stage 1');
  await world.apply(assigned(1, 1), '--stages none');
  t.is(world.state(), '1 0 0 | 1 1 1');
  await world.refused('model update router b --set configs=[dns1]', /rollout-running/);
  await world.refused('model update router b --tag x=y', /rollout-running/);
  await world.ok('rollout resume');
  t.is(world.state(), '1 1 1 | 1 1 1');
});

test.serial('the leader refuses a shared program, a reference to a new config, and a ninth rollout', async (t) => {
  const world = await start(t, fleet(1, 1, configOf('web2', '2')));
  const begin = (...writes: object[]) =>
    world.api.request('rollout.start', {
      ...{ id: newRequestId(), title: 'test', input: '', bakeMs: 0 },
      plan: { stages: [ids], writes: writes.map((each) => ({ stage: 1, ...each })) as never },
    });
  const service = (id: string, spec = {}) => ({ type: 'created', kind: 'service', id, patch: { name: id, spec } });
  await begin(
    { type: 'updated', kind: 'config', id: 'web', version: 1, shared: true, patch: { spec: { data: { text: 3 } } } },
    {
      type: 'created',
      kind: 'config',
      id: 'dns2',
      patch: { name: 'dns2', spec: { type: 'dns.v1', data: { text: 2 } } },
    },
  );
  const patch = { spec: { configs: ['web2', 'dns'] } };
  await t.throwsAsync(
    begin({ type: 'updated', kind: 'router', id: 'a', version: 1, patch, changedConfigs: ['web', 'web2'] }),
    { message: /program for web.v1 on a/ },
  );
  await t.throwsAsync(begin(service('user', { configs: ['dns2'] })), { message: /config dns2/ });
  for (let count = 2; count <= 8; count += 1) await begin(service(`s${count}`));
  await t.throwsAsync(begin(service('s9')), { message: /8 rollouts are unfinished/ });
  t.is((await world.rollouts()).length, 8);
});

test.serial(
  'harm counts against the rollout of the ill program, and holds the other until it has passed',
  async (t) => {
    const world = await start(t);
    await world.apply(fleet(1, 2), '--stages @a --detach --bake 4s');
    await world.awaitRuns('dns', '2 1 1');
    await world.refused(`apply -f ${fleet('sick', 2)} --applyset all --stages @a`, /stopped and undone/);
    await world.ok('rollout status --watch');
    t.is(world.state(), '1 1 1 | 2 2 2');

    // The program stays ill after the undo.
    await world.apply(fleet(2, 2), '--stages @a --until-stage 1');
    await world.apply(fleet(2, 3), '--stages @a --detach --bake 2s --wait-timeout 4s');
    world.isHealthy = (id, program) => `${id} ${program}` !== 'a web';
    await eventually(async () => (await world.rollouts()).length === 1, { what: 'the undo of web', timeoutMs });
    await world.refused(
      'rollout status --watch',
      /stands still: another program on a was harmed by the rollout of config web/,
    );
    t.is(world.runs('dns'), '3 2 2');
    world.isHealthy = () => true;
    await world.ok('rollout resume');
    t.is(world.state(), '1 1 1 | 3 3 3');
  },
);

test.serial('harm to a program that no rollout has changed undoes all that have reached the router', async (t) => {
  const world = await start(t);
  await world.apply(fleet(1, 2), '--stages @a --detach --bake 1h');
  await world.awaitRuns('dns', '2 1 1');
  await world.apply(fleet(2, 2), '--stages @a --detach --bake 1h');
  await world.awaitRuns('web', '2 1 1');
  await world.start('a');
  await eventually(async () => (await world.rollouts()).length === 0, { what: 'both undos', timeoutMs });
  const { rollout } = await world.api.request('rollout.get', {});
  t.is(rollout?.failures?.length, 2, 'the cluster remembers both');
});

test.serial('under a policy, each first stage has its own allowance, and spread holds across rollouts', async (t) => {
  const routers = ['a', 'b', 'c', 'd'];
  const pairs = (web: number, dns: number) =>
    fileOf(
      ...types,
      configOf('web', `${web}`),
      configOf('dns', `${dns}`),
      ...routers.map((id) => routerOf(id, 'web, dns', '', `site: ${id < 'c' ? 'x' : 'y'}`)),
    );
  const world = await start(t, pairs(1, 1), { ids: routers });
  await world.ok('rollout policy set --stages 1,50%,100% --bake 200ms --spread site');
  await world.apply(pairs(2, 1), '--detach --bake 1h');
  await world.awaitRuns('web', '2 1 1 1');
  await world.apply(pairs(2, 2), '--detach');
  const held = await eventually(
    async () => (await world.api.request('rollout.get', { id: (await world.rollouts())[1]?.id })).rollout?.heldBy,
    { what: 'the hold', timeoutMs },
  );
  t.is(held, 'config web');
  t.false(world.loads.includes('b dns 2'));
  t.true(world.loads.includes('c dns 2'));
  await world.ok('rollout abort web');
  await world.awaitRuns('dns', '2 2 2 2');
});

test.serial('--only leaves the invalid commit of another team alone, and prunes only its own types', async (t) => {
  const world = await start(t, fleet(1, 1, configOf('web7', '7'), configOf('dns7', '7')));
  const broken = fileOf(
    ...types,
    '{kind: config, name: web2, spec: {type: web.v1, data: {}}}',
    '{kind: config, name: dns2, routers: all, spec: {type: dns.v1, data: {text: 2}}}',
    ...[...ids, 'new'].map((id) => routerOf(id, 'web2', 'cost: 5', 'x: y')),
  );
  await world.refused(`apply -f ${broken} --applyset all`, /invalid/);
  await world.refused(`diff -f ${broken} --only mail.v1`, /no config type mail.v1/);
  t.is((await world.quorate(`diff -f ${broken} --applyset all --prune --only dns.v1`)).code, 1);
  t.regex(await world.apply(broken, '--prune --yes --only dns.v1'), /creates no routers.*new/s);
  await world.ok(`diff -f ${broken} --applyset all --prune --only dns.v1 --routers`);
  t.is(world.state(), '1 1 1 | 2 2 2');
  const list = async (kind: string) => (await world.api.request('model.list', { kind })).entities;
  t.deepEqual(
    (await list('config')).map(({ id }) => id),
    ['dns2', 'web', 'web7'],
  );
  t.like(
    await list('router'),
    ids.map(() => ({ tags: { x: undefined }, spec: { cost: 0, configs: ['web', 'dns2'] } })),
  );
  const slip = fileOf(...types, configOf('dns2', '2'), ...ids.map((id) => routerOf(id, 'web, dsn2')));
  await world.refused(`apply -f ${slip} --applyset all --only dns.v1`, /dsn2/);
});
