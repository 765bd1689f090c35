/** The pages of a router and of a config show which change the routers run. */
import test from 'ava';
import { open } from '../../../../../console/tui/state/input/navigation.js';
import { reduce } from '../../../../../console/tui/state/reduce.js';
import type { RunningConfig } from '../../../../../messaging/wire/schemas/running-configs.js';
import { answerOf, at, healthyState, stateAfter, tick } from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';

const change = { id: 'c', position: at(7), at: 0, by: 'ci', message: '9c20d1a Open later' };
const row: RunningConfig = { type: 'web.v1', config: 'web', change, state: 'gone-back', routers: ['edge-1'] };

test('the page of a router asks for its configs, and ignores the answer about another', (t) => {
  const healthy = healthyState();
  const router = healthy.routers.views[0]?.id ?? '';
  const [opened, first] = open(healthy, { screen: 'router', router });
  const [asking, effects] = reduce(opened, tick(opened.now + 1));
  t.true(JSON.stringify([first, effects]).includes(JSON.stringify({ configs: { router } })));
  const answered = (about: string) =>
    stateAfter(
      asking,
      answerOf(
        'routers.list',
        { verb: 'routers.list', params: { configs: { router: about } } },
        { routers: [], more: false, configs: { rows: [row] } },
      ),
    );
  t.regex(frameOf(answered(router)), /web +gone back; r7@\d "9c20d1a Open later" by ci/);
  t.notRegex(frameOf(answered('other')), /Open later/);
  t.deepEqual(answered(router).routers, asking.routers);
});
