import { join } from 'node:path';
import test from 'ava';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fileOf, fleet, ids, startPolicyFleet } from './policy-fleet.js';

const { api, quorate, override, ports, routers, leader, lastChange, end } = await startPolicyFleet(1);
test.after.always(end);
test.before(async () => {
  await eventually(async () => (await leader()).rolloutPolicy === null, { what: 'the feature rollout-policy' });
  await succeed(`apply -f ${fleet(80)} --wait`);
  await succeed('rollout policy set --stages 1 --bake 200ms');
});

async function succeed(line: string): Promise<string> {
  const { code, stdout, stderr } = await quorate(line);
  if (code !== 0) throw new Error(`${line}: ${stdout}${stderr}`);
  return stdout + stderr;
}
const state = async () => (await api.request('rollout.get', {})).rollout?.state;
const pause = (file = fleet(99)) => succeed(`apply -f ${file} --until-stage 1`);
const tagged = (names: readonly string[]): string =>
  fileOf(
    '{kind: config, name: web, spec: {type: web.v1, data: {port: 99}}}',
    ...names.map((id) => `{kind: router, id: ${id}, name: ${id}, tags: {rack: a}, spec: {configs: [web]}}`),
  );

test.serial('a dry run, a refused change and an unrelated change abort nothing', async (t) => {
  await pause();
  t.regex(
    (await quorate('model update config web --set data.port=82')).stderr,
    new RegExp(`rollout-running.*${override}`, 's'),
  );
  t.regex(await succeed(`apply -f ${fleet(82)} --dry-run ${override}`), /first aborts the rollout of config web/);
  t.regex((await quorate(`model update config web --set colour=red ${override}`)).stderr, /invalid-entity/);
  t.regex((await quorate(`model delete config web --yes ${override}`)).stderr, /rollout-running/);
  await succeed(`model update router edge-3 --tag site=a ${override}`);
  t.is(await state(), 'running');
  await succeed('rollout abort');
});

test.serial('an override aborts the rollout in its way, and makes its change', async (t) => {
  for (const [line, port] of [
    [`apply -f ${fleet(82)}`, 82],
    [`apply -f ${fleet(82)}`, 82],
    ['model update config web --set data.port=83', 83],
    ['model undo LAST --overwrite --yes', 82],
  ] as const) {
    const last = await lastChange();
    await pause();
    t.regex(await succeed(`${line.replace('LAST', last)} ${override}`), /config web .* was aborted and undone/);
    t.is(await state(), 'undone');
    await eventually(() => [...ports.values()].every((each) => each === port), { what: `port ${port}` });
  }
});

test.serial('files that a rollout is about to depart from do not count as unchanged', async (t) => {
  const exported = join(temporaryDirectory('export'), 'model.json');
  await succeed(`export -f ${exported}`);
  await pause();
  t.regex(await succeed('model history --limit 1'), /data.port 82 → 99 \(staged for 1 router/);
  await succeed('rollout abort');
  t.regex(await succeed('model history --limit 1'), /data.port 99 → 82 \(withdrawn from 1 router/);
  await pause(tagged(ids));
  const waiting = ids.find((id) => ports.get(id) !== 99);
  const unwritten = fileOf(`{kind: router, name: ${waiting}, spec: {configs: [web]}}`);
  const shared = fileOf('{kind: config, name: web, spec: {type: web.v1, data: {port: 82}}}');
  const lines = ['diff', 'model update'].flatMap((verb) => [shared, unwritten].map((file) => `${verb} -f ${file}`));
  const imported = await quorate(`import ${exported} --yes`);
  t.is(imported.code, 0, imported.stderr);
  t.regex(imported.stderr, /unfinished rollout/);
  for (const line of lines) {
    const { code, stderr } = await quorate(line);
    t.is(code, 1, line);
    t.regex(stderr, /unfinished rollout/, line);
  }
  t.regex((await quorate(`apply -f ${shared}`)).stderr, /rollout-running/, 'these files lack some of its entities');
  await succeed(`apply -f ${fleet(82)}`);
  await succeed(`diff -f ${fleet(82)} --routers`);
  t.false([...ports.values()].includes(99));
});

test.serial('a large change goes out under the policy, although most of it concerns no router', async (t) => {
  const large = Array.from(
    { length: 9 },
    (_, at) => `{kind: config, name: c${at}, spec: {type: web.v1, data: {text: ${'x'.repeat(60_000)}}}}`,
  );
  const all = ['{kind: config, name: web, spec: {type: web.v1, data: {port: 84}}}', ...large];
  const apply = `apply -f ${fileOf(...all)}`;
  const { code, stderr } = await quorate(apply);
  t.is(code, 0, stderr);
  t.notRegex(stderr, /warning/);
  await succeed(`diff -f ${fileOf(...all)}`);
});

test.serial('a canary that is retired as advised leaves a paused rollout intact', async (t) => {
  await pause(tagged(ids));
  const at = ids.findIndex((id) => ports.get(id) === 99);
  const retire = `routers retire ${ids[at]} --keep-key --yes`;
  t.regex(await succeed(retire), /Retire it before you stop it/);
  await eventually(async () => (await quorate(`${retire} --dry-run`)).code === 0, {
    what: 'the router to reappear',
    timeoutMs: 30_000,
  });
  await routers[at]?.close();
  await succeed(retire);
  t.regex(await succeed('rollout resume'), /is complete/);
});

test.serial('a deletion aborts the rollout only after its confirmation', async (t) => {
  const [id] = (await api.request('model.list', { kind: 'router' })).entities.map(({ id }) => id);
  await pause(
    fileOf(
      `{kind: router, id: ${id}, name: ${id}, spec: {configs: [web]}}`,
      '{kind: config, name: web, spec: {type: web.v1}}',
    ),
  );
  t.regex((await quorate(`model delete router ${id} ${override}`)).stderr, /not-confirmed/);
  t.is(await state(), 'running');
  t.regex(await succeed(`model delete router ${id} --yes ${override}`), /was aborted/);
});

test.serial(
  'the history keeps the author of a rollout that another operator continues, and who overrode the policy',
  async (t) => {
    await succeed(`apply -f ${fleet(70)} ${override} --stages 2,100% --bake 100ms --until-stage 1 --as ann`);
    await succeed('rollout resume --as ci');
    const { changes } = await api.request('model.history', { limit: 2 });
    t.deepEqual(
      changes.map(({ by, overridesPolicy = false }) => [by, overridesPolicy]),
      [
        ['ci', false],
        ['ann', true],
      ],
    );
  },
);
