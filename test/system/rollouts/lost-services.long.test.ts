/** Every command says if routers lose services, and no writer takes all services from several routers unasked. */

import test from 'ava';
import * as fc from 'fast-check';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { bySpecification } from '../../support/parts.js';
import { drawn } from '../../support/texts.js';
import { eventually } from '../../support/wait.js';
import { fileOf, routersWith, startPolicyFleet } from './policy-fleet.js';

const { cluster, api, quorate, override, lastChange, end } = await startPolicyFleet(1);
test.after.always(end);
const access = (role: string) =>
  `{kind: policy, name: all, spec: {type: Dial, identityRoles: ["#all"], serviceRoles: ["#all"], routerRoles: ["#${role}"]}}`;
const apply = (role: string, policies = [access('edge')]) =>
  `apply --applyset fleet --prune --yes -f ${fileOf('{kind: service, name: shop}', ...policies, ...routersWith(`roleAttributes: [${role}]`))}`;
const all = ['edge-1', 'edge-2', 'edge-3'];
const lostServices = { routers: all, cutOff: all, services: ['shop'] };
const plain = quorateOn(cluster, { env: productDefaults });
const program = createApiClient({ connection: cluster.connection, cluster: cluster.name, from: 'program' });
const json = async (line: string) => JSON.parse((await quorate(`${line} --json`)).stdout);

test.before(async () => {
  await quorate(apply('edge'));
  await eventually(async () => (await api.request('routers.rollout', { prompt: true })).counts.applied === 3, {
    what: 'reports',
  });
});

const harmful = [
  apply('edge', []),
  apply('egde'),
  'model delete policy all --yes',
  'model delete service shop --yes',
  'model update policy all --set routerRoles=["#egde"]',
];

for (const [name, setting, wayOut] of [
  ['the default policy', 'clear', '--stages none'],
  ['a stored policy', 'set --stages 1,100% --bake 1ms', override],
] as const)
  test.serial(`under ${name}, a command takes all services from several routers only with ${wayOut}`, async (t) => {
    await quorate(`rollout policy ${setting}`);
    for (const line of harmful) {
      const before = await lastChange();
      t.regex((await plain(line)).stderr, /WITHOUT ANY SERVICE.*Nothing was changed.*Check the roles/s, line);
      t.is(await lastChange(), before);
      t.like(JSON.parse((await plain(`${line} ${wayOut} --json`)).stdout), { lostServices }, line);
      t.like(await plain(apply('edge')), { code: 0 });
    }
    t.regex((await plain(`model undo ${await lastChange()} --yes`)).stderr, /WITHOUT ANY SERVICE.*error/s);
    const typo = { kind: 'policy', id: (await api.request('model.get', { kind: 'policy', name: 'all' })).entity.id };
    await t.throwsAsync(program.request('model.delete', typo), { code: 'policy-violation' });

    for (const harmless of [apply('edge, eu'), apply('rim', [access('rim')]), apply('edge')])
      t.like(JSON.parse((await plain(`${harmless} --json`)).stdout), { lostServices: undefined, notes: [] });
    t.like(await json('model update router edge-2 --set roleAttributes=[]'), { lostServices: { cutOff: ['edge-2'] } });
    await quorate(apply('edge'));
  });

test.serial('the leader refuses a drawn write exactly if it leaves several routers without a service', async (t) => {
  await quorate('rollout policy clear');
  await quorate(`${apply('edge', [])}`);
  for (const [at, id] of all.entries())
    await api.request('model.update', {
      kind: 'router',
      id,
      patch: { spec: { roleAttributes: [at ? 'shop' : 'hub'] } },
    });
  const policy = fc.record({
    kind: fc.constant('policy'),
    id: fc.constantFrom('p1', 'p2'),
    spec: fc.record({
      type: fc.constant('Dial'),
      routerRoles: fc.constantFrom(['#all'], ['#shop'], ['#hub'], ['@edge-2']),
      serviceRoles: fc.constantFrom(['#x'], ['#y'], ['#x', '#y']),
    }),
  });
  const spec = fc.record({ roleAttributes: fc.subarray(['x', 'y']) });
  const service = fc.record({ kind: fc.constant('service'), id: fc.constantFrom('s1', 's2'), spec });
  const outcomes = new Set<boolean>();
  const property = fc.asyncProperty(fc.oneof(policy, service), fc.boolean(), async ({ kind, id, spec }, deletes) => {
    const before = await cluster.modelOf('n1');
    const held = before.find((each) => each.id === id);
    if (held === undefined) return void (await program.request('model.create', { kind, id, name: id, spec }));
    const rest = before.filter((each) => each !== held);
    const after = deletes ? rest : [...rest, { ...held, spec: { ...held.spec, ...spec } }];
    const serves = (model: readonly Entity[], router: string) =>
      bySpecification(model, router).some((each) => each.kind === 'service');
    const isHarmful = all.filter((router) => serves(before, router) && !serves(after, router)).length > 1;
    const write = deletes
      ? program.request('model.delete', { kind, id })
      : program.request('model.update', { kind, id, patch: { spec } });
    const code = await write.then(
      () => undefined,
      (error: unknown) => toQuorateError(error).code,
    );
    t.is(code, isHarmful ? 'policy-violation' : undefined);
    outcomes.add(isHarmful);
  });
  await fc.assert(property, drawn(200));
  t.is(outcomes.size, 2);
});
