/** Words that the refusals of the planner and of the rollout policy share. Pure. */

import { namesText } from '../../messaging/rollout/reports.js';
import { routersById } from '../../messaging/rollout-policy/allowance.js';
import { formatDuration, plural } from '../../messaging/util/words.js';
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
    return `To remove ${namesText(deleted, deleted.length)} for good, run \`quorate routers retire ID\` for each, and then repeat the command.`;
  const how = policy
    ? `for ${plural(policy.allowance.limit, 'router')} every ${formatDuration(policy.bakeMs)}`
    : 'with `--stages none`';
  return `If that is intended, do it separately, ${how}.`;
}
