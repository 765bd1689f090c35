/** A config is taken from several routers only with `--allow-removal`, and then in stages. Real controllers and router clients. */

import test from 'ava';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { fileOf, fleet, ids, routersWith, startPolicyFleet } from './policy-fleet.js';

const world = await startPolicyFleet(1, { health: () => true });
const { quorate, lastChange, ports } = world;
const plain = quorateOn(world.cluster, { env: productDefaults, timeoutMs: 90_000 });
const stripped = fileOf(...routersWith('configs: []'));
test.after.always(world.end);

for (const policy of ['clear', 'set --stages 1,100% --bake 50ms'])
  test.serial(`after \`policy ${policy}\`, the flag that the refusal names removes a config in stages`, async (t) => {
    await quorate('rollout policy clear');
    await quorate(`apply -f ${fleet(80)} --wait`);
    await quorate(`rollout policy ${policy}`);
    const before = await lastChange();
    const line = `apply -f ${stripped} --bake 50ms`;
    t.regex((await plain(line)).stderr, /`--allow-removal web`, which keeps the stages/);
    t.like(await plain(`${line} --allow-removal wbe`), { code: 1 });
    const disabled = fileOf(...routersWith('configs: [], disabled: true'));
    t.like(await plain(`apply -f ${disabled} --allow-removal web`), { code: 1 });
    t.is(await lastChange(), before);

    t.like(await plain(`${line} --allow-removal web --until-stage 1`), { code: 0 });
    t.deepEqual([...ports.values()].sort(), [80, 80, undefined]);
    t.like(await plain('rollout resume'), { code: 0 });
    t.deepEqual([...ports.values()], [undefined, undefined, undefined]);
    t.like(await plain(`${line} --allow-removal web`), { code: 0 }, 'a pipeline repeats the command');
  });

test.serial('a removal has a canary of its own beside new data, and a type names all its configs', async (t) => {
  await quorate('rollout policy clear');
  const own = (id: string, port: number) => `{kind: config, name: ${id}, spec: {type: web.v1, data: {port: ${port}}}}`;
  const router = (id: string, configs = id) => `{kind: router, name: ${id}, spec: {configs: [${configs}]}}`;
  await quorate(`apply --wait -f ${fileOf(...ids.flatMap((id) => [own(id, 1), router(id)]))}`);
  const files = fileOf(own('edge-1', 2), router('edge-2', ''), router('edge-3', ''));
  const { stdout } = await plain(`apply -f ${files} --allow-removal web.v1 --stages 1,100% --dry-run --json`);
  t.like(JSON.parse(stdout), { stages: ids.map((id) => ({ routers: [id] })) });
});
