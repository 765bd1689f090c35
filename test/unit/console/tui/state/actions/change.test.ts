/** Editing one entity: nothing is saved without confirmation, and no edit is lost on the way. */
import test from 'ava';
import { changeOf } from '../../../../../../console/tui/state/actions/change.js';
import type { Effect, Message, Request } from '../../../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import type { Entity } from '../../../../../../messaging/index.js';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import {
  answerOf,
  at,
  entityOf,
  healthyState,
  keys,
  services,
  stateAfter,
  typing,
  validated,
  withModel,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const billing = services[0] as Entity;
const yaml = (change: string): string =>
  `kind: service\nid: billing\nname: billing\ntags: { team: money, tier: "1" }\nspec:\n  roleAttributes: [internal]\n  ${change}\n`;

/** The state after the editor has saved `text`, and has saved it unchanged if it was opened again. */
function afterEditor(text: string, state: State = withModel(healthyState())): State {
  const editing = stateAfter(state, ...keys('e'));
  return validated(stateAfter(editing, edited(editing, text), edited(editing, text)));
}

function edited(state: State, text: string): Message {
  return { type: 'edited', number: changeOf(state)?.number ?? 0, outcome: { ok: true, value: text } };
}

function requestsOf(effects: readonly Effect[]): readonly Request[] {
  return effects.flatMap((effect) => (effect.type === 'request' ? [effect.request] : []));
}

function confirmed(state: State, words = 'update billing'): readonly [State, readonly Request[]] {
  const [after, effects] = reduceAll(state, [...typing(words), ...keys('enter')]);
  return [after, requestsOf(effects)];
}

function answered(state: State, outcome: { ok: true; value: unknown } | { ok: false; error: unknown }): State {
  const number = changeOf(state)?.number ?? 0;
  const request = {
    verb: 'model.update',
    number,
    requestId: 'x',
    params: { kind: 'service', id: 'billing', patch: {} },
  };
  return stateAfter(state, { type: 'answer', verb: 'model.update', request, outcome } as Message);
}

test('the edit key opens the entity as YAML in the editor, and sends no request', (t) => {
  const [state, effects] = reduceAll(withModel(healthyState()), keys('e'));
  const [effect] = effects;
  t.is(effect?.type, 'edit');
  t.regex(effect?.type === 'edit' ? effect.text : '', /name: billing\n/);
  t.is(changeOf(state)?.phase.step, 'editing');
  t.deepEqual(requestsOf(effects), []);
});

test('an edited entity is written once its name was typed, as a patch against the version that was read', (t) => {
  const shown = afterEditor(yaml('address: "billing.internal:9000"'));
  t.is(changeOf(shown)?.phase.step, 'shown');
  const [typo, none] = confirmed(shown, 'bill');
  t.deepEqual(none, []);
  t.regex(typo.view.flash?.sentence ?? '', /Type "update billing"/);
  const [, [request]] = confirmed(shown, 'update billing');
  t.deepEqual(confirmed(shown, 'billing')[1], [], 'the name without the action');
  t.deepEqual(confirmed(shown, 'delete billing')[1], []);
  t.is(request?.verb, 'model.update');
  t.like(request?.params, {
    kind: 'service',
    id: 'billing',
    version: 3,
    patch: { spec: { address: 'billing.internal:9000' } },
  });
});

test('a name that was pasted does not confirm', (t) => {
  const [, effects] = reduceAll(afterEditor(yaml('address: other')), [
    { type: 'paste', text: 'billing' },
    ...keys('enter'),
  ]);
  t.deepEqual(requestsOf(effects), []);
});

test('an entity left as it was is not written, and neither is one whose id was changed', (t) => {
  const same = afterEditor(yaml('address: "billing.internal:8443"'));
  t.is(changeOf(same), null);
  t.is(same.view.flash?.sentence, 'Nothing was changed.');
  const another = afterEditor(yaml('x: 1').replace('id: billing', 'id: other'));
  t.is(changeOf(another)?.phase.step, 'invalid');
});

