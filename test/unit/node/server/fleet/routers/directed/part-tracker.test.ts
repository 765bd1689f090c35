/** What the controllers work out for directed routers, compared with the definition of a part. */

import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { Broadcasts } from '../../../../../../../messaging/clients/router/sync/broadcasts.js';
import type { Entity } from '../../../../../../../messaging/index.js';
import { ModelGraph } from '../../../../../../../messaging/wire/model/graph.js';
import { digestOfRouter, type PartDelta } from '../../../../../../../messaging/wire/schemas/directed.js';
import { applyChange } from '../../../../../../../node/server/fleet/routers/directed/effects.js';
import { PartLog } from '../../../../../../../node/server/fleet/routers/directed/part-log.js';
import { PartTracker } from '../../../../../../../node/server/fleet/routers/directed/tracker.js';
import { serviceLimits } from '../../../../../../../node/server/fleet/routers/limits.js';
import { partsOf } from '../../../../../../support/parts.js';
import { seededRandom } from '../../../../../../support/random.js';
import { quickCount } from '../../../../../../support/sample.js';
import { randomChange, routerIds } from '../../../../../../system/router/support/random-changes.js';
import { ModelSource, Replica, sorted } from '../../../../../../system/router/support/source.js';

function trackerOf(source: ModelSource) {
  const model = new Replica(source);
  const onError = (error: unknown) => {
    throw error;
  };
  const tracker = new PartTracker({ model, onChange() {}, onBuilt() {}, async afterSlice() {}, onError });
  const catchUp = (): Promise<void> => {
    model.catchUp();
    return tracker.catchUp();
  };
  return { tracker, catchUp };
}

const keyOf = ({ kind, id }: Pick<Entity, 'kind' | 'id'>): string => `${kind}/${id}`;
const inOrder = ({ put, removed }: PartDelta) => ({ put: sorted(put), removed: removed.map(keyOf).sort() });
const nothing = { put: [], removed: [] };

function deltaBetween(before: readonly Entity[], after: readonly Entity[]) {
  const put = after.filter((entity) => !before.some((old) => isDeepStrictEqual(old, entity)));
  return inOrder({ put, removed: before.filter((old) => !after.map(keyOf).includes(keyOf(old))) });
}

test('each router gets exactly the difference of its part, also from a controller that started later', async (t) => {
  for (let seed = 1; seed <= quickCount(12); seed += 1) {
    const [source, random] = [new ModelSource(), seededRandom(seed)];
    const [early, late] = [trackerOf(source), trackerOf(source)];
    await early.catchUp();
    const past = Array.from({ length: 150 }, () => {
      const before = partsOf(source.entities.values());
      return { before, index: randomChange(source, random).position.index, after: partsOf(source.entities.values()) };
    });
    await Promise.all([early.catchUp(), late.catchUp()]);
    for (const router of routerIds) {
      const expected = past
        .map(({ before, index, after }) => ({ index, delta: deltaBetween(before(router), after(router)) }))
        .filter(({ delta }) => !isDeepStrictEqual(delta, nothing))
        .map((each, place, all) => ({ ...each, previousIndex: all[place - 1]?.index ?? 0 }));
      for (const { tracker } of [early, late]) {
        const found = [...(tracker.log?.after(router, 0) ?? [])].map(
          ({ step: { position, delta }, previousIndex }) => ({
            index: position.index,
            delta: delta && inOrder(delta),
            previousIndex,
          }),
        );
        t.true(isDeepStrictEqual(found, expected), `seed ${seed}, ${router}`);
      }
    }
  }
});

test('after a restore, a router learns of no entity that is in neither its old part nor its new one', async (t) => {
  for (let seed = 1; seed <= quickCount(40); seed += 1) {
    const [source, random] = [new ModelSource(), seededRandom(seed)];
    const { tracker, catchUp } = trackerOf(source);
    const change = (): readonly Entity[] => {
      for (let count = 0; count < 50; count += 1) randomChange(source, random);
      return [...source.entities.values()];
    };
    const [backup, last, from] = [change(), change(), source.position];
    await catchUp();
    source.begin({ timeline: { id: 'second', epoch: 2 }, entities: backup, keepsDifference: true });
    await catchUp();
    for (const router of routerIds) {
      const delta = tracker.restoredPartOf(router, from);
      t.deepEqual(delta && inOrder(delta), deltaBetween(partsOf(last)(router), partsOf(backup)(router)), `${seed}`);
    }
  }
});

test('a router fetches its part if too much enters it, or a version that the controller no longer has', async (t) => {
  const source = new ModelSource(undefined, undefined, 3);
  for (let count = 0; count <= serviceLimits.deltaEntitiesMax; count += 1) source.put('service', `s${count}`);
  const { index } = source.put('config', 'c').position;
  source.put('router', 'r', 'r', { configs: ['c'] });
  source.put('config', 'c');
  source.put('policy', 'p', 'p', { routerRoles: ['#all'], serviceRoles: ['#all'] });
  const { tracker, catchUp } = trackerOf(source);
  await catchUp();
  t.is(tracker.log?.floorOf('r'), index);
  t.deepEqual(
    [...(tracker.log?.after('r', index) ?? [])].map(({ step }) => step.delta === null),
    [true, false, true],
  );
});

const at = (index: number) => ({ ...new ModelSource().position, index });

