/** Staged rollouts in the console: the offer after an edit, the Rollout screen, and the abort. */
import test from 'ava';
import type { PreparedEdit } from '../../../../../../console/change/write/dialogs.js';
import { beginUpdate, changeOf } from '../../../../../../console/tui/state/actions/change.js';
import { beginRolloutAction } from '../../../../../../console/tui/state/actions/stages.js';
import { rolloutRows } from '../../../../../../console/tui/state/lists/rollout-rows.js';
import type { Message } from '../../../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { placeOf, type State } from '../../../../../../console/tui/state/state.js';
import { parseStages } from '../../../../../../messaging/rules/rollout/stage-sizes.js';
import type { Entity } from '../../../../../../messaging/wire/schemas/model.js';
import {
  answerOf,
  at,
  healthyState,
  keys,
  stateAfter,
  typing,
  validAnswer,
  validated,
} from '../../../../../ui/console/fixtures.js';
import {
  afterRollout,
  following,
  rejectingState,
  stagedRollout,
  stagedView,
  watchingStages,
} from '../../../../../ui/console/fleet-fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const config: Entity = {
  ...{ kind: 'config', id: 'web', name: 'web', version: 3, createdAt: 0, updatedAt: 0 },
  ...{ tags: {}, spec: { type: 'web.v1', data: { port: 80 } } },
};
const prepared: PreparedEdit = {
  steps: [],
  planned: {
    plan: { stages: [['edge-1'], ['edge-2', 'edge-3']], writes: [] },
    unstaged: [],
    unable: ['edge-3'],
    unhealthy: [],
    stopped: [],
  },
  input: '',
  bakeMs: 30_000,
};

function editing(given: State): readonly [State, Message] {
  const [state] = beginUpdate(given, config);
  const dialog = changeOf(state);
  const value = dialog?.text.replace('port: 80', 'port: 81') ?? '';
  return [state, { type: 'edited', number: dialog?.number ?? 0, outcome: { ok: true, value } }];
}

test('an edit of a config offers stages, which start only after the name is typed', (t) => {
  const edited = validated(stateAfter(...editing(healthyState())));
  t.regex(frameOf(edited), /ctrl-t to roll it out in stages/u);
  const [planning, [plan]] = reduceAll(edited, keys('ctrl-t'));
  t.like(plan, { type: 'plan-stages', edit: { id: 'web', version: 3, patch: { spec: { data: { port: 81 } } } } });
  const number = planning.count;
  const shown = stateAfter(planning, { type: 'stages-planned', number, outcome: { ok: true, value: prepared } });
  t.regex(frameOf(shown), /2 stages \(1 \+ 2 routers\), bake time 30/u);
  t.is(changeOf(stateAfter(shown, ...keys('esc')))?.text, changeOf(edited)?.text, 'the edit is kept');
  t.deepEqual(reduceAll(shown, keys('enter'))[1], []);
  const [sending, effects] = reduceAll(shown, [...typing('update web'), ...keys('enter')]);
  t.deepEqual(effects, [{ type: 'start-rollout', number, prepared }]);
  const [started, more] = reduceAll(sending, [
    { type: 'rollout-started', number, outcome: { ok: true, value: stagedRollout } },
  ]);
  t.is(placeOf(started).screen, 'rollout');
  t.deepEqual(more.at(-1), { type: 'drive-rollout', rollout: stagedRollout });
});

test('an edit that needs the default stages leads to them without a key, and any other does not', (t) => {
  const [state, message] = editing({ ...healthyState(), stageDefaults: { sizes: parseStages('2'), bakeMs: 5 } });
  t.is(reduceAll(state, [message, validAnswer(state)])[1][1], undefined);
  t.like(reduceAll(state, [message, validAnswer(state, { needsStages: true })])[1][1], {
    type: 'plan-stages',
    sizes: [{ amount: 2 }],
    bakeMs: 5,
  });
});

const watching = (view = stagedView): State => watchingStages(rejectingState(), view);

test('the Rollout screen shows the stages and the bake time left, and says if the rollout was interrupted', (t) => {
  t.regex(frameOf(watching()), /stage 2 of 3: {2}● 1 router {2}▶ 1 router {2}· 3 routers[\s\S]*baking, 42.* left/u);
  t.deepEqual(
    rolloutRows(watching()).map(({ id, state }) => `${id} ${state}`),
    ['edge-2 received', 'edge-1 applied', 'edge-3 waiting', 'edge-4 waiting', 'edge-7 waiting'],
  );
  t.regex(frameOf(watching({ ...stagedView, driven: false })), /Paused by an interruption/u);
  const rollout = { ...stagedRollout, passed: 2, drive: { timeoutMs: 1, untilStage: 2 } };
  t.regex(frameOf(watching({ ...stagedView, rollout })), /Paused: the stage has passed/u);
  const dated = { ...rollout, passedAt: watching(stagedView).now - 300_000 };
  t.regex(frameOf(watching({ ...stagedView, rollout: dated })), /Paused \(5 min so far\)/u);
});

test('the Rollout screen lists the routers that return to the stable data', (t) => {
  const rollout = { ...stagedRollout, stage: 0, returning: ['edge-1'] };
  const frame = frameOf(watching({ ...stagedView, rollout, progress: null }));
  t.regex(frame, /returning to the stable data.*: edge-1[\s\S]*edge-1 .*returns to the stable data/u);
});

