/**
 * Gives the entities of a load the same order on every controller, and checks whether a router already has the first of
 * them. A load can then continue although the controller that began it is gone.
 */

import { memoized } from '../../../../../messaging/util/memoize.js';
import { byKindAndId } from '../../../../../messaging/wire/model/entity-hash.js';
import { formatSum, sumOf } from '../../../../../messaging/wire/model/entity-sum.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { ReceivedPages } from '../../../../../messaging/wire/schemas/router.js';
import { serviceLimits as limits } from '../limits.js';
import type { Layer } from './layers.js';
import { inSlices, runInSlices, type Work } from './slices.js';

export const inPageOrder = memoized((layer: Layer) => runInSlices(mergeSort(layer)));

function* mergeSort(layer: Layer): Work<Layer> {
  if (layer.length <= limits.sliceEntities) {
    yield layer.length;
    return layer.toSorted(byKindAndId);
  }
  const left = yield* mergeSort(layer.slice(0, layer.length >> 1));
  const right = yield* mergeSort(layer.slice(left.length));
  const merged: Entity[] = [];
  let taken = 0;
  for (const entity of left) {
    for (let other = right[taken]; other !== undefined && byKindAndId(other, entity) < 0; other = right[++taken])
      if (merged.push(other) % limits.sliceEntities === 0) yield limits.sliceEntities;
    if (merged.push(entity) % limits.sliceEntities === 0) yield limits.sliceEntities;
  }
  return merged.concat(right.slice(taken));
}

const stride = 8;

/** The sums of the first 0, `stride`, 2 × `stride`, … entities. They are shared, because many loads break off together. */
const runningSums = memoized(async (layer: Layer) => {
  const sums = [0n];
  let sum = 0n;
  let count = 0;
  await inSlices(layer, (entity) => {
    sum += sumOf([entity]);
    if (++count % stride === 0) sums.push(sum);
  });
  return sums;
});

/** Whether the layers begin with exactly the entities that the router has received. */
export async function beginWith(layers: readonly Layer[], received: ReceivedPages): Promise<boolean> {
  let sum = 0n;
  let left = received.entities;
  for (const layer of layers) {
    const count = Math.min(left, layer.length);
    const strides = Math.floor(count / stride);
    if (strides > 0) sum += (await runningSums(layer))[strides] ?? 0n;
    sum += sumOf(layer.slice(strides * stride, count));
    left -= count;
  }
  return left === 0 && formatSum(sum) === received.entitiesSum;
}
