import test from 'ava';
import { selectionOf, selects } from '../../../../../messaging/wire/kinds/selection.js';
import { everyEntity } from '../../../../../node/model/index.js';
import { Model } from '../../../../core/model/support.js';

function fleet(): Model {
  const model = new Model();
  model.create('identity', 'ann', { roleAttributes: ['sales', 'eu'] });
  model.create('identity', 'bob', { roleAttributes: ['sales'] });
  model.create('identity', 'cid');
  return model;
}

function selected(model: Model, roles: readonly string[], semantic = 'AnyOf'): readonly string[] {
  model.create('policy', `p${model.index}`, { type: 'Dial', semantic, identityRoles: roles });
  const policy = model.store.list('policy', { limit: 100 }).at(-1);
  if (policy === undefined) throw new Error('the policy was refused');
  const selection = selectionOf(policy, 'identityRoles');
  return [...everyEntity(model.store, 'identity')].filter((each) => selects(selection, each)).map(({ id }) => id);
}

test('roles select by any attribute, by all attributes, by id, or everybody; an empty list selects nobody', (t) => {
  t.deepEqual(selected(fleet(), ['#sales']), ['ann', 'bob']);
  t.deepEqual(selected(fleet(), ['#sales', '#eu']), ['ann', 'bob']);
  t.deepEqual(selected(fleet(), ['#sales', '#eu'], 'AllOf'), ['ann']);
  t.deepEqual(selected(fleet(), ['@cid', '@ann']), ['ann', 'cid']);
  t.deepEqual(selected(fleet(), ['#sales', '#eu', '@cid'], 'AllOf'), ['ann', 'cid']);
  t.deepEqual(selected(fleet(), ['#all'], 'AllOf'), ['ann', 'bob', 'cid']);
  t.deepEqual(selected(fleet(), ['#nobody']), []);
  t.deepEqual(selected(fleet(), []), []);
  t.deepEqual(selected(fleet(), [], 'AllOf'), []);
});

test('a role selects from all entities, even if they span several pages', (t) => {
  const model = new Model();
  for (let at = 0; at < 1_203; at += 1)
    model.create('identity', `i${at}`, { roleAttributes: at % 3 === 0 ? ['third'] : [] });
  t.is(selected(model, ['#third']).length, 401);
});
