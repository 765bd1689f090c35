/** The rollout policy in the console. */
import test from 'ava';
import { entityYaml } from '../../../../../../console/model-files/entity-document.js';
import { beginUpdate } from '../../../../../../console/tui/state/actions/change.js';
import { beginUndo } from '../../../../../../console/tui/state/actions/undo.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../../../messaging/wire/schemas/status.js';
import { config } from '../../../../../system/rollouts/plan-fixtures.js';
import { healthyState, keys, stateAfter, typing } from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

function under(rolloutPolicy: NodeStatus['rolloutPolicy']): State {
  const state = healthyState();
  const nodes = [...state.nodes].map(
    ([id, each]) => [id, { ...each, status: { ...each.status, rolloutPolicy } }] as const,
  );
  return { ...state, nodes: new Map(nodes) };
}
const policy = { stages: '2,100%', bakeMs: 5_000, spread: 'site' };

function requestAfter(state: State, confirmation: string) {
  const [, effects] = reduceAll(state, [...typing(confirmation), ...keys('enter')]);
  return effects.find((effect) => effect.type === 'request')?.request;
}

function edited(forbidden?: string): State {
  const [state] = beginUpdate(under(policy), config('web', 81));
  const [number, reach] = [state.count, { concerned: ['a', 'b', 'c'], routers: 3, forbidden }];
  return stateAfter(
    state,
    { type: 'edited', number, outcome: { ok: true, value: entityYaml(config('web', 82)) } },
    { type: 'write-checked', number, outcome: { ok: true, value: reach } },
    {
      type: 'stages-planned',
      number: number + 1,
      outcome: { ok: false, error: new QuorateError('check-failed').toWire() },
    },
  );
}

test('an edit within the policy can be saved without stages, and without an override', (t) => {
  t.regex(frameOf(edited()), /save without stages/);
  t.like(requestAfter(stateAfter(edited(), ...keys('esc')), 'update web'), {
    verb: 'model.update',
    overridePolicy: undefined,
  });
});

test('an edit that exceeds the policy is saved at once only by an override', (t) => {
  const staging = edited('this changes 3 routers');
  t.notRegex(frameOf(staging), /save without stages/);
  const returned = stateAfter(staging, ...keys('esc'));
  const { cluster } = returned;
  t.regex(frameOf(returned), /This changes 3 routers\. In an emergency/);
  for (const usual of ['update web', 'web', cluster]) t.is(requestAfter(returned, usual), undefined);
  t.like(requestAfter(returned, `override ${cluster}`), { verb: 'model.update', overridePolicy: cluster });
});

test('the Rollout screen shows a policy that is set', (t) => {
  const frame = (state: State) => frameOf(stateAfter(state, ...keys('f')));
  t.regex(frame(under(policy)), /Rollout policy: stages 2,100%, bake 5 s, spread site/);
  t.notRegex(frame(under(null)), /policy/);
  t.notRegex(frame(under(undefined)), /policy/);
});

test('an undo that exceeds the policy leads to its stages', (t) => {
  const [asking, [effect]] = beginUndo(under(policy), 'r9@1', false);
  if (effect?.type !== 'request' || effect.request.verb !== 'model.plan-undo') return t.fail('no plan is asked for');
  const { request } = effect;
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
  const steps = [
    { type: 'updated' as const, kind: 'config', id: 'web', before: config('web', 81), after: config('web', 80) },
  ];
  const plan = { change, counts: [], steps, obstacles: [], mayRun: true, position, writes };
  const answered = (exceedsPolicy: boolean) =>
    reduceAll(asking, [
      { type: 'answer', verb: 'model.plan-undo', request, outcome: { ok: true, value: { ...plan, exceedsPolicy } } },
    ]);
  t.is(answered(false)[0].view.overlay?.kind, 'undo');
  const [staging, effects] = answered(true);
  t.like(effects[0], { type: 'plan-stages', edit: { plan: { writes } }, sizes: [{ amount: 2 }], bakeMs: 5_000 });
  t.regex(frameOf(staging), /Roll out the undo of r9@1/);
  const returned = stateAfter(staging, ...keys('esc'));
  t.regex(frameOf(returned), /policy forbids this undo/);
  t.is(requestAfter(returned, `undo ${returned.cluster}`), undefined);
  t.like(requestAfter(returned, `override ${returned.cluster}`), { overridePolicy: returned.cluster });
  t.like(requestAfter(answered(false)[0], `undo ${returned.cluster}`), {
    verb: 'model.undo',
    overridePolicy: undefined,
  });
});