test('the log drops old steps, and still knows that an idle router has missed nothing', (t) => {
  const log = new PartLog(at(0), 10_000);
  for (let index = 1; index <= 100; index += 1) {
    log.add({ position: at(index), routers: 1, modelPreviousIndex: index - 1, delta: nothing }, [
      index === 2 ? 'idle' : 'busy',
    ]);
    log.advance(at(index), 500);
  }
  t.true([...log.after('busy', 0)].length <= 10);
  t.deepEqual(
    [log.reach('idle', at(2)), log.reach('idle', at(1)), log.reach('busy', at(99))],
    [at(100), at(1), at(99)],
  );
  const only = (index: number) => ({ first: at(index), last: at(index), indexes: new Set([index]) });
  t.deepEqual(
    [2, 3, 101].map((index) => log.isUntouched('idle', only(index))),
    [false, true, false],
  );
});

test('a router applies broadcasts only after the first one of its connection, and not if it is excepted', (t) => {
  const broadcasts = new Broadcasts('r');
  const take = (index: number, except: string[] = []) =>
    broadcasts.take({
      v: 1,
      position: at(index),
      except,
      change: { position: at(index), previousIndex: 3, ...nothing },
    });
  t.deepEqual([take(7)?.previousIndex, take(9)?.previousIndex, take(11, [digestOfRouter('r')])], [7, 7, null]);
});

test('a controller that starts later knows more changes of a larger fleet', async (t) => {
  const source = new ModelSource();
  const ids = Array.from({ length: 2_000 }, (_, number) => `site${number}`);
  for (const id of ids) source.put('router', id);
  const held = source.position;
  for (let number = 0; number < 3 * ids.length; number += 1) source.put('service', `web${number}`);
  const { tracker, catchUp } = trackerOf(source);
  await catchUp();
  t.deepEqual(tracker.log?.reach('site0', held), source.position);
});

test('a policy over many identities that a router already has sends only what is new', async (t) => {
  const source = new ModelSource();
  const open = (id: string, identityRoles = ['#all']) =>
    source.put('policy', id, id, { routerRoles: ['#all'], serviceRoles: [`@${id}`], identityRoles });
  for (let count = 0; count <= serviceLimits.deltaEntitiesMax; count += 1) source.put('identity', `i${count}`);
  source.put('router', 'r');
  source.put('service', 'wiki');
  const { index } = open('mail').position;
  const { tracker, catchUp } = trackerOf(source);
  await catchUp();
  open('wiki');
  open('wiki', []);
  open('mail', []);
  await catchUp();
  const sent = [...(tracker.log?.after('r', index) ?? [])].map(
    ({ step: { delta } }) => delta && [...delta.put, ...delta.removed].map(keyOf),
  );
  t.deepEqual(sent, [['service/wiki', 'policy/wiki'], ['policy/wiki'], null]);
});

test('with a policy for each site, a common policy sends an identity only to the routers that lack it', async (t) => {
  const source = new ModelSource();
  const join = (id: string, role: string) =>
    source.put('policy', id, id, { routerRoles: [role], identityRoles: ['#all'] });
  source.put('identity', 'ann');
  for (let site = 0; site < 30; site += 1) source.put('router', `r${site}`);
  for (let site = 1; site < 30; site += 1) join(`p${site}`, `@r${site}`);
  const [{ index }, { tracker, catchUp }] = [source.position, trackerOf(source)];
  join('common', '#all');
  await catchUp();
  const sent = (router: string) =>
    [...(tracker.log?.after(router, index) ?? [])].flatMap(({ step }) => step.delta?.put.map(keyOf));
  t.deepEqual([sent('r0'), sent('r7')], [['identity/ann', 'policy/common'], ['policy/common']]);
});

test('a large selection is not searched if the routers hold none of it, or hold it through another policy', (t) => {
  const source = new ModelSource();
  source.put('router', 'r1');
  for (let at = 0; at < 2 * serviceLimits.deltaEntitiesMax; at += 1) source.put('identity', `i${at}`);
  const graph = new ModelGraph(source.entities.values());
  const effectsOf = (id: string, role: string) => {
    const work = applyChange(graph, source.put('policy', id, id, { routerRoles: [role], identityRoles: ['#all'] }));
    return Array.from({ length: 5 }, () => work.next()).find(({ done }) => done)?.value;
  };
  t.like(effectsOf('first', '#all'), [{ delta: null }]);
  t.like(effectsOf('equal', '#all'), [{ delta: { put: [{ id: 'equal' }] } }]);
  t.like(effectsOf('different', '@r1'), [{ delta: { put: [{ id: 'different' }] } }]);
});

test('a combination of attributes that was out of use while a member changed selects later members too', (t) => {
  const [source, graph] = [new ModelSource(), new ModelGraph()];
  const put = (kind: string, id: string, spec: Entity['spec']): Entity => {
    const { entity } = source.put(kind, id, id, spec);
    graph.replace(graph.get(kind, id), entity);
    return entity;
  };
  put('router', 'r1', { roleAttributes: ['a', 'b'] });
  const policy = put('policy', 'p', { semantic: 'AllOf', routerRoles: ['#a', '#b'] });
  graph.replace(policy, undefined);
  t.deepEqual([...graph.audienceOf(policy)], ['r1']);
  put('router', 'r1', { roleAttributes: ['a', 'b', 'c'] });
  graph.replace(undefined, policy);
  put('router', 'r2', { roleAttributes: ['a', 'b'] });
  t.deepEqual([...graph.audienceOf(policy)], ['r1', 'r2']);
});
