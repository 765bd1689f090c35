/** An import of the saved models of several routers. */
import test from 'ava';
import { mergeSaved, readSaved } from '../../../../../../console/change/input/import/merge-saved.js';
import type { SavedModel } from '../../../../../../console/change/input/import/saved-order.js';
import { type ExportHead, makeExport } from '../../../../../../console/model-files/export-file.js';
import type { Entity } from '../../../../../../messaging/index.js';

function entity(kind: string, id: string, spec = {}, version = 1): Entity {
  return { kind, id, name: id, version, tags: {}, spec, createdAt: 1, updatedAt: version };
}
const policy = (id: string, router: string, service: string): Entity =>
  entity('policy', id, { routerRoles: [router], serviceRoles: [`@${service}`], identityRoles: [] });
const at = (index: number, epoch = 1, id = `t${epoch}`) =>
  ({ timeline: { id, epoch }, indexType: 'raft', index }) as const;

function file(router: string, index: number, entities: readonly Entity[], head: Partial<ExportHead> = {}): SavedModel {
  const exportedAt = new Date(index * 1_000).toISOString();
  const usual = { cluster: 'c', clusterId: 'id', position: at(index), exportedAt, softwareVersion: '', scope: 'own' };
  return { where: router, ...makeExport({ ...usual, router, ...head }, [entity('router', router), ...entities]) };
}

const shared = (version: number) => [policy('staff', '#all', 'web'), entity('service', 'web', {}, version)];
const local = [policy('local', '@a', 'printer'), entity('service', 'printer')];
const deleted = [policy('contractor', '#all', 'payroll'), entity('service', 'payroll')];
const idsOf = (...files: SavedModel[]): string =>
  mergeSaved(files)
    .wanted.map(({ id, entity: held }) => `${id}${held?.version}`)
    .sort()
    .join(' ');

test('the newest saved model that covers an entity decides, in any order of the files', (t) => {
  const [a, b] = [file('a', 10, [...shared(1), ...local, ...deleted]), file('b', 20, shared(2))];
  for (const ids of [idsOf(a, b), idsOf(b, a)]) t.is(ids, 'a1 b1 local1 printer1 staff1 web2');
  const { leftOut, notes } = mergeSaved([a, b]);
  t.deepEqual(
    leftOut.map(({ name }) => name),
    ['contractor', 'payroll'],
  );
  t.regex(notes.join('\n'), /only the older file a \(r10@1\) has policy local.*cannot contain/s);
  t.is(idsOf(a, file('b', 20, shared(2), { scope: 'whole' })), 'b1 staff1 web2');
});

test('a saved model of a later epoch wins over a higher index', (t) => {
  t.is(idsOf(file('a', 90, shared(5)), file('b', 2, shared(1), { position: at(2, 2) })), 'a1 b1 staff1 web1');
});

test('a name that two saved models give to different ids goes to the newer one', (t) => {
  const again = { ...policy('again', '@b', 'web'), name: 'local' };
  t.is(idsOf(file('a', 10, local), file('b', 20, [again, entity('service', 'web')])), 'a1 again1 b1 web1');
});

test('saved models of different histories are not ranked by index', (t) => {
  const history = { id: 'current', index: 20 };
  const current = file('b', 20, shared(2), { history });
  const exportedAt = new Date(0).toISOString();
  const diverged = [
    file('a', 30, [...shared(2), ...deleted], { exportedAt, history: { id: 'lost', index: 30 } }),
    file('a', 30, shared(3), { exportedAt }),
    file('a', 30, shared(1)),
    file('a', 20, []),
    file('a', 20, shared(2), { history: { id: 'lost', index: 20 } }),
    file('a', 30, shared(2), { position: at(30, 1, 'other') }),
    file('a', 30, shared(2), { clusterId: 'other' }),
    { ...file('a', 30, shared(3)), where: 'a/model.epoch-1.json' },
    file('a', 30, shared(3), { kept: 'lost' }),
  ];
  for (const each of diverged)
    t.throws(() => mergeSaved([current, each]), { code: 'import-invalid', message: /histor/ });
  t.is(idsOf(current, file('a', 30, shared(3), { exportedAt, history })), 'a1 b1 staff1 web3', 'a wrong clock');
});

test('a table cannot be merged with saved models', (t) => {
  t.throws(() => readSaved('kind,name\nrouter,a\n', 'a.csv'), { code: 'import-invalid' });
});
