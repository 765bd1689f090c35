/** Words that the refusals of the planner and of the rollout policy share. Pure. */

import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { formatDuration, plural } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { Step } from '../../model-access/step.js';
import { type FleetChange, fleetOf } from './split-stages.js';

export function nounOf(ids: readonly string[], routers: FleetChange['routers']): string {
  return ids.every(fleetOf(routers).isOnline) ? 'online router' : 'router';
}

/** How to stop routers on purpose. An override would also take the stages from the rest of the change. */
export function stopRemedy(
  stopped: readonly string[],
  { after, policy }: Pick<FleetChange, 'after' | 'policy'>,
): string {
  const remaining = routersById(after);
  const deleted = stopped.filter((id) => !remaining.has(id));
  if (deleted.length > 0)
    return `To remove ${namesText(deleted, deleted.length)} for good, let an administrator run \`quorate routers retire ID\` for each, and then repeat the command.`;
  const how = policy
    ? `for ${plural(policy.allowance.limit, 'router')} every ${formatDuration(policy.bakeMs)}`
    : 'with `--stages none`';
  return `If that is intended, do it separately, ${how}.`;
}

/** @param step the step whose entity the rollout holds; without one, the change needs stages of its own */
export function conflictError({ title, startedBy }: StagedRollout, step?: Step): QuorateError {
  const what = `the unfinished rollout of ${title} by ${startedBy}`;
  const message =
    step === undefined
      ? `a new rollout cannot start before ${what} has ended`
      : `the ${step.kind} ${step.entity.name} is part of ${what}`;
  return new QuorateError('rollout-running', message, {
    remedy:
      'Nothing was changed. See `quorate rollout status`. Wait for that rollout, or end it with `quorate rollout resume`, `promote` or `abort`. If it has failed and stands still, or this leader has seen no driver for a minute, `apply` with files for all its entities replaces it. In an emergency, `--i-understand CLUSTER` aborts it and makes this change.',
  });
}

/** Ends the advice to repeat a change that has failed or was aborted. */
export function withRetryFlag({ rolloutPolicy }: Pick<NodeStatus, 'rolloutPolicy'>): string {
  return rolloutPolicy?.retry === 'manual' ? ' with `--retry-failed`' : '';
}

/** The ways to make a change that no online router can try, the safest first. */
export function noCanaryRemedy(
  offline: readonly string[],
  policy: FleetChange['policy'],
  withoutStages: string,
): string {
  const atOnce = `To give the change to all routers at once, add ${withoutStages}${policy ? ', which needs admin access' : ''}.`;
  if (offline.length === 0) return `See \`quorate routers\`. ${atOnce}`;
  const wait = `Repeat the command when ${offline.length > 1 ? 'one of ' : ''}${namesText(offline, offline.length)} is online: see \`quorate routers\`.`;
  const slowly = policy
    ? ` Or change ${plural(policy.allowance.limit, 'router')} every ${formatDuration(policy.bakeMs)}, with \`--stages none\`.`
    : '';
  return `${wait}${slowly} ${atOnce}`;
}
