import test from 'ava';
import { recoverModel } from '../../../../node/model/recovery.js';
import { beginTimeline } from '../../../../node/model/timeline.js';
import { presentTransition, transitionBetween, transitionKey } from '../../../../node/model/transition.js';
import { initialConfiguration } from '../../../../node/raft/index.js';
import { MemoryModelStore } from '../../../support/memory-model-store.js';

test('a transition between timelines starts at the last change, and a recovery clears it', (t) => {
  const common = { clusterId: 'c', term: 1, configuration: initialConfiguration(['n1']) };
  const first = beginTimeline(undefined, { ...common, timeline: { id: 'a', epoch: 1 }, indexType: 'legacy', index: 0 });
  const before = { ...first, position: { ...first.position, index: 9 }, lastChangeIndex: 7 };
  const after = beginTimeline(before, { ...common, timeline: { id: 'b', epoch: 2 }, indexType: 'raft', index: 1 });
  const store = new MemoryModelStore();
  store.transaction(() => {
    store.putMeta(after);
    store.putRecord('transition', transitionKey, transitionBetween(before, after, []));
  });
  t.like(presentTransition(store), { from: { indexType: 'legacy', index: 7 }, to: { indexType: 'raft', index: 1 } });
  recoverModel(store, { nodeId: 'n1', timeline: { id: 'c', epoch: 3 }, index: 2, term: 2, leftBehind: [], now: 0 });
  t.is(presentTransition(store), undefined);
});
