/** Which configs a rejection names after a restart. */
import test from 'ava';
import { contentOf } from '../../../../../../messaging/clients/router/config/config-store.js';
import { ConfigVersions } from '../../../../../../messaging/clients/router/config/config-versions.js';
import type { ModelView } from '../../../../../../messaging/clients/router/model-view.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 1 } as const;
const types = ['a', 'b'];
const content = (a: number, b: number) => contentOf({ a: { n: a }, b: { n: b } });
const get = (kind: string, id: string) => ({
  kind,
  id,
  version: 1,
  spec: kind === 'router' ? { configs: types } : { type: id, data: { n: 2 } },
});

for (const [title, good, latest, named] of [
  ['the config that differs from the last good data', content(1, 2), null, ['a']],
  ['the config that differs from the data on probation', content(1, 1), content(2, 1), ['b']],
  ['the config that was on probation', content(2, 1), content(2, 2), ['b']],
  ['all configs if none has changed', content(2, 2), null, types],
  ['all configs if none has run', null, null, types],
] as const)
  test(`after a restart, a rejection names ${title}`, (t) => {
    const model = { get } as unknown as ModelView;
    const versions = new ConfigVersions({
      types,
      router: 'edge',
      model,
      held: { holdOf: () => undefined, release: () => undefined },
      clock: new ManualClock(),
      onProgress() {},
      onRejected() {},
    });
    versions.settle(versions.follow(position, { good, latest }).key, { reason: 'bad' });
    t.deepEqual(
      versions
        .report()
        .rejected.map(({ id }) => id)
        .sort(),
      [...named],
    );
  });
