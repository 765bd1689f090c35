/** An undo consists of ordinary changes: their content, their order, and their conflicts. */

import test from 'ava';
import * as fc from 'fast-check';
import type { Entity } from '../../../../../messaging/index.js';
import { readReport } from '../../../../../messaging/rules/rollout/programs.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { nthRequestId, revertIdOf } from '../../../../../messaging/wire/identifiers.js';
import type { ApiParsedParams } from '../../../../../messaging/wire/schemas/api.js';
import {
  type Command,
  type EntityCommand,
  journalIndexesMax,
  prepareImport,
  schemaSha256Of,
} from '../../../../../node/model/index.js';
import { bringsBack, failedBefore } from '../../../../../node/server/changes/failed-changes.js';
import { answerHistory } from '../../../../../node/server/changes/history-answer.js';
import { lastChangeOf, listRejections } from '../../../../../node/server/changes/rejections.js';
import { planUndo, runUndo } from '../../../../../node/server/changes/undo.js';
import type { Progress } from '../../../../../node/server/fleet/routers/index.js';
import { readPage } from '../../../../../node/server/history/page.js';
import { pastRejections } from '../../../../../node/server/history/past-rejections.js';
import { Model, stamp } from '../../../../core/model/support.js';
import { testSeed } from '../../../../support/seed.js';
import { routerEvent } from '../../../../ui/console/fixtures.js';

const upgraded: Command = {
  type: 'member.describe',
  member: { id: 'a', name: 'a', version: 'test', protocol: { min: 1, max: 3 }, addresses: [], addedAt: 1 },
};

function begun(): Model {
  const model = new Model();
  model.apply(upgraded, { type: 'gate.raise', gate: 'model-undo', version: 3, at: 5 });
  return model;
}

const at = (model: Model): string => `r${model.index}@1`;

const partOf = (id: string, number: number) => ({
  requestId: nthRequestId(id, number),
  partOf: number === 1 ? undefined : id,
});

type Given = Partial<Omit<ApiParsedParams<'model.undo'>, 'change'>>;

function plan(model: Model, change: string, given: Given = {}, requestId = stamp().requestId) {
  const params = { change, only: false, overwrite: 0, ...given };
  return planUndo(model.store, params, stamp({ requestId }));
}

async function undo(model: Model, change: string, given: Given = {}, requestId?: string) {
  return runUndo(await plan(model, change, given, requestId), async (command) => {
    const outcome = model.apply(command);
    if (outcome.type === 'refused') throw new QuorateError('internal', outcome.message);
    return { position: { timeline: { id: 't', epoch: 1 }, indexType: 'raft' as const, index: outcome.index } };
  });
}

const content = (entity: Entity | undefined) => entity && { name: entity.name, tags: entity.tags, spec: entity.spec };

test('an update, a creation and a deletion are each undone by their inverse, and an undo can be undone', async (t) => {
  const model = begun();
  model.create('service', 'web', { roleAttributes: ['eu'] });
  const created = at(model);
  const first = content(model.store.get('service', 'web'));
  model.update('service', 'web', { name: 'shop', tags: { site: 'berlin' }, spec: { roleAttributes: ['eu', 'us'] } });
  const updated = at(model);
  const second = content(model.store.get('service', 'web'));

  t.deepEqual((await undo(model, updated)).counts, [{ type: 'updated', kind: 'service', count: 1 }]);
  t.deepEqual(content(model.store.get('service', 'web')), first);
  await undo(model, at(model));
  t.deepEqual(content(model.store.get('service', 'web')), second, 'the undo is undone');

  model.delete('service', 'web');
  const { version } = model.store.get('service', 'web') ?? { version: 4 };
  await undo(model, at(model));
  const back = model.store.get('service', 'web');
  t.deepEqual(content(back), second);
  t.is(back?.version, version + 1, 'the version goes on');
  await undo(model, at(model));
  t.is(model.store.get('service', 'web'), undefined);
  t.is((await plan(model, created)).plan.steps.length, 0, 'what was created is gone already');
});

