/** Small drawn models of routers and configs. Ids and data have few values, so that two models have much in common. */
import * as fc from 'fast-check';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { entity } from '../system/rollouts/plan-fixtures.js';

export const drawnRouters = ['a', 'b', 'c', 'd'];
export const drawnTypes = ['web.v1', 'web.v2', 'dns.v1'];

const configsOf = (type: string) => [`${type}-x`, `${type}-y`];
const data = fc.record({ port: fc.integer({ min: 1, max: 2 }) });
const next = fc.record({ data, routers: fc.subarray(drawnRouters) });

const config = (type: string, id: string) =>
  fc.record({ data, next }, { requiredKeys: ['data'] }).map((spec) => entity('config', id, { type, ...spec }));

const router = (id: string) =>
  fc
    .record({
      configs: fc.tuple(...drawnTypes.map((type) => fc.subarray(configsOf(type), { maxLength: 1 }))),
      disabled: fc.constantFrom(false, false, false, true),
    })
    .map(({ configs, disabled }) => entity('router', id, { configs: configs.flat(), disabled }));

const model: fc.Arbitrary<readonly Entity[]> = fc
  .tuple(
    ...drawnTypes.flatMap((type) => configsOf(type).map((id) => config(type, id))),
    ...drawnRouters.map((id) => fc.option(router(id))),
  )
  .map((all) => all.filter((each) => each !== null));

export const drawnChange = fc.record({ before: model, after: model });
