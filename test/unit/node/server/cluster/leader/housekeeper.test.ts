import test from 'ava';
import { contentsBytesMax } from '../../../../../../messaging/contents/blocks.js';
import { Housekeeper } from '../../../../../../node/server/cluster/leader/housekeeper.js';
import { Model } from '../../../../../core/model/support.js';
import { fakeContext } from '../../../../../support/context.js';

test('the alarm about stored files is raised from 80 % of their limit, and ends below that', (t) => {
  const { store } = new Model();
  const context = fakeContext({ storage: { model: store } });
  const keeper = new Housekeeper(context, { replica: { propose: () => t.fail() } });
  const raised = [0.79, 0.81, 0.5].map((share) => {
    store.contents.totalBytes = () => share * contentsBytesMax;
    keeper.updateCapacityAlarm();
    return context.alarms.list().map(({ code }) => code);
  });
  t.deepEqual(raised, [[], ['contents-nearly-full'], []]);
});
