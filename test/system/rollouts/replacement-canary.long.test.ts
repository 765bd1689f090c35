/** Under a policy, and with the default stages, the replacement of a paused rollout has a canary too. */
import test, { type ExecutionContext } from 'ava';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { fleet, startPolicyFleet } from './policy-fleet.js';

/** A rollout from port 80 to 81 has reached edge-1 and edge-2, and is paused. */
async function pausedRollout(t: ExecutionContext, hasPolicy = true) {
  t.timeout(240_000);
  /** The port with which each router is unhealthy. */
  const dead = new Map<string, number>();
  const { cluster, quorate, loaded, end } = await startPolicyFleet(1, {
    health: (port, id) => !dead.has(id) || dead.get(id) !== port,
  });
  t.teardown(end);
  await quorate(`apply -f ${fleet(80)} --wait`);
  if (hasPolicy) await quorate('rollout policy set --stages 1,2 --bake 1s');
  await quorate(`apply -f ${fleet(81)} --stages 1,2 --bake 1s --until-stage 2`);
  loaded.length = 0;
  const portsOf = (router: string) => loaded.flatMap(([each, port]) => (each === router ? [port] : []));
  return { cluster, quorate, dead, portsOf };
}

test('harmful data reaches only the canary', async (t) => {
  const { quorate, dead, portsOf } = await pausedRollout(t);
  t.regex((await quorate(`apply -f ${fleet(80)} --dry-run`)).stdout, /2 stages \(2 \+ 1 routers\)/);
  dead.set('edge-1', 82);
  const { stdout, stderr } = await quorate(`apply -f ${fleet(82)}`);
  t.regex(stdout, /first returned to the stable data.*: edge-2/);
  t.regex(stderr, /stopped and undone/);
  t.deepEqual([portsOf('edge-1')[0], portsOf('edge-2'), portsOf('edge-3')], [82, [80], []]);
});

test('harmful data reaches only the canary with the default stages too', async (t) => {
  const { cluster, dead, portsOf } = await pausedRollout(t, false);
  dead.set('edge-1', 82);
  const quorate = quorateOn(cluster, { timeoutMs: 90_000, env: productDefaults });
  t.regex((await quorate(`apply -f ${fleet(82)} --bake 1s`)).stderr, /stopped and undone/);
  t.deepEqual([portsOf('edge-1')[0], portsOf('edge-2'), portsOf('edge-3')], [82, [80], []]);
});

test('a router that fails with the stable data keeps serving, and joins the first stage', async (t) => {
  const { quorate, dead, portsOf } = await pausedRollout(t);
  dead.set('edge-2', 80);
  const { code, stdout, stderr } = await quorate(`apply -f ${fleet(82)}`);
  t.is(code, 0, stderr);
  t.regex(stdout, /adding the routers that fail with the stable data: edge-2/);
  t.deepEqual([portsOf('edge-1'), portsOf('edge-2'), portsOf('edge-3')], [[82], [80, 81, 82], [82]]);
  t.regex((await quorate('model history --json')).stdout, /undo_[\w-]+-auto/);
});