test('a later change of the entity blocks an undo, and overwriting it reverts only the fields of the undone change', async (t) => {
  const model = begun();
  model.create('router', 'r1', { cost: 5 });
  model.update('router', 'r1', { spec: { cost: 6 } }, { by: 'alice' });
  const change = at(model);
  model.update('router', 'r1', { spec: { cost: 7, disabled: true } }, { by: 'bob' });
  const { plan: refused } = await plan(model, change);
  t.false(refused.mayRun);
  const [obstacle] = refused.obstacles;
  t.like(obstacle, { error: { code: 'version-mismatch' }, later: { by: 'bob' } });
  t.regex(obstacle?.error.message ?? '', /^the router r1 was updated after that change, by bob at r\d+@1$/);
  await t.throwsAsync(undo(model, change), { code: 'version-mismatch' });

  const seen = model.index;
  model.update('router', 'r1', { tags: { site: 'oslo' } }, { by: 'carol' });
  const outdated = await plan(model, change, { overwrite: seen });
  t.regex(outdated.plan.obstacles[0]?.error.remedy ?? '', /after the undo was planned\. Repeat/);
  await t.throwsAsync(undo(model, change, { overwrite: seen }), { message: /by carol/ }, 'what was not seen stays');
  await undo(model, change, { overwrite: model.index });
  t.like(model.store.get('router', 'r1'), { tags: { site: 'oslo' }, spec: { cost: 5, disabled: true } });
});

test('the changes of one command are undone as one, in an order in which no reference dangles', async (t) => {
  const model = begun();
  const id = 'import-of-monday';
  const commands: Command[] = ['a', 'b'].map((name, place) => {
    const entity = { kind: 'service', id: name, name, version: 4, createdAt: 1, updatedAt: 2, tags: {}, spec: {} };
    return prepareImport(entity, stamp(partOf(id, place + 1)));
  });
  model.apply(...commands);
  const policy = { type: 'Dial', serviceRoles: ['@a'], identityRoles: ['#all'] };
  model.create('policy', 'p', policy, partOf(id, 3));
  const change = at(model);
  model.create('service', 'other');
  const { plan: whole } = await plan(model, change);
  t.deepEqual(
    whole.steps.map((step) => `${step.type} ${step.id}`),
    ['deleted p', 'deleted b', 'deleted a'],
  );
  const { changes } = await answerHistory(model.store, { limit: 10 });
  t.deepEqual(
    changes.map(({ counts }) => counts.reduce((sum, { count }) => sum + count, 0)),
    [1, 3],
  );
  // Undo only one of the changes, whose entity another entity still refers to.
  const { plan: one } = await plan(model, `r${model.index - 3}@1`, { only: true });
  t.deepEqual([one.steps.length, one.obstacles[0]?.error.code], [1, 'still-referenced']);
  t.regex(one.obstacles[0]?.error.message ?? '', /policy p/);

  await undo(model, id, {}, 'undo-of-monday');
  t.deepEqual(model.store.countsByKind(), { service: 1 });
  await undo(model, 'undo-of-monday');
  t.deepEqual(model.store.countsByKind(), { service: 3, policy: 1 });
});

test('an interrupted undo resumes under the same request id, and a repeat returns the same result', async (t) => {
  const model = begun();
  const id = 'three-at-once';
  for (const place of [1, 2, 3]) model.create('service', `s${place}`, {}, partOf(id, place));
  const begunUndo = await plan(model, id, {}, 'undo-of-three');
  const [first] = begunUndo.commands as readonly [EntityCommand];
  model.apply(first);
  const expected = [{ type: 'deleted', kind: 'service', count: 3 }];
  t.deepEqual((await undo(model, id, {}, 'undo-of-three')).counts, expected as never);
  t.deepEqual(model.store.countsByKind(), {});
  t.deepEqual((await undo(model, id, {}, 'undo-of-three')).counts, expected as never);
});

test('an update from before the upgrade is undone using the previous change, unless the journal has dropped that', async (t) => {
  const model = new Model();
  model.create('router', 'r1', { cost: 5 });
  model.update('router', 'r1', { spec: { cost: 6 } });
  const change = at(model);
  t.is((await plan(model, change)).plan.steps[0]?.after?.spec['cost'], 5);
  const meta = model.store.meta();
  if (meta === undefined) throw new Error('there is no model');
  model.store.pruneJournal(model.index - 1);
  model.store.putMeta({ ...meta, journalStart: model.index - 1 });
  const { plan: later } = await plan(model, change);
  t.regex(later.obstacles[0]?.error.remedy ?? '', /^Changes up to r2@1 are not kept/);
  await t.throwsAsync(plan(model, 'r2@1'), { code: 'not-found', message: /is not kept any more/ });
  await t.throwsAsync(plan(model, 'r3@2'), { code: 'not-found' }, 'another history');
  const { changes, forgotten } = await answerHistory(model.store, { kind: 'router', ref: 'r1', limit: 10 });
  t.deepEqual([changes.length, forgotten.index], [1, 2]);
  t.false('before' in (changes[0] ?? {}));
});

