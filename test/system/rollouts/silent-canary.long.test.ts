/** A change kills a router that was unhealthy before, so that nobody knows whether it has failed. */
import test from 'ava';
import { eventually } from '../../support/wait.js';
import { fleet, startPolicyFleet } from './policy-fleet.js';

let isHealthy = true;
const { api, quorate, routers, ports, leader, end } = await startPolicyFleet(1, { health: () => isHealthy });
test.after.always(end);

test('an unhealthy canary that falls silent stays the only one, also after an abort', async (t) => {
  await quorate(`apply -f ${fleet(80)} --wait`);
  await quorate('rollout policy set --stages 1 --bake 1m');
  isHealthy = false;
  await eventually(async () => (await leader()).routers.unhealthy?.count === 3, { what: 'three unhealthy routers' });
  const apply = `apply -f ${fleet(81)} --detach`;
  await quorate(apply);
  await eventually(() => ports.get('edge-1') === 81, { what: 'the change on the canary' });
  await routers[0]?.close();
  const progress = async () => (await api.request('rollout.get', {})).progress;
  await eventually(async () => /offline/.test((await progress())?.routers.unrecovered?.routers[0]?.reason ?? ''), {
    what: 'the canary to be named as offline',
  });
  t.is((await progress())?.state, 'waiting');
  await quorate('rollout abort --yes');
  t.regex((await quorate(apply)).stderr, /must first pass on edge-1/);
  t.deepEqual([ports.get('edge-2'), ports.get('edge-3')], [80, 80]);
});
