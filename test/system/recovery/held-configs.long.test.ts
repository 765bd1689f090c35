/** A controller starts on an older copy of its disk, and its routers keep their configs. Real controller and router clients. */
import { cpSync, globSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import type { RouterClient } from '../../../messaging/index.js';
import { byText } from '../../../messaging/util/words.js';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { testSeed } from '../../support/seed.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from '../rollouts/policy-fleet.js';
import { clusterWithCopy, timeoutMs } from './older-copy.js';

const types = ['web.v1', 'dns.v1'].map((name) => `{kind: configType, name: ${name}, spec: {schema: {}}}`);
const configOf = (name: string, text: string, type = 'web.v1', tags = '') =>
  `{kind: config, id: ${name}, name: ${name}, tags: {${tags}}, spec: {type: ${type}, data: {text: ${text}}}}`;
const routerOf = (id: string, ...configs: string[]) =>
  `{kind: router, id: ${id}, name: ${id}, spec: {configs: [${configs.join()}]}}`;

async function start(t: ExecutionContext, copied: readonly string[]) {
  const site = await clusterWithCopy(t, (cluster) => quorateOn(cluster)(`apply -f ${fileOf(...types, ...copied)}`));
  const quorate = quorateOn(site.cluster, { env: productDefaults, timeoutMs });
  /** Everything that each program has loaded. */
  const loads = new Map<string, string[]>();
  const clients = new Map<string, RouterClient>();
  const running = (id: string): string => loads.get(id)?.at(-1) ?? 'none';
  return {
    ...site,
    quorate,
    loads,
    clients,
    async apply(...documents: readonly string[]) {
      t.like(await quorate(`apply -f ${fileOf(...documents)} --stages none --no-wait`), { code: 0 });
    },
    async startRouter(id: string, scope: 'own' | 'whole' = 'own', probationMs = 0) {
      await clients.get(id)?.close();
      const router = await site.router(id, { scope });
      clients.set(id, router);
      const apply = (data: { text: string } | undefined): void => {
        if (data?.text === 'refused') throw new Error('refused');
        loads.set(id, [...(loads.get(id) ?? []), data?.text ?? 'none']);
      };
      router.onConfig('web.v1', { apply, probationMs });
      router.onConfig('dns.v1', { apply: () => undefined, probationMs: 0 });
      await router.whenLive(timeoutMs);
    },
    async runs(wanted: ReadonlyMap<string, string>) {
      const differing = () => [...wanted].filter(([id, text]) => running(id) !== text);
      const show = () => String(differing().map(([id, text]) => `${id} runs ${running(id)}, not ${text}`));
      await eventually(() => differing().length === 0, { what: 'the programs', timeoutMs, show });
    },
    /** Waits until exactly these routers say that they hold lost data. */
    async areHolding(ids: readonly string[]) {
      let found = '';
      const look = async () => {
        const { routers } = await site.cluster.api.request('routers.list', {}, { timeoutMs });
        const holding = routers.filter(({ applied }) =>
          applied?.rejected.some(({ reason }) => /has lost/.test(reason)),
        );
        found = String(holding.map(({ id }) => id).sort());
        return routers.every(({ inSync }) => inSync) && found === String(ids.toSorted());
      };
      await eventually(look, { what: `${ids} to hold`, timeoutMs, show: () => found });
    },
  };
}

/** For each change that is lost: what the copy has, the change, and what the program runs before and after it. */
const losses = {
  data: (id: string) => [[routerOf(id, id)], [configOf(id, 'lost')], 'old', 'lost'],
  assignment: (id: string) => [
    [routerOf(id, id)],
    [configOf(`${id}-b`, 'lost'), routerOf(id, `${id}-b`)],
    'old',
    'lost',
  ],
  removal: (id: string) => [[routerOf(id, id)], [routerOf(id)], 'old', 'none'],
  first: (id: string) => [[routerOf(id)], [routerOf(id, id)], 'none', 'old'],
  creation: (id: string) => [[], [routerOf(id, id)], 'none', 'old'],
} satisfies Record<string, (id: string) => [string[], string[], string, string]>;

test('for drawn losses, each router keeps its config until that gets newer data, or an operator discards it', async (t) => {
  const shape = fc.record({
    loss: fc.constantFrom(...(Object.keys(losses) as (keyof typeof losses)[])),
    later: fc.constantFrom('nothing', 'tag', 'other type', 'newer data', 'restart'),
    isAway: fc.boolean(),
    scope: fc.constantFrom<'own' | 'whole'>('own', 'whole'),
  });
  const fleet = (await fc.sample(shape, { seed: testSeed(), numRuns: 30 })).map((each, at) => {
    const id = `${each.loss}-${at}`;
    const [copied, lost, before, after] = losses[each.loss](id);
    // A router that was away cannot tell new data of a config that it no longer had from a new tag.
    const isLifted = each.later === 'newer data' && !(each.isAway && ['removal', 'assignment'].includes(each.loss));
    return { ...each, id, copied, lost, before, after, isLifted };
  });
  const site = await start(
    t,
    fleet.flatMap(({ id, copied }) => [configOf(id, 'old'), ...copied]),
  );
  await site.apply(...fleet.flatMap(({ lost }) => lost));
  for (const { id, scope } of fleet) await site.startRouter(id, scope);
  await site.runs(new Map(fleet.map(({ id, after }) => [id, after])));
  const [away, present] = [fleet.filter(({ isAway }) => isAway), fleet.filter(({ isAway }) => !isAway)];
  for (const { id } of away) await site.clients.get(id)?.close();
  const seen = new Map(fleet.map(({ id }) => [id, site.loads.get(id)?.length ?? 0]));
  await site.startFromCopy();
  await site.areHolding(present.map(({ id }) => id));

  await site.apply(
    ...fleet.flatMap(({ id, later, before }) => {
      if (later === 'tag') return configOf(id, 'old', 'web.v1', 'note: x');
      if (later === 'other type')
        return [configOf(`${id}-dns`, 'x', 'dns.v1'), routerOf(id, `${id}-dns`, ...(before === 'old' ? [id] : []))];
      return later === 'newer data' ? [configOf(id, 'newer'), routerOf(id, id)] : [];
    }),
  );
  for (const { id, scope, later, isAway } of fleet)
    if (isAway || later === 'restart') await site.startRouter(id, scope);
  const expected = new Map(fleet.map(({ id, isLifted, after }) => [id, isLifted ? 'newer' : after]));
  await site.areHolding(fleet.flatMap(({ id, isLifted }) => (isLifted ? [] : id)));
  await site.runs(expected);
  for (const { id, after, later } of fleet) {
    const strays = site.loads
      .get(id)
      ?.slice(seen.get(id))
      .filter((text) => text !== after && text !== expected.get(id));
    t.deepEqual(strays ?? [], [], `${id}, ${later}`);
    t.is(site.clients.get(id)?.config<{ text: string }>('web.v1')?.text ?? 'none', expected.get(id) ?? '');
  }
  const { code, stdout } = await site.quorate('status');
  t.is(code, 1);
  t.regex(stdout.replaceAll(/\s+/g, ' '), /To take their data.*To discard their data/);

  await site.confirm('routers', 'adopt');
  await site.runs(new Map(fleet.map(({ id, later, before }) => [id, later === 'newer data' ? 'newer' : before])));
  await site.alarmSays(/^nothing$/);
  t.like(await site.quorate('status'), { code: 0 });
});

const shops = ['shop-1', 'shop-2', 'shop-3'];
const allRun = (text: string) => new Map(shops.map((id) => [id, text]));

async function startAfterLoss(t: ExecutionContext) {
  const site = await start(t, [configOf('web', 'old'), ...shops.map((id) => routerOf(id, 'web'))]);
  await site.apply(configOf('web', 'lost'));
  for (const id of shops) await site.startRouter(id);
  await site.runs(allRun('lost'));
  await site.startFromCopy();
  await site.areHolding(shops);
  return site;
}

test('an aborted rollout returns to the held data, and taking the data of the routers reloads none', async (t) => {
  const site = await startAfterLoss(t);
  for (const line of [`apply -f ${fileOf(configOf('web', 'old'))}`, 'routers retry', 'routers retry shop-1']) {
    const { code, stderr } = await site.quorate(line);
    t.is(code, 1, line);
    t.regex(stderr, /change-rejected.*Take or discard/s, line);
    t.notRegex(stderr, /routers retry/, line);
  }
  t.like(await site.quorate(`apply -f ${fileOf(configOf('web', 'trial'))} --bake 50ms --until-stage 1`), { code: 0 });
  await site.quorate('rollout abort --yes');
  await site.runs(allRun('lost'));
  const [file = ''] = site.lostFiles('shop-1');
  const { code, stdout, stderr } = await site.quorate(`apply -f ${file} --overwrite --bake 50ms`);
  t.is(code, 0, stdout + stderr);
  await site.areHolding([]);
  await site.confirm('routers', 'adopt');
  t.deepEqual([...site.loads.values()].map(String).sort(byText), ['lost', 'lost', 'lost,trial,lost']);
});

test('a hold outlasts the loss of the saved model, and a damaged file of holds raises an alarm', async (t) => {
  const site = await startAfterLoss(t);
  for (const id of shops) await site.clients.get(id)?.close();
  rmSync(join(site.folder, 'shop-1', 'model.json'));
  const router = await site.router('shop-1', { scope: 'own' });
  t.is(router.config('web.v1'), undefined);
  await router.whenLive(timeoutMs);
  t.deepEqual(router.config('web.v1'), { text: 'lost' });

  writeFileSync(join(site.folder, 'shop-2', 'quorate-held.json'), '{"holds":');
  const alarms: string[] = [];
  const damaged = await site.router('shop-2', { scope: 'own' });
  damaged.on('alarm', ({ code }) => alarms.push(code));
  await damaged.whenLive(timeoutMs);
  t.true(alarms.includes('router.configs.ignored'));
});

test('a router that is killed right after it has confirmed a change still holds it', async (t) => {
  const site = await start(t, [configOf('web', 'old'), routerOf('shop-1', 'web')]);
  await site.startRouter('shop-1');
  await site.clients.get('shop-1')?.close();
  await site.startRouter('shop-1');
  t.like(await site.quorate(`apply -f ${fileOf(configOf('web', 'lost'))}`), { code: 0 });
  const [directory, killed] = [join(site.folder, 'shop-1'), join(site.folder, 'killed')];
  cpSync(directory, killed, { recursive: true, filter: (path) => !path.endsWith('.new') });
  await site.clients.get('shop-1')?.close();
  cpSync(killed, directory, { recursive: true });
  await site.startFromCopy();
  await site.startRouter('shop-1');
  await site.areHolding(['shop-1']);
  await site.runs(new Map([['shop-1', 'lost']]));
});

test('if the copy predates a restore, the status fails, and its advice keeps the data of the routers', async (t) => {
  const site = await start(t, [configOf('web', 'old'), ...shops.map((id) => routerOf(id, 'web'))]);
  await site.quorate(`snapshot save ${site.folder}/older.snapshot`);
  await site.confirm('restore', `${site.folder}/older.snapshot`);
  await site.apply(configOf('web', 'lost'));
  for (const id of shops) await site.startRouter(id);
  await site.runs(allRun('lost'));
  await site.startFromCopy();
  const advice = await eventually(
    async () => {
      const { code, stdout } = await site.quorate('status');
      return code === 1 && /quorate (apply -f model\.json[^`]*?) --cluster/.exec(stdout.replaceAll(/\s+/g, ' '))?.[1];
    },
    { what: 'the advice', timeoutMs },
  );
  const files = shops.map((id) => `-f ${join(site.folder, id, 'model.json')}`);
  const { code, stderr } = await site.quorate(advice.replace('-f model.json', files.join(' ')));
  t.is(code, 0, stderr);
  await site.confirm('routers', 'adopt');
  await site.areHolding([]);
  t.deepEqual([...site.loads.values()].flat(), ['lost', 'lost', 'lost']);
});

test('a restore is a decision, and a program that reads its config is told of it', async (t) => {
  const site = await startAfterLoss(t);
  const router = site.clients.get('shop-1');
  const read: unknown[] = [];
  router?.on('change', () => read.push(router.config('web.v1')));
  await site.quorate(`snapshot save ${site.folder}/older.snapshot`);
  await site.confirm('restore', `${site.folder}/older.snapshot`);
  await site.runs(allRun('old'));
  t.deepEqual(read, [{ text: 'old' }]);
});

test('the undo of refused data returns to the held data, and of several kept files the newest counts', async (t) => {
  const site = await start(t, [configOf('web', 'old'), ...shops.map((id) => routerOf(id, 'web'))]);
  await site.apply(configOf('web', 'earlier'));
  for (const id of shops) await site.startRouter(id);
  await site.runs(allRun('earlier'));
  await site.clients.get('shop-2')?.close();
  await site.apply(configOf('web', 'latest'));
  const held = new Map([...allRun('latest'), ['shop-2', 'earlier']]);
  await site.runs(held);
  await site.startFromCopy();
  await site.startRouter('shop-2');
  await site.areHolding(shops);

  const refused = await site.quorate(`apply -f ${fileOf(configOf('web', 'refused'))} --stages none`);
  const [undo] = /model undo \S+@\d+/.exec(refused.stderr) ?? [];
  await site.startRouter('shop-1');
  t.like(await site.quorate(`${undo} --yes --no-wait`), { code: 0 });
  await site.areHolding(shops);
  await site.runs(held);

  // Data that is still on probation has not ended the hold.
  for (const id of shops) await site.startRouter(id, 'own', 600_000);
  const tried = await site.quorate(`apply -f ${fileOf(configOf('web', 'tried'))} --stages none`);
  await site.runs(allRun('tried'));
  t.like(await site.quorate(`${/model undo \S+@\d+/.exec(tried.stdout)} --yes --no-wait`), { code: 0 });
  await site.runs(held);
  for (const id of shops) await site.startRouter(id);

  const files = shops.slice(0, 2).flatMap(site.lostFiles);
  const { code, stderr } = await site.quorate(`apply -f ${files.join(' -f ')} --overwrite --stages none`);
  t.is(code, 0, stderr);
  await site.runs(allRun('latest'));
  t.false([...site.loads.values()].flat().includes('old'));
  await eventually(() => globSync(join(site.folder, '*', 'quorate-held.json')).length === 0, {
    what: 'no holds',
    timeoutMs,
  });
  // The holds have ended, so the same data is now an ordinary change.
  await site.apply(configOf('web', 'old'));
  await site.runs(allRun('old'));
});
