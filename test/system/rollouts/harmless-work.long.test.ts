/** Work that a pipeline must be able to do without an override. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { checkUndo, prepareEdit, resumeAndFollow, startPrepared } from '../../../console/change/write/dialogs.js';
import { parseStages } from '../../../messaging/rules/rollout/stage-sizes.js';
import { temporaryDirectory } from '../../../messaging/testing/temporary-directory.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { applyLine, liveConfigs, liveSites, newSites, startPipelineWorld, withVersion } from './pipeline-world.js';

const test = ava.serial;
const { cluster, run, succeed, refused, setOnline, interrupt, stored, end } = await startPipelineWorld(1);
ava.after.always(end);
const all = (version: number): string => applyLine(withVersion(liveConfigs, version));
const undoIn = (output: string): string => /[Uu]ndo it(?: with)?: quorate (model undo \S+)/.exec(output)?.[1] ?? '';

test('twelve new sites and a live one go out in one rollout, and have one undo', async (t) => {
  const before = await stored();
  const files = { ...before, ...withVersion(['s0', ...newSites(12)], 1) };
  const output = await succeed(applyLine(files));
  t.deepEqual(await stored(), files);
  await eventually(async () => (await run(`${undoIn(output)} --yes`)).code === 0, {
    what: 'the leader to stop counting the new sites',
    timeoutMs: 90_000,
  });
  t.deepEqual(await stored(), before);
});

test('a dry run shows its plan while a rollout is paused, and the same files leave it paused', async (t) => {
  const line = applyLine({ ...(await stored()), s0: 2, s1: 2 });
  await succeed(`${line} --until-stage 1`);
  const { code, output } = await run(`${all(3)} --dry-run`);
  t.is(code, 0);
  t.regex(output, /data\.version 0 -> 3.*replaces the rollout/s);
  t.regex((await run(`${line} --dry-run`)).output, /would stay paused/);
  await succeed('rollout resume');
});

test('a large rollout that was interrupted is resumed from its stored plan', async (t) => {
  await interrupt(`${all(4)} --bake 1s`, /stage 1 of/);
  await succeed('rollout resume');
  t.deepEqual(await stored(), withVersion(liveConfigs, 4));
});

test('the console rolls a large undo out', async (t) => {
  const client = cluster.api;
  const undo = { change: undoIn(await succeed(all(5))).split(' ')[2] ?? '' };
  const author = { access: async () => 'admin' as const, hasStaticKey: false };
  const planning = { client, author, signal: new AbortController().signal };
  const plan = await checkUndo(planning, undo, await client.request('model.plan-undo', { ...undo, writes: true }));
  t.true(plan.hasStages);
  const prepared = await prepareEdit(planning, {
    edit: { undo, plan },
    sizes: parseStages('1,100%') ?? [],
    bakeMs: 100,
  });
  await resumeAndFollow(planning, await startPrepared(client, prepared));
  t.deepEqual(await stored(), withVersion(liveConfigs, 4));
});

test('the pages of a large undo come from one plan, and name the versions that it saw', async (t) => {
  const client = cluster.api;
  const before = await stored();
  const undo = { change: undoIn(await succeed(all(6))).split(' ')[2] ?? '' };
  const page = (writesFrom: number) => client.request('model.plan-undo', { ...undo, writes: true, writesFrom });
  const { writes = [], writeCount = 0 } = await page(0);
  t.true(writes.length < writeCount);
  const [last] = (await page(writeCount - 1)).writes ?? [];
  const { kind = '', id = '' } = last ?? {};
  const { entity } = await client.request('model.update', { kind, id, patch: { tags: { later: 'true' } } });
  t.like(await page(writeCount - 1), { mayRun: true, writes: [{ id, version: entity.version - 1 }] });
  t.false((await page(0)).mayRun);
  await client.request('model.update', { kind, id, patch: { tags: { later: null } } });
  await succeed(applyLine(before));
});

test('an undo in stages gives a pruned entity its name back, also after a failed canary', async (t) => {
  const before = await stored();
  const withService = (id: string, version: number): string => {
    const file = path.join(temporaryDirectory('service'), 'web.yaml');
    writeFileSync(file, `{kind: service, id: ${id}, name: web}`);
    return `${applyLine({ ...before, s0: version, s1: version })} -f ${file}`;
  };
  await succeed(withService('old', 4));
  const undo = undoIn(await succeed(withService('new', 1)));
  for (const site of ['s0', 's1']) refused.set(site, 2);
  t.regex((await run(withService('new', 2))).output, /rollout-failed/);
  await succeed(`${undo} --yes`);
  t.deepEqual(await stored(), before);
  t.like(JSON.parse(await succeed('model get service web --json')).entity, { id: 'old' });
  await succeed(applyLine(before));
});

test('the advice of a refused undo leads back through any number of later changes', async (t) => {
  const job = randomUUID();
  await succeed(`model create service --name chain --tag v=0 --request-id ${job}-1`);
  for (const step of [2, 3, 4, 5])
    await succeed(`model update service chain --tag v=${step} --request-id ${job}-${step}`);
  const undo = `model undo ${job}-2 --yes`;
  for (let left = 3; left > 0; left--)
    await succeed(`${/quorate (model undo \S+ --only)/.exec((await run(undo)).output)?.[1]} --yes`);
  await succeed(undo);
  t.like(JSON.parse(await succeed('model get service chain --json')).entity, { tags: { v: '0' } });
});

test('a large change that has failed is retried only on request, and the undo of its undo has no warning about missing stages', async (t) => {
  await succeed('rollout policy set --stages 1,100% --bake 100ms --retry manual --yes');
  refused.set('s9', 9);
  t.regex((await run(all(9))).output, /rollout-failed/);
  t.regex((await run(all(9))).output, /--retry-failed/);
  refused.clear();
  const undo = undoIn(await succeed(`${all(9)} --retry-failed`));
  const redo = undoIn(await succeed(`${undo} --yes`));
  const { output } = await run(`${redo} --dry-run --retry-failed`);
  t.regex(output, /brings back/);
  t.notRegex(output, /Without stages/);
  await succeed('rollout policy set --stages 1,100% --bake 100ms --retry auto --yes');
});

test('a change names a router that still rejects an earlier change of the files', async (t) => {
  const before = await stored();
  refused.set('s3', 10);
  await succeed(`${applyLine({ ...before, s3: 10 })} --stages none --i-understand ${cluster.name}`);
  const { output } = await eventually(
    async () => {
      const ran = await run(`${applyLine({ ...before, s3: 10, s1: 10 })} --dry-run`);
      return ran.output.includes('still reject') && ran;
    },
    { what: 'the warning' },
  );
  t.regex(output, /still reject earlier changes of these files: s3 \(config s3\)/);
  t.notRegex(await succeed(`${applyLine(before)} --stages none --i-understand ${cluster.name} --wait`), /still reject/);
});

test('a run without changes fails only for a router of its own files', async (t) => {
  const theirs = applyLine({ other: 1 }, 'theirs');
  await succeed(theirs);
  refused.set('other', 1);
  await setOnline([...liveSites, 'other']);
  t.regex((await run(theirs)).output, /change-rejected/);
  t.regex(await succeed(all(4)), /not waiting for .*other/);
});

test('a large correction begins at once on the canary that has failed', async (t) => {
  await succeed('rollout policy set --stages 10,100% --bake 1ms --yes');
  await succeed(applyLine({ ...withVersion(liveConfigs, 4), s9: 6 }));
  await succeed('rollout policy set --stages 1,100% --bake 1h --yes');
  refused.set('s9', 7);
  t.regex((await run(applyLine({ ...withVersion(liveConfigs, 4), s9: 7 }))).output, /rollout-failed/);
  t.like(JSON.parse(await succeed(`${all(8)} --dry-run --json`)).stages[0], { routers: ['s9'] });
});
