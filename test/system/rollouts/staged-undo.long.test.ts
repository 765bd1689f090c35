/** `model undo` has stages, and only routers that have nothing to lose go beside its canary. */
import test, { type ExecutionContext } from 'ava';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { eventually } from '../../support/wait.js';
import { fleet, ids, startPolicyFleet } from './policy-fleet.js';

/** The routers have moved from port 80 to 81. */
async function movedFleet(t: ExecutionContext, hasPolicy: boolean) {
  t.timeout(180_000);
  /** The port with which each router is unhealthy. */
  const dead = new Map<string, number>();
  const world = await startPolicyFleet(1, { health: (port, id) => !dead.has(id) || dead.get(id) !== port });
  t.teardown(world.end);
  for (const port of [80, 81]) await world.quorate(`apply -f ${fleet(port)} --wait`);
  if (hasPolicy) await world.quorate('rollout policy set --stages 1,100% --bake 100ms');
  world.loaded.length = 0;
  const quorate = quorateOn(world.cluster, { timeoutMs: 90_000, env: productDefaults });
  const line = `model undo ${await world.lastChange()} --yes${hasPolicy ? '' : ' --bake 100ms'}`;
  return { ...world, dead, undo: (flags = '') => quorate(line + flags) };
}

for (const hasPolicy of [false, true]) {
  const how = hasPolicy ? 'under a policy' : 'by default';

  test(`${how}, data that no longer works reaches one router`, async (t) => {
    const { dead, undo, loaded } = await movedFleet(t, hasPolicy);
    for (const id of ids) dead.set(id, 80);
    t.regex((await undo()).stderr, /stopped and undone; 2 routers never had the change/);
    t.deepEqual([...new Set(loaded.map(([id]) => id))], ['edge-1']);
  });

  for (const [ill, stages] of [
    [['edge-3'], [['edge-1', 'edge-3'], ['edge-2']]],
    [ids, [ids]],
  ] as const)
    test(`${how}, ${ill.length} unhealthy of 3 routers get the undo with the first stage`, async (t) => {
      const { dead, undo, leader, ports } = await movedFleet(t, hasPolicy);
      for (const id of ill) dead.set(id, 81);
      await eventually(async () => (await leader()).routers.unhealthy?.count === ill.length, { what: 'the harm' });
      const planned: { routers: string[] }[] = JSON.parse((await undo(' --dry-run --json')).stdout).stages;
      t.deepEqual<unknown, unknown>(
        planned.map(({ routers }) => routers),
        stages,
      );
      const { code, stderr } = await undo();
      t.deepEqual([code, ...ports.values()], [0, 80, 80, 80], stderr);
    });
}
