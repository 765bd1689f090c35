/** What the leader writes for a stage of a rollout. */
import test from 'ava';
import { revokedTag } from '../../../../../../messaging/rules/registers/revocation.js';
import type { RolloutPlan } from '../../../../../../messaging/wire/schemas/stages.js';
import type { EntityCommand } from '../../../../../../node/model/index.js';
import { StageWrites } from '../../../../../../node/server/fleet/rollouts/stage-writes.js';
import { firstStage } from '../../../../../support/reports.js';

const plan: RolloutPlan = {
  stages: [['a'], ['b'], ['c']],
  writes: [
    { stage: 1, type: 'updated', kind: 'router', id: 'a', patch: { spec: { cost: 1, disabled: false } } },
    { stage: 2, type: 'updated', kind: 'router', id: 'b', patch: { spec: { cost: 2 } } },
    { stage: 3, type: 'updated', kind: 'config', id: 'web', patch: { spec: { data: { port: 81 } } }, shared: true },
  ],
};

/** The specs that a stage writes, by entity id. */
async function writesOf(
  stage: number,
  { tags = {}, isRepeated = false, isValid = true } = {},
): Promise<Record<string, unknown>> {
  const specs: Record<string, unknown> = {};
  const parts = {
    model: {
      get: (kind: string) => ({ tags, spec: kind === 'router' ? { configs: ['web'] } : {} }),
      outcomeOf: () => (isRepeated ? { type: 'changed' } : undefined),
    },
    schemas: {
      checked: async (_: unknown, command: unknown) =>
        isValid ? command : Promise.reject(new Error('breaks the schema')),
    },
    write: async (command: EntityCommand) => {
      if (command.type === 'update') specs[command.id] = command.patch.spec;
    },
  };
  await new StageWrites(parts as never, { ...firstStage, stage, written: stage - 1 }, plan, {
    at: 0,
    by: 'ann',
  }).writeStage();
  return specs;
}

test('a stage makes only its own writes, and the last one removes the staged data', async (t) => {
  const data = { port: 81 };
  t.deepEqual(await writesOf(1), { a: { cost: 1, disabled: false }, web: { next: { data, routers: ['a'] } } });
  t.deepEqual(await writesOf(2), { b: { cost: 2 }, web: { next: { data, routers: ['a', 'b'] } } });
  t.deepEqual(await writesOf(3), { web: { data, next: null } });
  t.deepEqual(await writesOf(3, { isRepeated: true }), {});
});

test('a stage does not enable a router that has been revoked since the plan', async (t) => {
  t.deepEqual((await writesOf(1, { tags: { [revokedTag]: '1' } }))['a'], { cost: 1 });
});

test('staged data is checked against its schema', async (t) => {
  await t.throwsAsync(writesOf(1, { isValid: false }), { message: 'breaks the schema' });
});