test("invalid YAML is reopened in the editor with the operator's text", (t) => {
  const invalid = afterEditor('name: [billing');
  t.is(changeOf(invalid)?.phase.step, 'invalid');
  const [, effects] = reduceAll(invalid, keys('e'));
  t.is(effects[0]?.type === 'edit' ? effects[0].text : '', 'name: [billing');
});

test('an error opens the editor again with the right line, and an unchanged text gives up and is kept', (t) => {
  const editing = stateAfter(withModel(healthyState()), ...keys('e'));
  const saved = (text: string) => ({ ...edited(editing, text), keptIn: '/kept.yaml' });
  const [again, [effect]] = reduceAll(editing, [saved('name: billing\ntypo: 1\n')]);
  const text = effect?.type === 'edit' ? effect.text : '';
  t.is(text.split('\n')[Number(/because of line (\d+)/.exec(text)?.[1]) - 1], 'typo: 1');
  const [left, effects] = reduceAll(again, [saved(text), ...keys('esc')]);
  t.deepEqual(effects, []);
  t.regex(left.view.flash?.remedy ?? '', /apply -f \/kept\.yaml/);

  const [writing, [request]] = confirmed(validated(stateAfter(again, saved(yaml('address: other')))));
  const answer = { type: 'answer', verb: 'model.update', request, outcome: { ok: true, value: { entity: billing } } };
  t.deepEqual(reduceAll(writing, [answer as Message])[1].at(-1), { type: 'discard-edit', path: '/kept.yaml' });
});

test('after a version conflict, the edit is reapplied to the new version and must be confirmed again', (t) => {
  const [writing] = confirmed(afterEditor(yaml('address: mine')));
  const refused = answered(writing, { ok: false, error: new QuorateError('version-mismatch').toWire() });
  t.is(changeOf(refused)?.phase.step, 'refused');
  const [reading, effects] = reduceAll(refused, keys('r'));
  t.deepEqual(
    requestsOf(effects).map(({ verb }) => verb),
    ['model.get'],
  );
  const theirs = { ...billing, version: 4, tags: { ...billing.tags, team: 'theirs' } };
  const params = { kind: 'service', id: 'billing' };
  const again = validated(
    stateAfter(reading, answerOf('model.get', { verb: 'model.get', params }, { entity: theirs, position: at(18_191) })),
  );
  t.is(changeOf(again)?.phase.step, 'shown');
  t.is(changeOf(again)?.input.text, '', 'the name has to be typed again');
  const [, [request]] = confirmed(again);
  t.like(request?.params, { version: 4, patch: { spec: { address: 'mine' }, tags: undefined } });
});

test('a write that timed out is retried with the same request id', (t) => {
  const [writing, [first]] = confirmed(afterEditor(yaml('address: mine')));
  const refused = answered(writing, { ok: false, error: new QuorateError('timeout').toWire() });
  const [, effects] = reduceAll(refused, keys('r'));
  const [second] = requestsOf(effects);
  t.is(
    second !== undefined && 'requestId' in second ? second.requestId : '',
    first !== undefined && 'requestId' in first ? first.requestId : '-',
  );
});

test('a saved change is reported with its new version, and the dialog closes', (t) => {
  const [writing] = confirmed(afterEditor(yaml('address: mine')));
  const done = answered(writing, { ok: true, value: { entity: { ...billing, version: 4 }, position: at(18_191) } });
  t.is(changeOf(done), null);
  t.regex(done.view.flash?.sentence ?? '', /service billing changed in cluster demo, version 4/);
});

test('a locked console, or one that is cut off, edits nothing', (t) => {
  for (const state of [
    { ...withModel(healthyState()), locked: true },
    stateAfter(withModel(healthyState()), { type: 'connection', up: false }),
  ]) {
    const [after, effects] = reduceAll(state, keys('e'));
    t.is(changeOf(after), null);
    t.deepEqual(effects, []);
  }
  const shown = { ...afterEditor(yaml('address: mine')), locked: true };
  t.deepEqual(confirmed(shown)[1], []);
});

