/** Every command says if routers lose services, and under a policy `apply` tries that on one router first. */
import test from 'ava';
import { eventually } from '../../support/wait.js';
import { fileOf, routersWith, startPolicyFleet } from './policy-fleet.js';

const { api, quorate, lastChange, end } = await startPolicyFleet(1);
test.after.always(end);
const access = (role: string) =>
  `{kind: policy, name: all, spec: {type: Dial, identityRoles: ["#all"], serviceRoles: ["#all"], routerRoles: ["#${role}"]}}`;
const apply = (role: string, policies = [access('edge')]) =>
  `apply --applyset fleet --prune --yes -f ${fileOf('{kind: service, name: shop}', ...policies, ...routersWith(`roleAttributes: [${role}]`))}`;
const all = ['edge-1', 'edge-2', 'edge-3'];
const lostServices = { routers: all, cutOff: all, services: ['shop'] };
const json = async (line: string) => JSON.parse((await quorate(`${line} --json`)).stdout);

test.before(async () => {
  await quorate(apply('edge'));
  await eventually(async () => (await api.request('routers.rollout', { prompt: true })).counts.applied === 3, {
    what: 'reports',
  });
  await quorate('rollout policy set --stages 1,100% --bake 1ms');
});

test.serial('apply gives stages only to routers that lose all services through their own change', async (t) => {
  const typo = await json(`${apply('egde')} --dry-run`);
  t.deepEqual(typo.stages, [{ routers: ['edge-1'] }, { routers: ['edge-2', 'edge-3'] }]);
  t.deepEqual(typo.lostServices, lostServices);
  t.like(await json(`${apply('edge', [])} --dry-run`), { stages: undefined, lostServices });
  for (const harmless of [apply('edge, eu'), apply('rim', [access('rim')])])
    t.like(await json(`${harmless} --dry-run`), { stages: undefined, lostServices: undefined, notes: [] });
});

test.serial('a command that cannot use stages warns and writes', async (t) => {
  for (const line of [
    apply('edge', []),
    `${apply('egde')} --stages none`,
    'model delete policy all --yes',
    'model delete service shop --yes',
    'model update policy all --set routerRoles=["#egde"]',
  ]) {
    t.like(await json(line), { lostServices }, line);
    await quorate(apply('edge'));
    const undo = await quorate(`model undo ${await lastChange()} --dry-run`);
    t.regex(undo.stderr, /takes 1 service \(shop\) from 3 routers .* WITHOUT ANY SERVICE/, line);
  }
  t.like(await json('model update router edge-2 --set roleAttributes=[]'), { lostServices: { cutOff: ['edge-2'] } });
});
