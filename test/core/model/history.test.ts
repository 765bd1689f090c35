/** Tests reading the history of an entity from the journal. */

import test from 'ava';
import { type Command, commandIdOf, contentBefore, modelHash } from '../../../node/model/index.js';
import type { ChangeRow } from '../../../node/model/store.js';
import { MemoryModelStore } from '../../support/memory-model-store.js';
import { Model } from './support.js';

const upgraded: Command = {
  type: 'member.describe',
  member: { id: 'a', name: 'a', version: 'test', protocol: { min: 1, max: 3 }, addresses: [], addedAt: 1 },
};
const raise: Command = { type: 'gate.raise', gate: 'model-undo', version: 3, at: 5 };

const newest = (model: Model): ChangeRow | undefined =>
  model.store.changesBefore({ before: Number.MAX_SAFE_INTEGER, after: 0, limit: 1 })[0];

test('an update records the values that it replaced once the model-undo gate is raised', (t) => {
  const model = new Model();
  model.create('router', 'r1', { cost: 5 });
  model.update('router', 'r1', { spec: { cost: 6 } });
  t.is(newest(model)?.replaced, undefined, 'an older member keeps no such thing');
  t.is(model.apply(upgraded, raise).type, 'gate');
  model.update('router', 'r1', { name: 'first', tags: { site: 'berlin' }, spec: { cost: 7, disabled: true } });
  const change = newest(model);
  t.deepEqual(change?.replaced, { name: 'r1', tags: { site: null }, spec: { cost: 6, disabled: false } });
  const before = change === undefined ? undefined : contentBefore(change);
  t.like(before, { name: 'r1', tags: {} });
  t.is(before?.spec['cost'], 6);
});

test('two members that apply the same update record the same replaced values', (t) => {
  const commands = (model: Model): void => {
    model.create('router', 'r1', { cost: 5 }, { requestId: 'request-a', at: 1 });
    model.apply(upgraded, raise);
    model.update('router', 'r1', { spec: { cost: 6 } }, { requestId: 'request-b', at: 2 });
  };
  const [one, other] = [new Model(new MemoryModelStore()), new Model(new MemoryModelStore())];
  commands(one);
  commands(other);
  t.is(modelHash(one.store), modelHash(other.store));
  t.not(newest(one)?.replaced, undefined);
});

test('the changes of one command are grouped by their request ids', (t) => {
  const made = '0198c0de-0000-7000-8000-123456789012';
  const of = (requestId: string, partOf?: string): string => commandIdOf({ requestId, partOf });
  t.is(of(made), made, 'the last part of a made id is no number of a change');
  t.is(of(`${made}-2`), made);
  t.is(of(`${made}-10000`), made);
  t.is(of('deploy-web-2', 'deploy-web'), 'deploy-web');
  t.is(of('nightly-run-17'), 'nightly-run-17', 'an operator numbers runs, and each is a command of its own');
});
