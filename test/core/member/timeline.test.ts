import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { createTimeline, createTimelineUnasked } from '../../../node/member/start/timeline.js';
import { checkoutRoot } from '../../support/checkout.js';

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

test('no source file in node/ computes an epoch itself', (t) => {
  const sources = readdirSync(join(checkoutRoot, 'node'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  );
  t.true(sources.length > 50);
  const makers = sources.filter((name) =>
    // Matches an epoch that is computed locally instead of being passed in, such as `epoch: 1`, `epoch + 1` or `epoch += 1`.
    /epoch['"]?\s*:\s*(\d|\w+\s*\+)|epoch\s*\+/.test(readFileSync(join(checkoutRoot, 'node', name), 'utf8')),
  );
  t.deepEqual(makers, []);
});
