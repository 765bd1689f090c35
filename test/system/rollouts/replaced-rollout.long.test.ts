/** `apply` with other files takes the place of a rollout that stands still. */
import test from 'ava';
import { eventually } from '../../support/wait.js';
import { fileOf, fleet, startPolicyFleet } from './policy-fleet.js';

/** The ports with which each router is unhealthy. */
const dead = new Map<string, readonly unknown[]>();
const { api, quorate, ports, loaded, leader, end } = await startPolicyFleet(1, {
  health: (port, id) => dead.get(id)?.includes(port) !== true,
});
test.after.always(end);

const record = async () => (await api.request('rollout.get', {})).rollout;
const stagedData = async () => (await api.request('model.get', { kind: 'config', id: 'web' })).entity.spec['next'];

/** From `port`, the next port mends edge-1 and fails on edge-2, so the rollout stands still in its second stage. */
async function haltAfter(port: number) {
  dead.set('edge-1', [port]).set('edge-2', [port + 1]);
  await eventually(async () => (await leader()).routers.unhealthy?.count === 1, { what: 'an unhealthy router' });
  const { stderr } = await quorate(`apply -f ${fleet(port + 1)} --stages @edge-1,2 --bake 1ms --json`);
  loaded.length = 0;
  return JSON.parse(stderr.slice(stderr.indexOf('{'))).error;
}

test.serial('the routers of a stalled rollout get the corrected data first, and never the old data', async (t) => {
  await quorate(`apply -f ${fleet(80)} --wait`);
  await quorate('rollout policy set --stages 1,2 --bake 1ms --retry manual');
  const error = await haltAfter(80);
  t.like(error, { code: 'rollout-failed', details: { rollout: { stage: 2, failedOn: ['edge-2'] }, restored: null } });

  const promotion = { id: error.details.rollout.id, as: 'completed', unlessFailing: true } as const;
  await t.throwsAsync(api.request('rollout.end', promotion), { code: 'check-failed', message: /edge-2/ });
  t.regex((await quorate('rollout promote --yes')).stderr, /edge-2.*nothing was changed.*\n.*--i-understand/);

  const partial = fileOf('{kind: router, id: edge-1, name: edge-1, spec: {configs: []}}');
  t.regex((await quorate(`apply -f ${partial} --stages 1`)).stderr, /rollout-running/);
  t.regex((await quorate('model update config web --set data.port=82')).stderr, /rollout-running/);
  const dry = await quorate(`apply -f ${fleet(82)} --dry-run`);
  t.regex(dry.stderr, /replaces the rollout of config web .* stands still/);
  t.regex(dry.stdout, /2 stages \(2 \+ 1 routers\)/);
  t.regex(dry.stdout, /untried data to 2 routers/);
  t.truthy((await record())?.halted);

  const { code, stdout, stderr } = await quorate(`apply -f ${fleet(82)}`);
  t.is(code, 0, stderr);
  t.deepEqual([...ports.values()], [82, 82, 82]);
  t.deepEqual(
    loaded.filter(([id]) => id === 'edge-1'),
    [['edge-1', 82]],
  );
  t.is(await stagedData(), undefined);
  const [, change] = /quorate model undo (\S+)/.exec(stdout) ?? [];
  const undo = await api.request('model.plan-undo', { change: change ?? '' });
  t.like(undo, { mayRun: true, steps: [{ after: { spec: { data: { port: 80 }, next: undefined } } }] });
  t.regex((await quorate(`apply -f ${fleet(81)}`)).stderr, /tried before.*--retry-failed/s);
});

test.serial('files with the earlier data replace it too, also without a policy or stages', async (t) => {
  await quorate('rollout policy clear');
  await haltAfter(82);
  dead.clear();
  const { code, stderr } = await quorate(`apply -f ${fleet(82)}`);
  t.is(code, 0, stderr);
  t.deepEqual([[...ports.values()], await stagedData()], [[82, 82, 82], undefined]);
});

test.serial('an abort of the replacement leaves no staged data', async (t) => {
  await quorate(`apply -f ${fleet(90)} --wait`);
  await haltAfter(90);
  t.regex((await quorate(`apply -f ${fleet(92)} --stages 1 --bake 1ms --until-stage 1`)).stdout, /is paused/);
  dead.clear();
  loaded.length = 0;
  await quorate('rollout abort --yes');
  t.deepEqual([loaded.map(([, port]) => port), await stagedData()], [[90, 90], undefined]);
});

test.serial('a promotion warns of routers that have become unhealthy without the change', async (t) => {
  await eventually(async () => (await leader()).routers.unhealthy === undefined, { what: 'healthy routers' });
  await quorate(`apply -f ${fleet(95)} --stages @edge-1 --bake 1ms --until-stage 1`);
  dead.set('edge-3', [90]);
  await eventually(async () => (await leader()).routers.unhealthy?.count === 1, { what: 'an unhealthy router' });
  t.regex((await quorate('rollout promote --yes')).stderr, /may have harmed other routers: 1 unhealthy .*edge-3/);
});
