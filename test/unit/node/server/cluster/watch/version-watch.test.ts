/** When the alarm for members without a common protocol version is raised and cleared. */
import test from 'ava';
import { VersionWatch } from '../../../../../../node/server/cluster/watch/versions.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';

function watching(protocol: { readonly min: number; readonly max: number }) {
  let now = 0;
  const context = fakeContext({ clock: clockAt(() => now), protocol, state: { clusterId: () => 'cluster-one' } });
  const { alarms } = context;
  const watch = new VersionWatch(context);
  const says = (theirs: { readonly min: number; readonly max: number }, clusterId = 'cluster-one'): void =>
    watch.heard({ ...nodeStatus('n2', 'member', null), clusterId, protocol: theirs });
  return {
    watch,
    says,
    pass: (ms: number) => {
      now += ms;
    },
    alarms: () => alarms.list().map(({ code, message, remedy }) => ({ code, message, remedy })),
  };
}

test('a member without a common protocol version raises an alarm that says which version to install where', (t) => {
  const { watch, alarms } = watching({ min: 16, max: 17 });
  watch.refused('n2', { min: 14, max: 15 });
  watch.refused('n2', { min: 14, max: 15 });
  t.is(alarms().length, 1);
  t.like(alarms()[0], { code: 'unsupported-version' });
  t.regex(alarms()[0]?.message ?? '', /n2 supports protocol versions 14 to 15, and n1 supports 16 to 17/);
  t.regex(alarms()[0]?.remedy ?? '', /on n2 .* version 16;/);
  watch.refused('n3', { min: 19, max: 19 });
  t.regex(alarms()[1]?.remedy ?? '', /on n1 .* version 19;/);
});

test('a member below the floor raises the alarm, although its status shares versions with this one', (t) => {
  const { says, alarms } = watching({ min: 1, max: 14 });
  says({ min: 1, max: 13 });
  t.regex(alarms()[0]?.remedy ?? '', /stop no other member: install 0\.13\.0 on n1/);
  says({ min: 1, max: 14 });
  t.deepEqual(alarms(), []);
});

test('the version alarm ends when the member returns with a compatible version, or is silent for a minute', (t) => {
  const { watch, says, pass, alarms } = watching({ min: 1, max: 1 });
  says({ min: 2, max: 2 });
  t.is(alarms().length, 1);
  says({ min: 1, max: 2 });
  t.deepEqual(alarms(), []);
  watch.refused('n3', { min: 2, max: 2 });
  pass(60_001);
  says({ min: 1, max: 2 });
  t.deepEqual(alarms(), []);
});

test('the protocol versions of other clusters raise no alarm', (t) => {
  const { says, alarms } = watching({ min: 1, max: 1 });
  says({ min: 2, max: 2 }, 'another-cluster');
  t.deepEqual(alarms(), []);
});
