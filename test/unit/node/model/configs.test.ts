/** Tests configs in the state machine, and the validation that the leader performs before it proposes them. */
import test from 'ava';
import { changeText } from '../../../../console/presentation/past-changes.js';
import { entityDraftSchema } from '../../../../messaging/wire/schemas/model.js';
import { type EntityCommand, prepareCreate, prepareUpdate } from '../../../../node/model/index.js';
import { answerHistory } from '../../../../node/server/changes/history-answer.js';
import { SchemaChecks } from '../../../../node/server/changes/schema-checks.js';
import { planUndo } from '../../../../node/server/changes/undo.js';
import { inShort, Model, refusal, stamp } from '../../../core/model/support.js';

const checks = new SchemaChecks();
const port = (maximum: number) => ({ schema: { properties: { listen: { type: 'integer', maximum } } } });
const draft = (kind: string, name: string, spec: object): EntityCommand =>
  prepareCreate(entityDraftSchema.parse({ kind, name, spec }), stamp());
const config = (name: string, listen: number, type = 'proxy.v1') => draft('config', name, { type, data: { listen } });
const change = (id: string, spec: Record<string, unknown>) =>
  prepareUpdate({ kind: 'config', id, patch: { spec } }, stamp());

async function withConfigs() {
  const model = new Model();
  const write = async (command: EntityCommand) => model.apply(await checks.checked(model.store, command));
  for (const name of ['proxy.v1', 'proxy.v2']) await write(draft('configType', name, port(65_535)));
  for (const each of [config('a', 1), config('b', 2), config('c', 3, 'proxy.v2')]) await write(each);
  return { model, write };
}

test('data that does not fit its type is refused with the path and the rule', async (t) => {
  const { write } = await withConfigs();
  const message = 'config: data.listen: must be <= 65535 (rule `maximum` of proxy.v1)';
  await t.throwsAsync(write(config('d', 70_000)), { code: 'invalid-entity', message });
  await t.throwsAsync(write(change('a', { data: { listen: 70_000 } })), { message });
  t.is(inShort(await write(change('a', { data: { listen: 80 } }))), 'updated 2');
  t.is(inShort(await write(config('d', 1, 'none.v1'))), 'refused reference-missing');
  await t.throwsAsync(write(draft('configType', 'bad', { schema: { type: 'banana' } })), { message: /schema\.type/ });
});

test('the schema and name of a config type, and the type of a config, cannot be changed', async (t) => {
  const { model } = await withConfigs();
  t.is(inShort(model.update('configType', 'proxy.v1', { spec: port(1) })), 'refused invalid-entity');
  t.is(inShort(model.update('configType', 'proxy.v1', { name: 'other' })), 'refused invalid-entity');
  t.is(inShort(model.update('config', 'a', { spec: { type: 'proxy.v2' } })), 'refused invalid-entity');
  t.is(inShort(model.update('configType', 'proxy.v1', { tags: { team: 'net' }, spec: port(65_535) })), 'updated 2');
  t.is(inShort(model.update('config', 'a', { name: 'renamed' })), 'updated 2');
  t.regex(refusal(() => model.create('configType', 'x.v1', port(1), { id: 'other' })).message, /id: must be the same/);
});

test('a router or service has at most one config per type, and referenced configs and types cannot be deleted', async (t) => {
  const { model } = await withConfigs();
  for (const kind of ['router', 'service']) {
    t.is(inShort(model.create(kind, 'x', { configs: ['a', 'b'] })), 'refused invalid-entity');
    t.is(inShort(model.create(kind, 'x', { configs: ['none'] })), 'refused reference-missing');
    t.is(inShort(model.create(kind, 'x', { configs: ['a', 'c'] })), 'created 1');
    t.is(inShort(model.update(kind, 'x', { spec: { configs: ['b', 'c', 'a'] } })), 'refused invalid-entity');
    t.is(inShort(model.delete('config', 'c')), 'refused still-referenced');
    t.is(inShort(model.update(kind, 'x', { spec: { configs: null } })), 'updated 2');
  }
  t.is(inShort(model.delete('configType', 'proxy.v2')), 'refused still-referenced');
  t.is(inShort(model.delete('config', 'c')), 'deleted 1');
  t.is(inShort(model.delete('configType', 'proxy.v2')), 'deleted 1');
});

test('config data is refused unless it was validated against the current schema of its type', async (t) => {
  const { model, write } = await withConfigs();
  t.is(inShort(model.apply(config('unchecked', 1))), 'refused version-mismatch');
  const underWay = await checks.checked(model.store, config('late', 443, 'proxy.v2'));
  const deletion = stamp();
  model.delete('config', 'c', deletion);
  model.delete('configType', 'proxy.v2');
  await write(draft('configType', 'proxy.v2', port(2)));
  t.is(inShort(model.apply(underWay)), 'refused version-mismatch');
  const { plan } = await planUndo(
    model.store,
    { change: deletion.requestId, only: true, overwrite: 0 },
    stamp(),
    checks,
  );
  t.regex(plan.obstacles[0]?.error.message ?? '', /data\.listen: must be <= 2/);
});

test('the history of large configs comes in pages that fit into a message, and loses no change', async (t) => {
  const { model, write } = await withConfigs();
  for (let round = 0; round < 130; round += 1)
    await write(change('a', { data: { text: String(round).repeat(round < 120 ? 1 : 20_000) } }));
  const versions: number[] = [];
  for (let before: number | null | undefined; before !== null;) {
    const page = await answerHistory(model.store, { kind: 'config', ref: 'a', before, limit: 500 });
    t.true(JSON.stringify(page).length < 1_000_000);
    versions.push(...page.changes.map(({ entity }) => entity.version));
    if (before === undefined)
      t.regex(
        changeText(page.changes[0] ?? t.fail()),
        /^updated config a: data\.text .{1001} \([\d,]+ more characters\) → .{1001} \([\d,]+ more characters\)$/,
      );
    before = page.next;
  }
  t.deepEqual(
    versions,
    Array.from({ length: 131 }, (_, at) => 131 - at),
  );
});

test('config data is limited in size and depth, and values that are not portable JSON are refused', (t) => {
  const nested = (levels: number): object => (levels === 0 ? {} : { in: nested(levels - 1) });
  const refused = (data: unknown) => refusal(() => draft('config', 'a', { type: 't', data })).message;
  t.regex(refused({ text: 'é'.repeat(123_000) }), /246,011 bytes as JSON; the limit is 245,760/);
  t.regex(refused(nested(32)), /data\.in: is nested more than 32 levels/);
  t.regex(refused({ ids: [1, 2 ** 60] }), /data\.ids\.1: is too large a number/);
  t.regex(refused({ a: '\ud800' }), /damaged character/);
  t.regex(refused(JSON.parse('{"a":{"__proto__":1}}')), /data\.a: has the key __proto__/);
  t.regex(refused([1]), /data: must be a map/);
  t.regex(refusal(() => change('a', { data: { a: { b: Infinity } } })).message, /data\.a\.b: is too large/);
  t.notThrows(() => draft('config', 'a', { type: 't', data: nested(31) }));
  t.regex(refusal(() => draft('configType', 't', {})).message, /schema: is missing/);
});
