import test from 'ava';
import { createTimeline, createTimelineUnasked } from '../../../../../node/member/start/timeline.js';

test('the first timeline of a cluster has epoch 1', (t) => {
  t.is(createTimeline([]).epoch, 1);
});

test('a new timeline has a higher epoch than all of its predecessors', (t) => {
  const before = [
    { id: 'a', epoch: 3 },
    { id: 'b', epoch: 7 },
    { id: 'c', epoch: 5 },
  ];
  t.deepEqual(
    createTimeline(before, () => 'new'),
    { id: 'new', epoch: 8 },
  );
});

test('a timeline created without asking other members skips epochs, to exceed those it may not know of', (t) => {
  const known = { id: 'a', epoch: 3 };
  let unheard = known;
  for (let restores = 0; restores < 500; restores += 1) unheard = createTimeline([unheard]);
  t.true(createTimelineUnasked([known]).epoch > unheard.epoch);
  t.is(createTimelineUnasked([known], () => 'new').epoch, 1003);
});

test('two timelines with the same predecessor have different ids', (t) => {
  const before = [{ id: 'a', epoch: 1 }];
  const [one, other] = [createTimeline(before), createTimeline(before)];
  t.is(one.epoch, other.epoch);
  t.not(one.id, other.id);
});