test("an entity is created from the editor's text, and a deletion requires typing `delete NAME`", (t) => {
  const open = stateAfter(withModel(healthyState()), ...keys(':'), ...typing('create service'), ...keys('enter'));
  const written = stateAfter(open, edited(open, 'kind: service\nname: wiki2\ntags: {}\nspec: {}\n'));
  const [, [create]] = confirmed(validated(written), 'create wiki2');
  t.like(create, { verb: 'model.create', params: { kind: 'service', name: 'wiki2' } });
  const deleting = stateAfter(
    withModel(healthyState()),
    ...keys(':'),
    ...typing('delete service billing'),
    ...keys('enter'),
  );
  t.deepEqual(confirmed(validated(deleting), 'billing')[1], []);
  const [, [gone]] = confirmed(validated(deleting), 'delete billing');
  t.like(gone, { verb: 'model.delete', params: { kind: 'service', id: 'billing', version: 3 } });
});

test('an answer for a dialog that was closed changes nothing', (t) => {
  const [writing] = confirmed(afterEditor(yaml('address: mine')));
  const number = changeOf(writing)?.number ?? 0;
  const closed = stateAfter(writing, ...keys('esc'));
  const request = {
    verb: 'model.update' as const,
    number,
    requestId: 'x',
    params: { kind: 'service', id: 'billing', patch: {} },
  };
  const late = stateAfter(closed, {
    type: 'answer',
    verb: 'model.update',
    request,
    outcome: { ok: true, value: { entity: entityOf('service', 'billing'), position: at(1) } },
  });
  t.is(changeOf(late), null);
});

test('an edit cannot be confirmed before it is validated, and every error offers the editor again', (t) => {
  const editing = stateAfter(withModel(healthyState()), ...keys('e'));
  const [checking, [check]] = reduceAll(editing, [edited(editing, yaml('address: mine'))]);
  t.like(check, { type: 'check-write', write: { params: { patch: { spec: { address: 'mine' } } } } });
  t.deepEqual(confirmed(checking)[1], []);
  for (const code of ['invalid-entity', 'version-mismatch', 'timeout'] as const) {
    const outcome = { ok: false, error: new QuorateError(code).toWire() } as const;
    const checked = { type: 'write-checked', number: checking.count, outcome } as const;
    t.is(reduceAll(checking, [checked])[1][0]?.type, code === 'invalid-entity' ? 'edit' : undefined);
    const failed = stateAfter(checking, checked, edited(editing, yaml('address: mine')), checked);
    t.regex(frameOf(failed), /Press e to open the editor again/u);
    t.like(reduceAll(failed, keys('e'))[1][0], { type: 'edit', text: yaml('address: mine') });
  }
});

test('a deletion says that it leaves the marked rows alone', (t) => {
  const state = stateAfter(withModel(healthyState()), ...keys('space', ':'), ...typing('delete'), ...keys('enter'));
  t.regex(state.view.flash?.sentence ?? '', /^This deletes only service \S+, not the marked rows/);
});

test('a document whose booleans the check has settled is checked again, and written as settled', (t) => {
  const editing = stateAfter(withModel(healthyState()), ...keys('e'));
  const checking = stateAfter(editing, edited(editing, yaml('data: { tls: False }')));
  const settled = { ...changeOf(checking)?.document, spec: { data: { tls: false } }, unquoted: [] };
  const number = changeOf(checking)?.number ?? 0;
  const [again, effects] = reduceAll(checking, [
    { type: 'write-checked', number, outcome: { ok: true, value: { settled } } },
  ]);
  t.like(effects, [{ type: 'check-write', document: settled }]);
  t.like(confirmed(validated(again))[1], [{ params: { patch: { spec: settled.spec } } }]);
});