test('a command whose first changes the journal has dropped is not undone in part', async (t) => {
  const model = begun();
  for (const number of [1, 2, 3]) model.create('service', `web-${number}`, {}, partOf('large-import', number));
  const change = at(model);
  const meta = model.store.meta();
  if (meta === undefined) throw new Error('there is no model');
  const keepAfter = (journalStart: number): void => {
    model.store.pruneJournal(journalStart);
    const position = { ...meta.position, index: journalStart + journalIndexesMax };
    model.store.putMeta({ ...meta, journalStart, position });
  };
  keepAfter(meta.position.index - 3);
  t.is((await plan(model, change)).plan.steps.length, 3);
  keepAfter(meta.position.index - 2);
  await t.throwsAsync(plan(model, change), { code: 'not-found', message: /^the beginning of the change/ });
  t.is((await plan(model, change, { only: true })).plan.steps.length, 1);
});

test('a request whose id only looks like the second change of another is undone alone', async (t) => {
  const model = begun();
  model.create('service', 'web', {}, { requestId: 'create-web' });
  model.create('service', 'web-2', {}, { requestId: 'create-web-2' });
  const stepsOf = async (change: string) => (await plan(model, change)).plan.steps.map(({ id }) => id);
  t.deepEqual([await stepsOf('create-web'), await stepsOf('create-web-2')], [['web'], ['web-2']]);
});

test('an undo that reuses the id of another request is refused, and not reported as done', async (t) => {
  const model = begun();
  model.create('service', 'web', {}, { requestId: 'create-web' });
  model.update('service', 'web', { tags: { site: 'oslo' } }, { requestId: 'update-web' });
  await t.throwsAsync(undo(model, 'create-web', { overwrite: model.index }, 'update-web'), { code: 'invalid-request' });
  t.truthy(model.store.get('service', 'web'));
});

test('a change that is made while an undo is being planned blocks the undo', async (t) => {
  const model = begun();
  for (let place = 1; place <= 250; place++) model.create('service', `s${place}`, {}, partOf('many-at-once', place));
  const get = model.store.get.bind(model.store);
  // The plan begins with the last entity, and reaches the first one some turns of the event loop later.
  model.store.get = (kind, id) => {
    if (id === 's250') setImmediate(() => model.update('service', 's1', { tags: { owner: 'bob' } }, { by: 'bob' }));
    return get(kind, id);
  };
  const { obstacles } = (await plan(model, 'many-at-once')).plan;
  t.like(obstacles, [{ id: 's1', later: { by: 'bob' } }]);
});

test('an undo does not delete an entity that was created again after the plan, with the same version', async (t) => {
  const model = begun();
  model.create('service', 'web');
  const { commands } = await plan(model, at(model));
  model.delete('service', 'web');
  model.create('service', 'web', { roleAttributes: ['bob'] });
  t.like(model.apply(...commands), { type: 'refused', code: 'version-mismatch' });
});

const continued = (epoch: number): Command => ({
  type: 'timeline.continue',
  timeline: { id: `timeline-${epoch}`, epoch },
  lostHistory: null,
});

test('request ids, history and undo survive a new timeline that keeps the entities', async (t) => {
  const model = begun();
  model.create('router', 'r1', { cost: 5 });
  const raise = () => model.update('router', 'r1', { spec: { cost: 6 } }, { requestId: 'raise-the-cost' });
  raise();
  const change = at(model);
  model.apply(continued(2), continued(3));
  model.create('service', 'web');
  t.like(raise(), { type: 'changed', repeated: true });
  const { changes, forgotten } = await answerHistory(model.store, { limit: 10 });
  t.deepEqual(
    changes.map(({ position }) => position.timeline.epoch),
    [3, 1, 1],
  );
  t.like(forgotten, { timeline: { epoch: 1 }, index: 1 });
  await undo(model, change);
  t.is(model.store.get('router', 'r1')?.spec['cost'], 5);
  await t.throwsAsync(plan(model, `r${model.index}@1`), { code: 'not-found', message: /ended at/ });
});

test('the journal that a new timeline inherits is pruned to the usual limit', async (t) => {
  const model = begun();
  model.create('service', 'old', {}, { requestId: 'the-oldest' });
  model.apply(continued(2));
  const meta = model.store.meta();
  if (meta === undefined) throw new Error('there is no model');
  model.store.putMeta({ ...meta, position: { ...meta.position, index: model.index + journalIndexesMax } });
  model.create('service', 'new', {}, { requestId: 'the-newest' });
  model.apply(continued(3));
  t.deepEqual([model.store.outcomeOf('the-oldest'), model.store.outcomeOf('the-newest')?.type], [undefined, 'created']);
  t.is((await answerHistory(model.store, { limit: 10 })).changes.length, 1);
});

