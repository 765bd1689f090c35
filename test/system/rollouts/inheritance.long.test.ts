/** However often later commits replace a rollout, untried data reaches only its canary, and an undo takes it all back. */
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { drawn } from '../../support/texts.js';
import { eventually } from '../../support/wait.js';
import { fileOf, ids, startPolicyFleet } from './policy-fleet.js';

const stable = 80;
/** For each site, its port and the name of its config. */
type Sites = readonly (readonly [port: number, config: string])[];
const sitesWith = (...ports: number[]): Sites => ports.map((port, at) => [port, `site-${at + 1}`]);

const filesOf = (sites: Sites): string =>
  fileOf(
    '{kind: configType, name: web.v1, spec: {schema: {}}}',
    ...new Set(
      sites.map(
        ([port, name]) => `{kind: config, id: ${name}, name: ${name}, spec: {type: web.v1, data: {port: ${port}}}}`,
      ),
    ),
    ...sites.map(([, name], at) => `{kind: router, id: ${ids[at]}, name: ${ids[at]}, spec: {configs: [${name}]}}`),
  );

async function startSites(t: ExecutionContext) {
  t.timeout(240_000);
  const dead = new Set<unknown>();
  const world = await startPolicyFleet(1, { health: (port) => !dead.has(port) });
  t.teardown(world.end);
  const { api, cluster, loaded, ports } = world;
  const quorate = quorateOn(cluster, { timeoutMs: 90_000, env: productDefaults });
  const view = () => api.request('rollout.get', { details: true });
  async function apply(sites: Sites, flags: string) {
    const ended = await quorate(`apply -f ${filesOf(sites)} ${flags}`);
    t.is(ended.code, 0, ended.stdout + ended.stderr);
    return ended;
  }
  await apply(sitesWith(stable, stable, stable), '--stages none');
  loaded.length = 0;
  return {
    ...world,
    ...{ quorate, dead, view, apply },
    /** Starts a rollout that stays in its first stage. */
    async commit(sites: Sites, flags = '') {
      await apply(sites, `--bake 1h --detach ${flags}`.trim());
      await eventually(async () => (await view()).progress?.state === 'baking', { what: 'the first stage' });
    },
    exposed: () => [...new Set(loaded.flatMap(([id, port]) => (port === stable ? [] : id)))],
    async allAreStable() {
      await eventually(() => ids.every((id) => ports.get(id) === stable), { what: 'the stable data everywhere' });
      t.like(await quorate(`diff -f ${filesOf(sitesWith(stable, stable, stable))}`), { code: 0 });
      loaded.length = 0;
    },
  };
}

for (const policy of [false, true])
  test(`harm that begins after several replacements reaches one site${policy ? ', under a policy' : ''}`, async (t) => {
    const { quorate, dead, view, commit, exposed, allAreStable, loaded } = await startSites(t);
    if (policy) await quorate('rollout policy set --stages 1,25%,100% --bake 1h');
    for (const last of [81, 82, 83]) await commit(sitesWith(81, 81, last));
    t.deepEqual((await view()).details?.stages, [['edge-1'], ['edge-2'], ['edge-3']]);
    t.is(loaded.filter(([, port]) => port === 81).length, 1, 'the canary has loaded its data once');
    dead.add(81);
    const { stderr } = await quorate('rollout status --watch');
    t.regex(stderr, /the rollout was undone: .*edge-1/);
    t.deepEqual(exposed(), ['edge-1']);
    await allAreStable();
  });

test('a harmless replacement completes, and tells the command that followed the earlier rollout', async (t) => {
  const { quorate, view, apply, ports } = await startSites(t);
  const earlier = quorate(`apply -f ${filesOf(sitesWith(81, 81, 81))} --bake 1h`);
  await eventually(async () => (await view()).progress?.state === 'baking', { what: 'the first stage' });
  const { stderr, stdout } = await apply(sitesWith(81, 81, 82), '--bake 100ms');
  t.regex(stderr, /replaces the rollout of .* which is moving/);
  t.regex(stdout, /stage 1 of 3: edge-1\n/);
  t.deepEqual(
    ids.map((id) => ports.get(id)),
    [81, 81, 82],
  );
  t.regex((await earlier).stderr, /has replaced this one, with other values \(rollout-failed\)/);
});

test('a site keeps the values of the last files, although an earlier replacement had planned others', async (t) => {
  const { commit, apply, ports } = await startSites(t);
  await commit(sitesWith(81, 81, 81), '--stages 2');
  await commit(sitesWith(82, 82, 82));
  await apply(sitesWith(82, 81, 83), '--bake 100ms');
  t.deepEqual(
    ids.map((id) => ports.get(id)),
    [82, 81, 83],
  );
});

test('drawn commits that replace one another expose one site, and an abort takes them all back', async (t) => {
  const { quorate, view, commit, exposed, allAreStable } = await startSites(t);
  // A site gets new data in its own config, or another config. Each commit names all configs, and may reorder the stages.
  const site = fc.tuple(fc.constantFrom(81, 82), fc.boolean());
  const commits = fc.array(fc.tuple(fc.tuple(site, site, site), fc.constantFrom('', '', '--stages @edge-3')), {
    minLength: 2,
    maxLength: 4,
  });
  let [round, replaced] = [0, 0];
  const property = fc.asyncProperty(commits, async (all) => {
    round += 1;
    for (const [at, [sites, flags]] of all.entries()) {
      const [first] = all[0] ?? [];
      const own = sites.map(
        ([port], place) =>
          [place === 2 ? 90 + at : port, `site-${place + 1}${first?.[place]?.[1] ? `-${round}` : ''}`] as const,
      );
      await commit(own, flags);
      replaced += Number((await view()).rollout?.replaced !== undefined);
    }
    t.is(exposed().length, 1, JSON.stringify(all));
    t.like(await quorate('rollout abort --yes'), { code: 0 });
    await allAreStable();
  });
  await fc.assert(property, { ...drawn(6), endOnFailure: true });
  t.true(replaced >= round);
});

test('the leader puts the canary first in a plan that ignores it, and refuses an outdated plan', async (t) => {
  const { api, quorate, view, commit } = await startSites(t);
  const early = (await api.request('routers.rollout', {})).position;
  await commit(sitesWith(81, 81, 81));
  const replaces = (await view()).rollout?.id;
  async function start(stages: string[][], more = {}) {
    const writes = await Promise.all(
      stages.flatMap((routers, at) =>
        routers.map(async (router) => {
          const { kind, id, version } = (
            await api.request('model.get', { kind: 'config', id: router.replace('edge', 'site') })
          ).entity;
          return {
            stage: at + 1,
            type: 'updated',
            kind,
            id,
            version,
            patch: { spec: { data: { port: 82 } } },
          } as const;
        }),
      ),
    );
    const params = { id: newRequestId(), title: 'config site', input: '', bakeMs: 1, replaces };
    return api.request('rollout.start', { ...params, plan: { stages, writes }, ...more });
  }
  const stages = [['edge-2'], ['edge-3']];
  await t.throwsAsync(start(stages), { code: 'rollout-running' });
  await t.throwsAsync(start(stages, { plannedAt: early }), { code: 'version-mismatch' });
  await quorate('rollout pause');
  await t.throwsAsync(start([['edge-2'], ['edge-1']]), { message: /does not begin with the routers/ });
  await start(stages);
  t.deepEqual((await view()).details?.stages, [['edge-1'], ...stages]);
});
