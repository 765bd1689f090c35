import test from 'ava';
import { contentsBytesMax } from '../../../../../../messaging/contents/blocks.js';
import { baselineGates, featureGates } from '../../../../../../messaging/wire/feature-gates.js';
import { supportedVersions } from '../../../../../../messaging/wire/protocol.js';
import { Housekeeper } from '../../../../../../node/server/cluster/leader/housekeeper.js';
import { Model } from '../../../../../core/model/support.js';
import { fakeContext } from '../../../../../support/context.js';
import { storeTree } from '../../../../../support/trees.js';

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

test('unused contents are freed only once the whole baseline is raised', (t) => {
  const [model, packed] = [new Model(), new Map<string, Uint8Array>()];
  storeTree({ unused: 'text' }, packed);
  const member = { id: 'a', name: 'a', version: 'test', protocol: supportedVersions, addresses: [], addedAt: 1 };
  model.apply({ type: 'member.describe', member }, { type: 'content.put', blocks: [...packed.values()], at: 1 });
  const context = fakeContext({ storage: { model: model.store } });
  context.clock.now = () => Date.UTC(2027, 0);
  let proposals = 0;
  const keeper = new Housekeeper(context, { replica: { propose: () => void proposals++ } });
  for (const gate of baselineGates) {
    keeper.look();
    t.is(proposals, 0, gate);
    model.apply({ type: 'gate.raise', gate, version: featureGates[gate].since, at: 1 });
  }
  keeper.look();
  t.is(proposals, 1);
});
