import test from 'ava';
import { checkWrite } from '../../../console/change/write/dialogs.js';
import { callQuorate, productDefaults, quorateOn } from '../../support/cli.js';
import { eventually } from '../../support/wait.js';
import { fileOf, fleet, ids, routersWith, startPolicyFleet } from './policy-fleet.js';

const { cluster, api, quorate, override, ports, leader, lastChange, end } = await startPolicyFleet(2);
test.after.always(end);
const refused = { code: 'policy-violation' };

test.serial('without a policy, a command that stops routers warns, and does not count them as applied', async (t) => {
  await eventually(async () => (await leader()).rolloutPolicy === null, { what: 'the feature rollout-policy' });
  await quorate(`apply -f ${fleet(80)} --wait`);
  const { code, stdout, stderr } = await quorate(`apply -f ${fileOf(...routersWith(''))} --wait`);
  t.is(code, 0);
  t.regex(stderr, /STOPS 3 online routers/);
  t.regex(stdout, /^ {2}3 stopped serving$/m);
});

test.serial(
  'a policy lets routers get their first config, and refuses every command that stops them all',
  async (t) => {
    t.regex((await quorate('rollout policy set --stages 1 --bake 1h --as alice')).stdout, /1 online router may be/);
    t.regex((await quorate(`apply -f ${fleet(80)} --wait`)).stdout, /3 applied/);
    const before = await lastChange();
    const [bare, disabled] = [fileOf(...routersWith('')), fileOf(...routersWith('disabled: true'))];
    for (const line of [
      `apply -f ${bare}`,
      `apply -f ${bare} --stages 100%`,
      `model update -f ${disabled}`,
      `model undo ${before} --yes`,
    ])
      t.regex((await quorate(line)).stderr, /3 online routers.*policy-violation.*Nothing was changed/s, line);
    await t.throwsAsync(api.request('model.undo', { change: before }), refused);
    const write = { kind: 'config', id: 'web', patch: { spec: { data: {} } } };
    await t.throwsAsync(api.request('model.update', write), refused);
    await t.throwsAsync(api.request('model.update', write, { overridePolicy: 'other' }), { code: 'not-confirmed' });
    const plan = { stages: [ids], writes: [{ ...write, stage: 1, type: 'updated' as const, version: 1 }] };
    await t.throwsAsync(
      api.request('rollout.start', { id: crypto.randomUUID(), title: 'web', input: '', bakeMs: 3_600_000, plan }),
      refused,
    );
    t.regex(
      (await quorate(`apply -f ${fleet(81)} --bake 1s --dry-run`)).stderr,
      new RegExp(`bake time is shorter.*${override}`, 's'),
    );
    t.is(await lastChange(), before);
  },
);

test.serial('an override writes at once, and shows in the history', async (t) => {
  t.regex((await quorate(`model update config web --set data.port=81 --wait ${override}`)).stdout, /3 applied/);
  t.is((await quorate('model history')).stdout.match(/policy overridden/g)?.length, 1);
});

test.serial('the command in a refusal works, and an undo takes the stages of the policy', async (t) => {
  await quorate('rollout policy set --stages 1 --bake 100ms');
  const { stderr } = await quorate(`apply -f ${fleet(82)} --stages none`);
  const advised = await callQuorate(/Do it in stages: quorate (.*)/.exec(stderr)?.[1]?.split(' ') ?? [], {
    timeoutMs: 90_000,
  });
  t.regex(advised.stdout, /stage 1 of 2.*is complete/s, advised.stderr);
  const undone = await quorate(`model undo ${await lastChange()} --yes`);
  t.regex(undone.stdout, /stage 1 of 2.*is complete/s, undone.stderr);
  t.deepEqual([...ports.values()], [81, 81, 81]);
  t.regex(undone.stdout + undone.stderr, /Undo: updated config web: (?!.*next)/);
  t.like((await api.request('model.history', { limit: 1 })).changes, [{ counts: [{ kind: 'config', count: 1 }] }]);
});

test.serial('a restore keeps the policy, and a new leader knows which routers count', async (t) => {
  await quorate(`model update router edge-3 --set configs=[] ${override}`);
  const { path } = await api.request('snapshot.create', {}, { node: 'leader' });
  await quorate('model update router edge-3 --set configs=[web]');
  await quorate('rollout policy set --stages 1 --bake 1h');
  await quorate(`model update config web --set data.port=83 ${override}`);
  t.regex(
    (await quorate(`restore ${path} --dry-run`)).stdout,
    /1 online router would stop serving \(edge-3\);\s+2 online routers/,
  );
  const restored = await quorate(`restore ${path} --yes ${override}`);
  t.is(restored.code, 0, restored.stderr);
  t.regex((await quorate('rollout policy show')).stdout, /^Rollout policy: stages 1,100%, bake 60 min.*alice set/s);
  const strip = (id: string) => api.request('model.update', { kind: 'router', id, patch: { spec: { configs: [] } } });
  await strip('edge-1');
  const before = await api.request('members.list', {});
  const moved = await quorate(`members transfer ${before.members.find(({ id }) => id !== before.leader)?.id} --yes`);
  t.is(moved.code, 0, moved.stderr);
  await t.throwsAsync(strip('edge-2'), { ...refused, message: /edge-1 still counts/ });
  const author = { access: async () => 'admin' as const, hasStaticKey: false };
  const { version } = (await api.request('model.get', { kind: 'router', id: 'edge-2' })).entity;
  const { forbidden } = await checkWrite(
    { client: api, author, signal: new AbortController().signal },
    { verb: 'model.update', params: { kind: 'router', id: 'edge-2', version, patch: { spec: { configs: [] } } } },
  );
  t.regex(forbidden ?? '', /still counts for another .*Try again after that time$/);
  await quorate('rollout policy clear');
  await t.notThrowsAsync(strip('edge-2'));
});

test.serial('default stages print each updated router, and refuse an update that takes their configs', async (t) => {
  await quorate(`apply -f ${fleet(84)} --wait`);
  await quorate('model create config --name other --set type=web.v1 --set data.port=85');
  const defaults = fileOf('rollout: {stages: 1, bake: 0s}');
  const update = (configs: string, flags = '', ...more: string[]) =>
    quorateOn(cluster, { env: productDefaults })(
      `model update -f ${fileOf(...routersWith(`configs: [${configs}]`), ...more)} --config ${defaults} --wait --json${flags}`,
    );
  const linesOf = ({ stdout }: { stdout: string }) =>
    stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  t.like(
    linesOf(await update('other', ' --request-id reassign-1')),
    ids.map((id) => ({ entity: { id }, rollout: { stages: [1, 2] } })),
  );
  await quorate(`model update router ${ids[0]} --set configs=[web] --wait`);
  t.like(linesOf(await update('other', ' --request-id reassign-1'))[0], { entity: { spec: { configs: ['web'] } } });
  t.like(
    JSON.parse((await update('web', ' --stages 1')).stdout).entities,
    ids.map((id) => ({ id })),
  );
  t.is((await update('', ' --stages 1')).code, 1);
  t.regex((await update('')).stderr, /--stages none/);
  t.regex((await update('', '', '{kind: config, name: other, spec: {data: {port: 86}}}')).stderr, /--stages none/);
  t.like(
    linesOf(await update('', ' --stages none')),
    ids.map((id) => ({ entity: { id } })),
  );
});

test.serial('a policy reads `all` as 100%', async (t) => {
  t.regex((await quorate('rollout policy set --stages all')).stderr, /limits nothing/);
  t.regex((await quorate('rollout policy set --stages 1,25%,all')).stdout, /stages 1,25%,100%,/);
});
