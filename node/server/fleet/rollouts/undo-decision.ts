/** Rule 5: a failed stage is undone, unless that could take a fix away. Pure. */
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import { isCutOff } from './cut-off.js';
import { type GivenRouter, isUndecided, type StageFacts, type StageFailure } from './stage-state.js';

export function undoOrHalt(failed: readonly GivenRouter[], facts: StageFacts): StageFailure {
  const serving = facts.given.filter(
    ({ state, isHealthy, isCatchingUp }) =>
      isHealthy && (state.type === 'good' || state.type === 'unknown' || isCatchingUp),
  );
  const isChangeNeeded = facts.followsHalt || hasEarlierDataFailed(failed, facts);
  const needing = [...(isChangeNeeded ? serving : []), ...mayBeHealed(failed, facts)];
  const { healed, isProvisional } = weighRecoveries(serving, facts);
  const spared = idsOf([...new Set([...healed, ...needing])]);
  return { type: 'fail', routers: idsOf(failed), spared, isProvisional: isProvisional && needing.length === 0 };
}

/**
 * Recoveries halt a rollout only if they are at least as many as the routers that the change has left unhealthy.
 *
 * Example: of four routers with the change, one was unhealthy before and has recovered. The other three turn unhealthy
 * within a second. After the first report, the count is 1 to 1, so the halt is provisional. The second makes it 1 to 2,
 * and the rollout is undone.
 */
function weighRecoveries(serving: readonly GivenRouter[], facts: StageFacts) {
  const healed = serving.filter(({ condition, runsChange }) => condition.unhealthyAtStage && runsChange);
  const unhealthy = facts.given.filter(
    ({ state, isHealthy, condition, isIllWithoutChange }) =>
      isHealthy === false &&
      state.type !== 'offline' &&
      state.type !== 'waiting' &&
      state.type !== 'as before' &&
      !(isIllWithoutChange && (condition.wasUnhealthy || state.type === 'pending')),
  );
  const lost = unhealthy.length + (isCutOff(facts) ? facts.silent.length : 0);
  if (healed.length < lost) return { healed: [], isProvisional: false };
  const mayFollow = facts.given.filter(({ isHealthy }) => isHealthy).length - healed.length;
  return { healed, isProvisional: lost > 0 && healed.length < lost + mayFollow };
}

/** Whether all routers without the change have become unhealthy. If it has harmed them, it does not help those with it. */
function hasEarlierDataFailed(failed: readonly GivenRouter[], { later }: StageFacts): boolean {
  const checked = later.filter(
    ({ presence, isHealthy, condition }) =>
      presence !== 'offline' && isHealthy !== undefined && !condition.wasUnhealthy,
  );
  return (
    checked.length > 0 &&
    checked.every(({ isHealthy }) => !isHealthy) &&
    failed.every(({ isHealthy }) => isHealthy !== false)
  );
}

/** If only troubled routers have fallen silent, nobody knows whether the change has healed them. */
function mayBeHealed(failed: readonly GivenRouter[], { given }: StageFacts): readonly GivenRouter[] {
  const isSilent = (each: GivenRouter): boolean => each.state.type === 'unknown' && isUndecided(each);
  return failed.every(isSilent) && !given.some(({ isExcused }) => isExcused) ? failed : [];
}