test("a list that ends before the journal does still names the journal's cut", (t) => {
  const model = begun();
  for (const name of ['one', 'two']) model.create('service', name, {});
  const meta = model.store.meta();
  if (meta === undefined) throw new Error('there is no model');
  model.store.putMeta({ ...meta, position: { ...meta.position, index: meta.journalStart + journalIndexesMax } });
  const read = readPage({ limit: 1 }, { model: model.store, nodeId: 'n1', events: () => [], keptSince: () => null });
  t.like(read() ?? read(), { more: true, cuts: [{ cause: 'limit' }] });
});

test('a deleted entity is found by its name, and the history is read page by page', async (t) => {
  const model = begun();
  model.create('service', 'web', {}, { id: 'service-1' });
  for (const site of ['a', 'b', 'c']) model.update('service', 'service-1', { tags: { site } });
  model.delete('service', 'service-1', { by: 'bob' });
  const first = await answerHistory(model.store, { kind: 'service', ref: 'web', limit: 2 });
  t.deepEqual(
    first.changes.map(({ type, by }) => `${type} ${by}`),
    ['deleted bob', 'updated olga'],
  );
  const rest = await answerHistory(model.store, { kind: 'service', ref: 'web', limit: 9, before: first.next ?? 0 });
  t.deepEqual(
    rest.changes.map(({ type }) => type),
    ['updated', 'updated', 'created'],
  );
  t.is(rest.next, null);
  await t.throwsAsync(answerHistory(model.store, { kind: 'service', ref: 'never', limit: 9 }), { code: 'not-found' });
});

test('a step brings a failed change back if it restores the values that the change set', (t) => {
  const config = (port: number, workers = 1) => ({ name: 'web', tags: {}, spec: { data: { port, workers } } });
  const [good, bad] = [config(80), config(99)];
  for (const [title, failed, step, expected] of [
    ['the same change', [good, bad], [good, bad], true],
    ['other values have changed since', [good, bad], [config(81, 2), config(99, 2)], true],
    ['a deleted entity returns with the value', [good, bad], [null, bad], true],
    ['a failed creation', [null, bad], [null, bad], true],
    ['a failed deletion', [good, null], [good, null], true],
    ['the undo of the failed change', [good, bad], [bad, good], false],
    ['another value', [good, bad], [good, config(81)], false],
    ['the value is there already', [good, bad], [config(99, 2), bad], false],
    ['a change without an effect', [good, good], [bad, good], false],
  ] as const)
    t.is(bringsBack({ before: step[0], after: step[1] }, { before: failed[0], after: failed[1] }), expected, title);
});

test('the undo of a correction names the router that rejected the earlier version', async (t) => {
  const model = begun();
  model.create('service', 'web', { roleAttributes: ['eu'] });
  for (const role of ['bad', 'us']) model.update('service', 'web', { spec: { roleAttributes: [role] } });
  const { steps } = await plan(model, at(model));
  const replaced = [{ kind: 'service', id: 'web', version: 2, reason: 'no such role' }];
  const reports = [{ id: 'edge-1', applied: readReport({ position: null, rejected: [], rejectedCount: 0, replaced }) }];
  t.regex((await failedBefore(model.store, steps, reports))?.[0]?.message ?? '', /failed on edge-1: no such role/);
  t.is(await failedBefore(model.store, steps, []), undefined);
});

test('the history names the routers that rejected a version, after they have forgotten it', async (t) => {
  const model = begun();
  model.create('service', 'web', { roleAttributes: ['eu'] });
  for (const role of ['bad', 'us']) model.update('service', 'web', { spec: { roleAttributes: [role] } });
  const { steps } = await plan(model, at(model));
  const rejected = [{ kind: 'service', id: 'web', version: 2, reason: 'no such role' }];
  const warningFor = async (timestamp: string): Promise<string | undefined> => {
    const left = ['edge-1', 'edge-2'].map((id) => ({ ...routerEvent(id, true, 0), timestamp, rejected }));
    const past = await pastRejections({
      page: () => () => ({ events: left.splice(0, 1), more: left.length > 0, keptSince: 0 }),
    });
    return (await failedBefore(model.store, steps, [], past))?.[0]?.message;
  };
  t.regex((await warningFor('2999-01-01')) ?? '', /failed on edge-1 and 1 other router: no such role/);
  t.is(await warningFor('1969-01-01'), undefined, 'a rejection from before the version was written');
});

