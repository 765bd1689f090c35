/** What ends the hold of a config. test/system/recovery/held-configs.long.test.ts draws the losses themselves. */
import test from 'ava';
import { beginHolds, followHolds, runningIn } from '../../../../../../messaging/clients/router/config/holds.js';
import type { Position } from '../../../../../../messaging/wire/position.js';
import type { Entity } from '../../../../../../messaging/wire/schemas/model.js';

const entity = (kind: string, id: string, spec: Entity['spec'], updatedAt = 1): Entity => ({
  kind,
  id,
  name: id,
  tags: {},
  spec,
  version: 1,
  createdAt: 1,
  updatedAt,
});
const modelWith = (text: string, router: Entity['spec'] | null = {}) => {
  const all = [
    entity('config', 'web', { type: 'web.v1', data: { text } }, text === 'lost' ? 2 : 1),
    ...(router ? [entity('router', 'edge', { configs: ['web'], ...router })] : []),
  ];
  return { get: (kind: string, id: string) => all.find((each) => each.kind === kind && each.id === id) };
};
const at = (epoch: number, indexType: Position['indexType'] = 'legacy'): Position => ({
  timeline: { id: `t${epoch}`, epoch },
  indexType,
  index: 1,
});
const lost = runningIn(modelWith('lost'), 'edge', at(1), null);

for (const [title, model, position, isHeld] of [
  ['nothing', modelWith('old'), at(1), true],
  ['a migration', modelWith('old'), at(2, 'raft'), true],
  ['a restore', modelWith('old'), at(2), false],
  ['a new cluster from a backup', modelWith('old'), at(1_001, 'raft'), false],
  ['a disabling', modelWith('old', { disabled: true }), at(1), false],
] as const)
  test(`after ${title}, a router ${isHeld ? 'holds its config' : 'follows the cluster'}, also if it was away`, (t) => {
    const holds = beginHolds(lost, modelWith('old'), 'edge', at(1));
    t.is(holds && followHolds(holds, model, 'edge', position) !== null, isHeld);
    t.is(beginHolds(lost, model, 'edge', position) !== null, isHeld);
  });

test('the deletion of a router ends its holds, although the cluster has no config for it before or after', (t) => {
  const holds = beginHolds(lost, modelWith('old', { configs: [] }), 'edge', at(1));
  t.not(holds, null);
  t.is(holds && followHolds(holds, modelWith('old', null), 'edge', at(1)), null);
});

for (const [title, more, next, isHeld] of [
  ['new data', {}, undefined, false],
  ['a new tag', { tags: { note: 'x' } }, undefined, true],
  ['a new name', { name: 'renamed' }, undefined, true],
  ['a stage for other routers', {}, { data: { text: 'staged' }, routers: ['other'] }, true],
] as const)
  test(`a router that was away ${isHeld ? 'holds' : 'does not hold'} a config that has had ${title} since`, (t) => {
    const spec = { type: 'web.v1', data: { text: 'old' }, ...(next && { next }) };
    const config = { ...entity('config', 'web', spec, 3), ...more };
    const model = { get: (kind: string, id: string) => (kind === 'config' ? config : modelWith('old').get(kind, id)) };
    t.is(beginHolds(lost, model, 'edge', at(1)) !== null, isHeld);
  });