test('the undo key aborts a staged rollout, after the name of the cluster is typed', (t) => {
  const asking = stateAfter(watching(), ...keys('u'));
  t.regex(frameOf(asking), /Abort the rollout of config web-proxy[\s\S]*2 routers/u);
  const [, effects] = reduceAll(asking, [...typing(`abort ${asking.cluster}`), ...keys('enter')]);
  t.like(effects[0], { request: { verb: 'rollout.end', params: { id: stagedRollout.id, as: 'undone' } } });
});

test('a promotion is judged before its dialog, at the confirmation, and by the leader', (t) => {
  const sick = structuredClone(stagedView);
  Object.assign(sick.progress?.routers ?? {}, {
    unhealthy: { count: 1, routers: [{ router: 'edge-1', reason: 'down' }] },
  });
  const [refused] = beginRolloutAction(watching(sick), 'promote');
  t.is(refused.view.overlay, null);
  t.regex(frameOf(refused), /health check fails on edge-1: down/u);

  const [asking] = beginRolloutAction(watching(), 'promote');
  const confirming = [...typing(`promote ${asking.cluster}`), ...keys('enter')];
  t.like(reduceAll(asking, confirming)[1][0], { request: { params: { as: 'completed', unlessFailing: true } } });
  const [late, effects] = reduceAll({ ...asking, rollout: watching(sick).rollout }, confirming);
  t.deepEqual(effects, []);
  t.regex(frameOf(late), /not done[\s\S]*health check fails on edge-1[\s\S]*Abort the rollout/u);
});

test('the screen names routers that have fallen ill without the change, and a promotion warns of them', (t) => {
  const view = structuredClone(stagedView);
  Object.assign(view.progress?.routers ?? {}, { fallenIll: { count: 1, routers: ['edge-7'] } });
  t.regex(frameOf(watching(view)), /left; 1 unhealthy without the change \(edge-7\)/u);
  t.regex(frameOf(beginRolloutAction(watching(view), 'promote')[0]), /may have harmed other routers: 1 unhealthy/u);
  t.notRegex(frameOf(beginRolloutAction(watching(), 'promote')[0]), /may have harmed/u);
});

test('the undo key does nothing on the Rollout tab once the rollout has ended', (t) => {
  const ended = (['undone', 'completed'] as const).map((state) => afterRollout({ state }));
  for (const state of [...ended, healthyState()]) {
    const [after, effects] = reduceAll(following(state), keys('u'));
    t.deepEqual([after.view.overlay, effects], [null, []]);
    t.regex(frameOf(after), /no unfinished rollout[\s\S]*:changes/u);
  }
});

test('a failed rollout keeps its badge and its cause, and its undo does not look like a success', (t) => {
  t.regex(frameOf(afterRollout()), / f✖1/u);
  const undo = frameOf(following(afterRollout(), stagedView.progress?.routers));
  t.regex(undo, /failed in stage 2 of 3: edge-2: port 8443 is in use[\s\S]*1 as before/u);
  t.notRegex(undo, /█|applied/u);
  t.regex(frameOf(following(afterRollout({ position: at(5) }))), /failed in stage 2[\s\S]*Newest change/u);
  t.notRegex(frameOf(watchingStages(afterRollout())), /failed|Rollout ✖/u, 'the next rollout replaces it');
  t.notRegex(frameOf(afterRollout({ state: 'completed' })), /Rollout ✖/u);
});

test('the stages and the bake time can be changed, and are planned again before the confirmation', (t) => {
  const planning = stateAfter(validated(stateAfter(...editing(healthyState()))), ...keys('ctrl-t'));
  const entered = (stages: string, bake: string) =>
    reduceAll(planning, [
      ...[stages, bake].flatMap((text) => [...keys('tab', 'ctrl-u'), ...typing(text)]),
      ...keys('enter'),
    ]);
  t.like(entered('2,site=lab', '5m')[1], [
    { type: 'plan-stages', sizes: [{ amount: 2 }, { type: 'selector' }], bakeMs: 300_000 },
  ]);
  for (const [stages, bake, problem] of [
    ['5,2', '1s', /not larger/u],
    ['none', '1s', /return to your edit/u],
    ['1', '5', /needs a unit/u],
    ['1', '2d', /at most 1d/u],
  ] as const) {
    const [state, effects] = entered(stages, bake);
    t.deepEqual(effects, []);
    t.regex(frameOf(state), problem);
  }
});

test('an edit that is outdated when its stages are planned is merged, and a conflict needs a decision', (t) => {
  const planning = stateAfter(validated(stateAfter(...editing(healthyState()))), ...keys('ctrl-t'));
  const outcome = { ok: false, error: { code: 'version-mismatch', message: 'changed', remedy: '' } } as const;
  const reading = stateAfter(planning, { type: 'stages-planned', number: planning.count, outcome }, ...keys('r'));
  const merged = (data: object): State => {
    const entity = { ...config, version: 4, spec: { ...config.spec, data } };
    const request = { verb: 'model.get', params: { kind: 'config', id: 'web' } } as const;
    return stateAfter(reading, answerOf('model.get', request, { entity, position: at(9) }));
  };
  t.like(changeOf(merged({ port: 80, workers: 4 }))?.document, { spec: { data: { port: 81, workers: 4 } } });
  const conflict = merged({ port: 90, workers: 4 });
  t.regex(frameOf(conflict), /spec\.data\.port\s+before: 80\s+theirs: 90\s+yours: 81/u);
  t.deepEqual(reduceAll(conflict, keys('r'))[1], []);
  const params = { version: 4, patch: { spec: { data: { port: 81, workers: 4 } } } };
  t.like(reduceAll(conflict, keys('o'))[1], [{ type: 'check-write', write: { params } }]);
});
