/** Tests reading the history of an entity from the journal. */

import test from 'ava';
import { type Command, commandIdOf, contentBefore, modelHash, prepareUpdate } from '../../../../node/model/index.js';
import type { ChangeRow } from '../../../../node/model/store.js';
import { Model, stamp } from '../../../core/model/support.js';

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

test('members record the same replaced values, however they batch the entries', (t) => {
  const setCost = (cost: number) => prepareUpdate({ kind: 'router', id: 'r1', patch: { spec: { cost } } }, stamp());
  const commands = [setCost(6), upgraded, raise, setCost(7), setCost(8)];
  const hashes = new Set<string>();
  for (let size = 1; size <= commands.length; size += 1) {
    const model = new Model();
    model.create('router', 'r1', { cost: 5 }, { requestId: 'request-a', at: 1 });
    for (let at = 0; at < commands.length; at += size) model.apply(...commands.slice(at, at + size));
    t.deepEqual(
      model.store.changesAfter(0, 10).map(({ replaced }) => replaced?.spec?.['cost']),
      [undefined, undefined, 6, 7],
      `batches of ${size}`,
    );
    hashes.add(modelHash(model.store));
  }
  t.is(hashes.size, 1);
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
