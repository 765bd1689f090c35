/** Text that the refusals of the planner and of the rollout policy share. Pure. */

import { pauseText } from '../../../../messaging/rules/rollout/events.js';
import { cutOffBy } from '../../../../messaging/rules/rollout/lost-services.js';
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import type { AllowedChange, Models } from '../../../../messaging/rules/rollout/targets.js';
import { isAllowedRemoval, targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { shellOperands, shellOption } from '../../../../messaging/util/shell-word.js';
import { formatDuration, plural } from '../../../../messaging/util/words.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { isDisabledRouter } from '../../../../messaging/wire/kinds/router.js';
import { byIdOfKind } from '../../../../messaging/wire/model/entity-key.js';
import { isPaused, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { type FleetChange, fleetOf } from './split-stages.js';

export function nounOf(ids: readonly string[], routers: FleetChange['routers']): string {
  return ids.every(fleetOf(routers).isOnline) ? 'online router' : 'router';
}

/** The policy that the leader enforces, if there is one. */
export const enforced = (policy: FleetChange['policy']) => (policy?.isImplied ? null : (policy ?? null));

/** The flags that write a change at once. */
export const noStagesFlags = (policy: FleetChange['policy']): string =>
  enforced(policy) ? '`--stages none --i-understand CLUSTER`' : '`--stages none`';

export function tooManyStoppedError(routers: readonly string[], input: Omit<FleetChange, 'sizes'>): QuorateError {
  const names = namesText(routers, routers.length);
  const counted = `${routers.length} ${nounOf(routers, input.routers)}s`;
  const what = areCutOff(routers, input)
    ? `leaves ${counted} without any service`
    : `disables or deletes ${counted}, or takes a config from them`;
  return new QuorateError(
    'check-failed',
    `the change ${what} (${names}); no stage could notice if that does harm`,
    `Nothing was changed. ${stopRemedy(routers, input)}`,
  );
}

const areCutOff = (routers: readonly string[], change: Models): boolean =>
  new Set(cutOffBy(change)).isSupersetOf(new Set(routers));

export function firstConfigsError(routers: readonly string[]): QuorateError {
  return new QuorateError(
    'check-failed',
    `this gives ${routers.length} running routers (${namesText(routers, routers.length)}) their first config at once`,
    'Nothing was changed. Use `quorate apply -f FILE`, which does that in stages. To give it to all of them at once, add `--stages none`.',
  );
}

/**
 * The advice on how to stop routers on purpose. It suggests no override, which would also remove the stages from the rest of
 * the change.
 */
export function stopRemedy(stopped: readonly string[], change: AllowedChange & Pick<FleetChange, 'policy'>): string {
  const { after, policy } = change;
  const remaining = routersById(after);
  const deleted = stopped.filter((id) => !remaining.has(id));
  if (deleted.length > 0)
    return `To remove ${namesText(deleted, deleted.length)} for good, let an administrator run \`quorate routers retire ID\` for each, and then repeat the command.`;
  if (areCutOff(stopped, change))
    return `Check the roles of the access policies, the services and the routers. If the loss is intended, make that change separately, with ${noStagesFlags(policy)}.`;
  if (stopped.some((id) => isDisabledRouter(remaining.get(id)))) {
    const how =
      policy && enforced(policy)
        ? `for ${plural(policy.allowance.limit, 'router')} every ${formatDuration(policy.bakeMs)}`
        : 'with `--stages none`';
    return `If the routers are to be disabled, do that separately, ${how}.`;
  }
  return `If files are missing, apply the whole folder. If the routers move to another config type, add its config and its rule first, and remove the former config afterwards. If the removal is intended, add \`${removalFlags(stopped, change)}\`, which keeps the stages.`;
}

const removalsNamedMax = 3;

/** Names the configs that these routers lose, or the types of those configs if they are many. */
function removalFlags(routers: readonly string[], change: AllowedChange): string {
  const rows = routers.flatMap((id) => targetsOf(change).of(id));
  const lost = rows.filter((row) => row.to === null && !isAllowedRemoval(row, change.allowRemoval));
  const configs = new Set(lost.map(({ config }) => config));
  const [kind, ids] =
    configs.size > removalsNamedMax ? ['configType', new Set(lost.map(({ type }) => type))] : ['config', configs];
  const held = byIdOfKind(change.before, kind);
  return Array.from(ids, (id) => shellOption('allow-removal', held.get(id)?.name ?? id)).join(' ');
}

/**
 * Returns the error for a paused rollout. Even the command that started the rollout does not resume it, because a pipeline may
 * run that command repeatedly.
 * @param untilStage the stage after which this command would pause
 */
export function pausedRefusal(rollout: StagedRollout, untilStage = Infinity): QuorateError | null {
  const { title, name, stage, pausedBy } = rollout;
  const command = (verb: string) => `\`quorate rollout ${verb}${name === undefined ? '' : ` ${shellOperands(name)}`}\``;
  if (!isPaused(rollout) || (pausedBy === undefined && stage >= untilStage)) return null;
  return new QuorateError('rollout-running', `the rollout of ${title} is ${pauseText(rollout)}`, {
    remedy: `Nothing was changed. Continue it with ${command('resume')}, or undo it with ${command('abort')}.`,
  });
}

/** Adds `--stages none` to the remedy of a refusal that only the default stages cause. */
export function withNoStagesRemedy(refusal: QuorateError): QuorateError {
  const { remedy } = refusal;
  const flag = noStagesFlags(null);
  if (remedy.includes(flag)) return refusal;
  return QuorateError.fromWire({
    ...refusal.toWire(),
    remedy: `${remedy} To give the change to all routers at once, add ${flag}.`,
  });
}

/** The suffix for the advice to repeat a failed or aborted change. It names `--retry-failed` if the policy requires that flag. */
export function withRetryFlag({ rolloutPolicy }: Pick<NodeStatus, 'rolloutPolicy'>): string {
  return rolloutPolicy?.retry === 'manual' ? ' with `--retry-failed`' : '';
}

/** The ways to make a change that no online router can try, the safest first. */
export function noCanaryRemedy(offline: readonly string[], planned: FleetChange['policy']): string {
  const policy = enforced(planned);
  const atOnce = `To give the change to all routers at once, add ${noStagesFlags(policy)}${policy ? ', which needs admin access' : ''}.`;
  if (offline.length === 0) return `See \`quorate routers\`. ${atOnce}`;
  const wait = `Repeat the command when ${offline.length > 1 ? 'one of ' : ''}${namesText(offline, offline.length)} is online: see \`quorate routers\`.`;
  const slowly = policy
    ? ` Or change ${plural(policy.allowance.limit, 'router')} every ${formatDuration(policy.bakeMs)}, with \`--stages none\`.`
    : '';
  return `${wait}${slowly} ${atOnce}`;
}
