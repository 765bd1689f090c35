/**
 * Tests configs for a router that receives only its own part of the model: which configs the controllers send, and how
 * the router applies changes to them.
 */
import test from 'ava';
import { RouterModel } from '../../../../../../messaging/clients/router/model-view.js';
import { toChange } from '../../../../../../messaging/clients/router/sync/change.js';
import { partAfter, partOf } from '../../../../../../messaging/clients/router/sync/part.js';
import type { Entity } from '../../../../../../messaging/index.js';
import { configIdsOf } from '../../../../../../messaging/wire/kinds/config.js';
import { selectionOf, selects } from '../../../../../../messaging/wire/kinds/selection.js';
import type { ModelChange } from '../../../../../../messaging/wire/schemas/model.js';
import { SharedModel, type Wanted } from '../../../../../../node/server/fleet/routers/sync/shared-model.js';
import { type Random, seededRandom } from '../../../../../support/random.js';
import { ModelSource, Replica, sorted } from '../../../../../system/router/support/source.js';

const configIds = ['c0', 'c1', 'c2', 'c3', 'c4', 'c5'];

function randomChange(source: ModelSource, random: Random): ModelChange {
  const some = (from: readonly string[], share: number) => from.filter(() => random.chance(share));
  const holder = { roleAttributes: some(['a', 'b'], 0.6), configs: some(configIds, 0.2) };
  const roles = { routerRoles: some(['#a', '#b'], 0.7), serviceRoles: some(['#a', '#b'], 0.6) };
  const service = random.pick(['s0', 's1', 's2']);
  const config = random.pick(configIds);
  return random.pick([
    () => source.put('router', random.pick(['r1', 'r2']), undefined, holder),
    () => source.put('service', service, undefined, holder),
    () => source.put('policy', random.pick(['p0', 'p1']), undefined, roles),
    () => source.put('config', config, undefined, { type: `t-${config}`, data: holder }),
    () =>
      source.entities.has(`service/${service}`) ? source.delete('service', service) : source.put('service', service),
  ])();
}

function expected(source: ModelSource, router: string): readonly Entity[] {
  const all = [...source.entities.values()];
  const ofKind = (kind: string) => all.filter((each) => each.kind === kind);
  const self = ofKind('router').filter(({ id }) => id === router);
  const policies = ofKind('policy').filter((each) => self.some((it) => selects(selectionOf(each, 'routerRoles'), it)));
  const services = ofKind('service').filter((it) =>
    policies.some((by) => selects(selectionOf(by, 'serviceRoles'), it)),
  );
  const configs = ofKind('config').filter(({ id }) => [...self, ...services].flatMap(configIdsOf).includes(id));
  const types = ofKind('configType').filter(({ id }) => configs.some(({ spec }) => spec['type'] === id));
  return sorted([...self, ...policies, ...services, ...configs, ...types]);
}

function controllerOf(source: ModelSource): (wanted: Wanted) => Promise<readonly Entity[]> {
  const reader = new Replica(source);
  reader.catchUp();
  const limits = { replyBytesMax: 400 };
  const model = new SharedModel({ reader, controller: 'n1', yieldTurn: async () => {}, now: () => 0, limits });
  const from = async (cursor: string | null, wanted: Wanted): Promise<readonly Entity[]> => {
    const page = JSON.parse(Buffer.from(await model.page(cursor, wanted)).toString());
    return [...page.entities, ...(page.cursor === null ? [] : await from(page.cursor, wanted))];
  };
  return async (wanted) => sorted(await from(null, wanted));
}

test('a router holds exactly the configs of itself and its services, and an older one gets none', async (t) => {
  let followed = 0;
  for (let seed = 1; seed <= 15; seed += 1) {
    const [source, random, model] = [new ModelSource(), seededRandom(seed), new RouterModel()];
    for (const id of configIds) {
      source.put('configType', `t-${id}`);
      source.put('config', id, undefined, { type: `t-${id}`, data: {} });
    }
    let part = partOf('r1', []);
    for (let step = 0; step < 60; step += 1) {
      const change = randomChange(source, random);
      const after = partAfter(part, change);
      const wanted = expected(source, 'r1');
      if (after === null) {
        const take = controllerOf(source);
        t.deepEqual(await take({ own: 'r2', configs: true }), expected(source, 'r2'));
        const older = wanted.filter(({ kind }) => !kind.startsWith('config'));
        t.deepEqual(await take({ own: 'r1' }), older);
        const entities = await take({ own: 'r1', configs: true });
        t.deepEqual(entities, wanted);
        part = partOf('r1', entities);
        model.replace(entities, source.position, part);
      } else {
        part = after;
        followed += model
          .apply(toChange(change), 'event', part)
          .filter(({ entity }) => entity.kind === 'config').length;
      }
      t.deepEqual(sorted(model.kinds().flatMap((kind) => model.list(kind))), wanted, `seed ${seed}, step ${step}`);
    }
  }
  t.true(followed > 20, 'configs were changed and dropped without fetching');
});
