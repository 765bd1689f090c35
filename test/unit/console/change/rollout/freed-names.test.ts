/** A rename that frees a name must not hold back the routers that need the new config of that name. */
import test from 'ava';
import * as fc from 'fast-check';
import { assignStages, placeSteps } from '../../../../../console/change/rollout/plan/stage-plan.js';
import { drawn } from '../../../../support/texts.js';
import { changeOf, config, router } from '../../../../system/rollouts/plan-fixtures.js';

const ids = [...'abcde'];
const before = ids.flatMap((id) => [config(id, 80), router(id, [id])]);

test("a router gets a config that takes its predecessor's name in its own stage", async (t) => {
  const property = fc.property(fc.shuffledSubarray(ids, { minLength: 2 }), fc.subarray(ids), (order, reused) => {
    const changed = order.flatMap((id) => [
      ...(reused.includes(id) ? [{ ...config(id, 80), name: `${id}-replaced` }] : []),
      { ...config(`${id}.v2`, 81), ...(reused.includes(id) && { name: id }) },
      router(id, [`${id}.v2`]),
    ]);
    const writes = assignStages(
      placeSteps(changeOf(before, changed)),
      order.map((id) => [id]),
    );
    t.deepEqual(
      writes.filter(({ kind }) => kind === 'router').map(({ stage }) => stage),
      order.map((_, at) => at + 1),
    );
  });
  await fc.assert(property, drawn(100));
});

test('a rename with new data is not written first, although it frees a name', (t) => {
  const changed = [
    { ...config('a', 81), name: 'earlier' },
    { ...config('next', 80), name: 'a' },
  ];
  t.deepEqual(placeSteps(changeOf(before, changed))[0]?.placement, { type: 'own', router: 'a' });
});
