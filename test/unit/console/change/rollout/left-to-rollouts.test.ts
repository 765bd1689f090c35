/** What `apply` leaves to an unfinished rollout, and what it writes itself. */
import test from 'ava';
import type { Step } from '../../../../../console/change/reconcile/step.js';
import { compareWithRollout, withoutDelivered } from '../../../../../console/change/rollout/plan/left-to-rollouts.js';
import { configIdsOf } from '../../../../../messaging/wire/kinds/config.js';
import { entityKey } from '../../../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import { changeOf, config, entity, router, unfinishedOf } from '../../../../system/rollouts/plan-fixtures.js';

const held = [...['web1', 'web2', 'dns1', 'dns2'].map((id) => config(id, 1)), router('a', ['web1', 'dns1'])];
const a = (...configs: string[]) => router('a', configs);
const withWindow = entity('router', 'a', { configs: ['web1', 'dns1'], window: '01:00-02:00 UTC' }, { site: 'prod' });

interface Given {
  readonly rollout: readonly Entity[];
  readonly files: readonly Entity[];
  readonly pruned?: string;
  readonly isAborted?: boolean;
  readonly isUndoing?: boolean;
}

/** The writes that are left, and after a `!` the entities to which the files give other values than the rollout. */
function restOf({ rollout, files, pruned, isAborted, isUndoing }: Given): string {
  const change = changeOf(held, files);
  const deleted = held.filter(({ id }) => id === pruned);
  const steps = [
    ...change.steps.filter(({ fields }) => fields.length > 0),
    ...deleted.map(
      (each): Step => ({ type: 'deleted', kind: each.kind, entity: each, before: each, fields: [], version: 1 }),
    ),
  ];
  const after = change.after.filter(({ id }) => id !== pruned);
  const running = unfinishedOf(held, rollout);
  const unfinished = isUndoing ? { ...running, rollout: { ...running.rollout, state: 'undoing' as const } } : running;
  const standing = compareWithRollout(unfinished, {
    held,
    after,
    described: new Set([...files, ...deleted].map(entityKey)),
  });
  const plan = { steps, writes: steps, after, notes: [], unchanged: 0 };
  const { writes } = withoutDelivered(plan, held, isAborted ? [] : [standing], isAborted ? [standing] : []);
  const rest = writes.map(({ entity }) => (entity.kind === 'router' ? `a(${configIdsOf(entity)})` : entity.id));
  return [...rest, ...standing.contradicted.map((key) => `!${key}`), ...(standing.isCovered ? [] : ['uncovered'])].join(
    ' ',
  );
}

const [web, dns] = [config('web1', 2), config('dns1', 2)];
const table: readonly [title: string, Given, rest: string][] = [
  ['the same files leave nothing', { rollout: [web], files: [web] }, ''],
  ['a commit on top leaves its own change', { rollout: [web], files: [web, dns] }, 'dns1'],
  ['other values contradict it', { rollout: [web], files: [config('web1', 3)] }, 'web1 !config/web1'],
  ['so do the earlier values', { rollout: [web], files: [config('web1', 1)] }, '!config/web1'],
  ['files without its entities cannot replace it', { rollout: [web], files: [dns] }, 'dns1 uncovered'],
  ['one that is being undone delivers nothing', { rollout: [web], files: [web], isUndoing: true }, 'web1 !config/web1'],
  ['a reference of another type is left', { rollout: [a('web2', 'dns1')], files: [a('web2', 'dns2')] }, 'a(web1,dns2)'],
  ['the order of references is no difference', { rollout: [a('web2', 'dns1')], files: [a('dns1', 'web2')] }, ''],
  [
    'a window is written beside it',
    { rollout: [router('a', ['web1', 'dns1'], 'prod')], files: [withWindow] },
    'a(web1,dns1)',
  ],
  [
    'a config that is still in use is not pruned',
    { rollout: [a('web2', 'dns1')], files: [a('web2', 'dns1')], pruned: 'web1' },
    '',
  ],
  ['one that is not in use is', { rollout: [a('web2', 'dns1')], files: [a('web2', 'dns1')], pruned: 'dns2' }, 'dns2'],
  [
    'an override does not write the other values of the rollout that it aborts',
    { rollout: [web, dns], files: [config('web1', 3), dns], isAborted: true },
    'web1 !config/web1',
  ],
  [
    'except for a new config that the rest needs',
    {
      rollout: [web, config('dns3', 1)],
      files: [config('web1', 3), config('dns3', 1), a('web1', 'dns3')],
      isAborted: true,
    },
    'web1 dns3 a(web1,dns3) !config/web1',
  ],
];
for (const [title, given, rest] of table) test(title, (t) => t.is(restOf(given), rest));