test('no remedy suggests the undo of an automatic revert', async (t) => {
  for (const requestId of ['by-an-operator', 'undo_of-a-rollout']) {
    const model = begun();
    model.create('service', 'web', { roleAttributes: ['eu'] });
    model.update('service', 'web', { spec: { roleAttributes: ['bad'] } });
    await undo(model, at(model), {}, requestId);
    const rejected = [
      { kind: 'service', id: 'web', version: 3, reason: 'sick', position: model.store.meta()?.position },
    ];
    const router = {
      id: 'edge-1',
      presence: 'online',
      applied: { position: null, rejected, rejectedCount: 1 },
    } as Progress;
    const { entities } = await listRejections(model.store, [router], (each) => lastChangeOf(model.store, each));
    t.is(entities[0]?.undo !== undefined, requestId === 'by-an-operator', requestId);
  }
});

test('a config is not blamed for the bad one that an agent renders with it', async (t) => {
  const model = begun();
  model.create('configType', 'app', { schema: {} });
  const type = model.store.get('configType', 'app');
  const checked = { schemaSha256: type && schemaSha256Of(type) };
  for (const id of ['web', 'site']) model.create('config', id, { type: 'app', data: {} }, checked);
  model.create('router', 'edge-1', { configs: ['web'] });
  const [site, web] = ['site', 'web'].map((id) => {
    model.update('config', id, { spec: { data: { port: 1 } } }, checked);
    return { kind: 'config', id, version: 2, reason: 'unusable', position: model.store.meta()?.position };
  });
  const blamed = async (rejected: readonly unknown[], others: readonly string[]) => {
    const routers = [['edge-4', rejected], ...others.map((id) => [id, []])].map(
      ([id, rejected]) => ({ id, presence: 'online', applied: { position: null, rejected } }) as Progress,
    );
    const { entities } = await listRejections(model.store, routers, (each) => lastChangeOf(model.store, each));
    return entities.map(({ id, undo }) => (undo === undefined ? id : `undo ${id}`));
  };
  t.deepEqual(await blamed([web, site], ['edge-1']), ['undo site']);
  t.deepEqual(await blamed([web, site], []), ['web', 'undo site']);
  t.deepEqual(await blamed([web], ['edge-1']), ['undo web']);
  t.deepEqual(await blamed([{ ...web, reason: 'another' }, site], ['edge-1']), ['undo web', 'undo site']);
});

test('an undo passes later changes only if they end with its values, and none has taken it back for good', async (t) => {
  const laterChanges = fc.array(fc.record({ v: fc.constantFrom('old', 'new', 'other'), isReverted: fc.boolean() }), {
    maxLength: 5,
  });
  const holds = fc.asyncProperty(laterChanges, async (drawn) => {
    const model = begun();
    const set = (v: string, requestId = stamp().requestId) => {
      const { version = 0 } = model.store.get('service', 'web') ?? {};
      model.apply({
        ...stamp({ requestId }),
        type: 'update',
        kind: 'service',
        id: 'web',
        version,
        patch: { tags: { v } },
      });
      return requestId;
    };
    model.create('service', 'web', {});
    set('old');
    set('new');
    const change = at(model);
    const kept = ['new'];
    for (const { v, isReverted } of drawn) {
      const requestId = set(v);
      if (isReverted) set(kept.at(-1) ?? '', revertIdOf(requestId));
      else kept.push(v);
    }
    const { commands, plan: made } = await plan(model, change);
    return (made.mayRun && commands.length > 0) === (kept.at(-1) === 'new' && !kept.includes('old'));
  });
  await t.notThrowsAsync(fc.assert(holds, { seed: testSeed() }));
});

test('the plan of a large undo lists the step that differs', async (t) => {
  const model = begun();
  const { requestId } = stamp();
  for (let site = 1; site <= 300; site++) {
    const id = `s${site}`;
    model.create('service', id, { roleAttributes: [site === 150 ? 'odd' : 'usual'] });
    const patch = { spec: { roleAttributes: ['new'] } };
    model.apply({ ...stamp(partOf(requestId, site)), type: 'update', kind: 'service', id, version: 1, patch });
  }
  const { steps } = (await plan(model, at(model))).plan;
  t.is(steps.length, 100);
  t.true(steps.some(({ id }) => id === 's150'));
});
