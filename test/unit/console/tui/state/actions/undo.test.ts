/** Undoing a change in the console: nothing happens before the name of the cluster is typed. */
import test from 'ava';
import type { Request } from '../../../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import {
  answerOf,
  at,
  entityOf,
  healthyState,
  keys,
  pastChanges,
  size,
  typing,
  undoPlan,
  undoPlanThatFails,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';
import { scenes } from '../../../../../ui/console/scenes.js';

function press(state: State, ...given: Parameters<typeof reduceAll>[1]): readonly [State, readonly Request[]] {
  const [next, effects] = reduceAll(state, given);
  return [next, effects.flatMap((effect) => (effect.type === 'request' ? [effect.request] : []))];
}

test('undoing a change that was overwritten since requires accepting the overwrite and typing the cluster name', (t) => {
  const inTheWay = scenes['undo-in-the-way']?.(size);
  if (inTheWay === undefined) throw new Error('the scene is gone');
  t.deepEqual(
    press(inTheWay, ...keys('enter'))[1].filter(({ verb }) => verb === 'model.undo'),
    [],
  );

  const [asking, [asked]] = press(inTheWay, ...keys('o'));
  if (asked?.verb !== 'model.plan-undo') throw new Error('nothing was asked');
  t.deepEqual(asked.params, { change: 'r18190@1', only: false, overwrite: undoPlanThatFails.position.index });

  const [shown] = press(asking, answerOf('model.plan-undo', asked, undoPlan));
  const [wrong, none] = press(shown, ...typing('undo dem'), ...keys('enter'));
  t.deepEqual(none, []);
  const [undoing, [request]] = press(wrong, ...typing('o'), ...keys('enter'));
  if (request?.verb !== 'model.undo') throw new Error('nothing was undone');
  t.deepEqual(request.params, asked.params);

  const answer = answerOf('model.undo', request, { counts: undoPlan.counts, position: at(18_196) });
  const [done, more] = press(undoing, answer);
  const shop = { ...entityOf('router', 'shop'), spec: { window: '22:00-06:00 UTC' } };
  const [mayWait] = press({ ...undoing, routerEntities: { ...undoing.routerEntities, entities: [shop] } }, answer);
  t.notRegex(JSON.stringify(done.view.flash), /window/);
  t.regex(JSON.stringify(mayWait.view.flash), /A router with a window may wait for it/);
  t.is(done.view.overlay, null);
  t.regex(done.view.flash?.sentence ?? '', /^Undone in .*: updated 1 service\.$/);
  t.deepEqual(
    more.map(({ verb }) => verb),
    ['model.history'],
  );
});

test('the undo key acts on the change that the operator saw, and warns of a change that failed before', (t) => {
  const listing = (changes: typeof pastChanges) =>
    answerOf(
      'model.history',
      { verb: 'model.history', params: {} },
      { changes: [...changes], next: null, position: at(20_000), forgotten: at(0) },
    );
  const seen = { ...undoPlan.change, position: at(7) };
  const [listed] = press(healthyState(), ...typing(':changes'), ...keys('enter'), listing([seen]));
  const [asking, [asked]] = press(listed, listing([...pastChanges, seen]), ...keys('u'));
  if (asked?.verb !== 'model.plan-undo') throw new Error('nothing was asked');
  t.is(asked.params.change, 'r7@1');
  const failedBefore = [{ kind: 'config', id: 'web', message: 'It failed on edge-1' }];
  const [shown] = press(asking, answerOf('model.plan-undo', asked, { ...undoPlan, failedBefore }));
  t.regex(frameOf(shown), /▲ It failed on edge-1\s+▲ Without stages/u);
});
