/** The rollout policy in the console. */
import test from 'ava';
import { beginUndo } from '../../../console/tui/state/actions/undo.js';
import { reduceAll } from '../../../console/tui/state/reduce.js';
import type { State } from '../../../console/tui/state/state.js';
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import { config } from '../rollout/support.js';
import { healthyState, keys, stateAfter } from './fixtures.js';
import { frameOf } from './frame.js';

function under(rolloutPolicy: NodeStatus['rolloutPolicy']): State {
  const state = healthyState();
  const nodes = [...state.nodes].map(
    ([id, each]) => [id, { ...each, status: { ...each.status, rolloutPolicy } }] as const,
  );
  return { ...state, nodes: new Map(nodes) };
}
const policy = { stages: '2,100%', bakeMs: 5_000, spread: 'site' };

test('the Rollout screen shows the policy, or that there is none', (t) => {
  const frame = (state: State) => frameOf(stateAfter(state, ...keys('f')));
  t.regex(frame(under(policy)), /Rollout policy: stages 2,100%, bake 5 s, spread site/);
  t.regex(frame(under(null)), /No rollout policy/);
  t.notRegex(frame(under(undefined)), /policy/);
});

test('an undo that exceeds the policy leads to its stages', (t) => {
  const [asking, [effect]] = beginUndo(under(policy), 'r9@1', false);
  if (effect?.type !== 'request' || effect.request.verb !== 'model.plan-undo') return t.fail('no plan is asked for');
  const { request } = effect;
  t.true(request.params.writes);
  const position = { timeline: { id: 'one', epoch: 1 }, indexType: 'raft', index: 9 } as const;
  const change = {
    position,
    requestId: 'a',
    by: 'ann',
    at: 0,
    type: 'updated' as const,
    entity: config('web', 81),
    counts: [],
  };
  const writes = [{ type: 'updated' as const, kind: 'config', id: 'web', patch: {} }];
  const plan = { change, counts: [], steps: [], obstacles: [], mayRun: true, position, writes };
  const answered = (exceedsPolicy: boolean) =>
    reduceAll(asking, [
      { type: 'answer', verb: 'model.plan-undo', request, outcome: { ok: true, value: { ...plan, exceedsPolicy } } },
    ]);
  t.is(answered(false)[0].view.overlay?.kind, 'undo');
  const [staging, effects] = answered(true);
  t.like(effects[0], { type: 'plan-stages', edit: { undo: writes }, sizes: [{ amount: 2 }], bakeMs: 5_000 });
  t.regex(frameOf(staging), /Roll out the undo of r9@1/);
});
