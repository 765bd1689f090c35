/** Classifies a router that was given a change, by what the rollout has recorded of it and by its reports. Pure. */
import type { Applied, LostRouter, Rejection } from '../../../messaging/schemas/rollout.js';
import type { StagedRollout } from '../../../messaging/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import type { RouterVerdict } from './command-changes.js';

/** A router is *troubled* if it was unhealthy or rejecting when the rollout started, and otherwise *ready*. */
export interface Condition {
  readonly wasUnhealthy: boolean;
  readonly wasRejecting: boolean;
  readonly offlineAtStage: boolean;
  readonly unhealthyAtStage: boolean;
}

export interface RouterReport extends Pick<Progress, 'presence' | 'applied'> {
  /** What the report says about the writes of the rollout. */
  readonly verdict: RouterVerdict;
  /** Whether no further attempt at a rejected change is worth waiting for. */
  readonly isSettled?: boolean;
  /** How a session of the router has ended during the stage, if one has. */
  readonly ended?: LostRouter['cause'] | undefined;
  /** Whether the router has recovered during the stage, and has become unhealthy again. */
  readonly hasRelapsed?: boolean;
  /** Whether a router with a fault still has time to apply the change and to recover. */
  readonly hasTime: boolean;
}

export type RouterState =
  | { readonly type: 'good' | 'pending' | 'offline' }
  | { readonly type: 'harmed' | 'as before'; readonly by: 'health' | 'rejection' }
  | { readonly type: 'unknown'; readonly cause: LostRouter['cause'] };

export function stateOf(condition: Condition, report: RouterReport): RouterState {
  const { presence, applied, verdict, ended, hasTime } = report;
  const isSick = condition.wasUnhealthy && (applied?.health?.healthy !== true || report.hasRelapsed);
  if (presence === 'offline' && condition.offlineAtStage && (isSick || ended === undefined)) return { type: 'offline' };
  // A router that does not serve cannot get worse by a rejection or a restart. Its silence may hide either outcome.
  if (isSick && presence === 'offline') return { type: 'unknown', cause: 'offline' };
  if (isSick) return verdict.state === 'pending' && hasTime ? { type: 'pending' } : { type: 'as before', by: 'health' };
  if (ended !== undefined || presence === 'offline') return { type: 'unknown', cause: ended ?? 'offline' };
  if (verdict.state === 'pending') return { type: 'pending' };
  const rejection = verdict.state === 'rejected' ? verdict.rejection : undefined;
  if (rejection !== undefined && !(condition.wasRejecting && hasEarlierCause(rejection, applied))) {
    const mayPass = !report.isSettled || (rejection.unverified === true && hasTime);
    return mayPass ? { type: 'pending' } : { type: 'harmed', by: 'rejection' };
  }
  if (applied?.health?.healthy === false) {
    const mayRecover = hasTime && (condition.unhealthyAtStage || rejection !== undefined);
    return mayRecover ? { type: 'pending' } : { type: 'harmed', by: 'health' };
  }
  return rejection === undefined ? { type: 'good' } : { type: 'as before', by: 'rejection' };
}

/**
 * Whether a router that was already rejecting rejects the change for that cause. Configs that a program takes together
 * are rejected together, with one reason. A rejection beside others with different reasons is a new one.
 */
function hasEarlierCause(rejection: Rejection, applied: Applied | undefined): boolean {
  const others = applied?.rejected.filter(({ kind, id }) => kind !== rejection.kind || id !== rejection.id) ?? [];
  return (
    rejection.sinceVersion !== undefined ||
    others.length === 0 ||
    others.some(({ reason }) => reason === rejection.reason)
  );
}

/** A change can harm routers that do not get it. The record has room for this many of them. */
const elsewhereMax = 1_000;

/** A router that the record does not name, such as a new one, is ready. */
export function conditionsIn(rollout: StagedRollout): (router: string) => Condition {
  const [unhealthy, rejecting, offline] = [rollout.unhealthy, rollout.rejecting, rollout.offline].map(
    (ids) => new Set(ids),
  );
  // Releases before 0.7.0 kept both kinds of unhealthy routers in one list.
  const unhealthyAtStage = new Set(rollout.unhealthyAtStage ?? rollout.unhealthy);
  return (router) => ({
    wasUnhealthy: unhealthy?.has(router) === true,
    wasRejecting: rejecting?.has(router) === true,
    offlineAtStage: offline?.has(router) === true,
    unhealthyAtStage: unhealthyAtStage.has(router),
  });
}

/**
 * The fields of the record once the routers `joining` get the change.
 * @param all the last reports of all routers, also of those that are offline
 * @param exposed the routers that had the same change before. It cannot plead the harm of its own earlier attempt.
 */
export function conditionsWith(
  rollout: StagedRollout,
  { planned, joining }: Readonly<Record<'planned' | 'joining', readonly string[]>>,
  all: readonly Pick<Progress, 'id' | 'presence' | 'applied'>[],
  exposed: readonly string[],
): Pick<StagedRollout, 'offline' | 'unhealthy' | 'rejecting' | 'unhealthyAtStage' | 'healthyElsewhere'> {
  const ids = new Set(planned);
  const { reports = [], others = [] } = Object.groupBy(all, ({ id }) => (ids.has(id) ? 'reports' : 'others'));
  const online = new Set(reports.flatMap(({ id, presence }) => (presence === 'online' ? id : [])));
  const offline = [...rollout.offline, ...joining.filter((id) => !online.has(id))];
  // Without drivers, the leader asks for no positive evidence, so every router has to be judged.
  if (rollout.drivers === undefined) return { offline };
  const those = (isSo: (applied: Applied) => boolean) =>
    reports.flatMap(({ id, applied }) => (applied && isSo(applied) && !exposed.includes(id) ? id : []));
  const [unhealthy, joined] = [those(({ health }) => health?.healthy === false), new Set(joining)];
  const earlier = (rollout.unhealthyAtStage ?? rollout.unhealthy ?? []).filter((id) => !joined.has(id));
  const atStage = { offline, unhealthyAtStage: [...earlier, ...unhealthy.filter((id) => joined.has(id))] };
  if (rollout.stage > 0) return atStage;
  const rejecting = those(({ rejectedCount }) => rejectedCount > 0);
  const healthy = others.flatMap(({ id, presence, applied }) =>
    presence === 'online' && applied?.health?.healthy ? id : [],
  );
  return {
    ...atStage,
    ...(unhealthy.length > 0 && { unhealthy }),
    ...(rejecting.length > 0 && { rejecting }),
    ...(healthy.length > 0 && { healthyElsewhere: healthy.slice(0, elsewhereMax) }),
  };
}
