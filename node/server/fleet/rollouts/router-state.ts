/** Classifies a router that was given a change, by what the rollout has recorded of it and by its reports. Pure. */

import {
  type AppliedReport,
  activePrograms,
  type ProgramReport,
} from '../../../../messaging/rules/rollout/programs.js';
import { unhealthyPrograms } from '../../../../messaging/rules/rollout/reports.js';
import { causeIdOf } from '../../../../messaging/wire/model/cause-id.js';
import type { LostRouter, Rejection } from '../../../../messaging/wire/schemas/rollout.js';
import type { ProgramFaults, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import type { RouterVerdict } from './command-changes.js';
import { watchedAtStart } from './cut-off.js';

/**
 * A router is *troubled* if it was unhealthy or rejecting when the rollout started, and otherwise *ready*. It can recover
 * from that, but a later fault is never an excuse.
 */
export interface Condition {
  readonly wasUnhealthy: boolean;
  /** The {@link causeOf} each of its rejections. */
  readonly rejectedFor: readonly string[];
  readonly offlineAtStage: boolean;
  readonly unhealthyAtStage: boolean;
  /** Which of several programs had those faults. Absent if that is not known. */
  readonly programFaults?: ProgramFaults | undefined;
}

export interface RouterReport extends Pick<Progress, 'presence' | 'applied'> {
  /** What the report says about the writes of the rollout. */
  readonly verdict: RouterVerdict;
  /** Whether no further attempt at a rejected change is worth waiting for. */
  readonly isSettled?: boolean;
  /** How a session of the router has ended during the stage, if one has. */
  readonly ended?: LostRouter['cause'] | undefined;
  /** Whether the router has been healthy at some time during the stage. */
  readonly hasRecovered?: boolean;
  /** Whether a router with a fault still has time to apply the change and to recover. */
  readonly hasTime: boolean;
}

export type RouterState =
  | { readonly type: 'good' | 'pending' | 'offline' | 'waiting' }
  | { readonly type: 'harmed' | 'as before'; readonly by: 'health' | 'rejection' }
  | { readonly type: 'unknown'; readonly cause: LostRouter['cause'] };

export function stateOf(condition: Condition, report: RouterReport): RouterState {
  const { presence, applied, verdict, ended, hasTime } = report;
  if (verdict.state === 'waiting') return { type: presence === 'offline' ? 'offline' : 'waiting' };
  const isSick = condition.wasUnhealthy && report.hasRecovered !== true;
  if (presence === 'offline' && condition.offlineAtStage && (isSick || ended === undefined)) return { type: 'offline' };
  // A router that does not serve may be restarting for that cause.
  if (presence === 'offline' || (ended !== undefined && !isSick)) return { type: 'unknown', cause: ended ?? 'offline' };
  const rejection = verdict.state === 'rejected' ? verdict.rejection : undefined;
  if (rejection !== undefined && !hasEarlierCause(rejection, condition, applied, isSick)) {
    const mayPass = !report.isSettled || (rejection.unverified === true && hasTime);
    return mayPass ? { type: 'pending' } : { type: 'harmed', by: 'rejection' };
  }
  if (verdict.state === 'pending' && (hasTime || !isSick)) return { type: 'pending' };
  if (isSick) return { type: 'as before', by: 'health' };
  if (applied?.health?.healthy === false) {
    const mayRecover = hasTime && (condition.unhealthyAtStage || rejection !== undefined);
    return mayRecover ? { type: 'pending' } : { type: 'harmed', by: 'health' };
  }
  return rejection === undefined ? { type: 'good' } : { type: 'as before', by: 'rejection' };
}

/** Whether the fault that a router had before explains why it rejects the change. */
function hasEarlierCause(
  rejection: Rejection,
  { rejectedFor }: Condition,
  applied: AppliedReport | undefined,
  isSick: boolean,
): boolean {
  const { id, reason, reverted, unverified, step } = rejection;
  // The failing health check keeps it from accepting anything. An agent cannot reload a program that is down.
  if (isSick && (unverified || reverted || step === 'reload')) return true;
  // A 0.12.0 leader recorded the hash of the reason instead of the cause, so compare both.
  if ([causeOf(rejection), causeIdOf(reason)].some((cause) => rejectedFor.includes(cause))) return true;
  // Configs that a program takes together are refused together, and the message may then read differently.
  return (
    rejectedFor.length > 0 &&
    !reverted &&
    applied?.rejected.some((each) => each.id !== id && each.reason === reason) === true
  );
}

/** Falls back to the hash of the reason if the router sends no `causeId`, as with a 0.12.0 router or an `onApply` handler. */
const causeOf = ({ causeId, reason }: Rejection): string => causeId ?? causeIdOf(reason);

/** A change can harm routers that do not get it. The record has room for this many of them. */
const elsewhereMax = 1_000;

export const programKeyOf = ({ types }: ProgramReport): string => types[0] ?? '';

const noFaultsOf = (router: string): ProgramFaults => ({ router, unhealthy: [], unhealthyAtStage: [], rejecting: [] });

/** A router that the record does not name, such as a new one, is ready. */
export function conditionsIn(rollout: StagedRollout): (router: string) => Condition {
  const unhealthy = new Set(rollout.unhealthy);
  const offline = new Set(rollout.offline);
  const rejecting = new Map(rollout.rejecting?.map(([router, ...causes]) => [router, causes]));
  // Releases before 0.7.0 kept both kinds of unhealthy routers in one list.
  const unhealthyAtStage = new Set(rollout.unhealthyAtStage ?? rollout.unhealthy);
  const faults = new Map(rollout.programFaults?.map((each) => [each.router, each]));
  const programFaultsOf = (router: string): ProgramFaults | undefined => {
    const hadFault = unhealthy.has(router) || unhealthyAtStage.has(router) || rejecting.has(router);
    return faults.get(router) ?? (hadFault || rollout.programFaults === undefined ? undefined : noFaultsOf(router));
  };
  return (router) => ({
    programFaults: programFaultsOf(router),
    wasUnhealthy: unhealthy.has(router),
    rejectedFor: rejecting.get(router) ?? [],
    offlineAtStage: offline.has(router),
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
  all: readonly Report[],
  exposed: readonly string[],
): Pick<
  StagedRollout,
  'offline' | 'unhealthy' | 'rejecting' | 'unhealthyAtStage' | 'programFaults' | 'healthyElsewhere' | 'onlineAtStart'
> {
  const ids = new Set(planned);
  const { reports = [], others = [] } = Object.groupBy(all, ({ id }) => (ids.has(id) ? 'reports' : 'others'));
  const online = new Set(reports.flatMap(({ id, presence }) => (presence === 'online' ? id : [])));
  const offline = [...rollout.offline, ...joining.filter((id) => !online.has(id))];
  // Without drivers, the leader asks for no positive evidence, so every router has to be judged.
  if (rollout.drivers === undefined) return { offline };
  const unhealthy = reports.flatMap(({ id, applied }) =>
    applied?.health?.healthy === false && !exposed.includes(id) ? id : [],
  );
  const joined = new Set(joining);
  const earlier = (rollout.unhealthyAtStage ?? rollout.unhealthy ?? []).filter((id) => !joined.has(id));
  const atStage = { offline, unhealthyAtStage: [...earlier, ...unhealthy.filter((id) => joined.has(id))] };
  const sick = new Set(unhealthy);
  if (rollout.stage > 0)
    return {
      ...atStage,
      unhealthy: rollout.unhealthy?.filter((id) => sick.has(id) || !joined.has(id)),
      ...(rollout.programFaults && { programFaults: faultsAtStage(rollout, reports, joined, exposed) }),
    };
  const rejecting = reports.flatMap(({ id, applied }) =>
    applied?.rejectedCount && !exposed.includes(id) ? [[id, ...new Set(applied.rejected.map(causeOf))]] : [],
  );
  const isWatched = ({ presence, applied }: Report): boolean =>
    presence === 'online' &&
    applied !== undefined &&
    [applied, ...activePrograms(applied)].some(({ health }) => health?.healthy);
  const watched = others.filter(isWatched).slice(0, elsewhereMax);
  const started = { ...rollout, programFaults: faultsAtStart([...reports, ...watched], exposed) };
  return {
    ...atStage,
    onlineAtStart: rollout.onlineAtStart ?? watchedAtStart(all),
    ...(unhealthy.length > 0 && { unhealthy }),
    ...(rejecting.length > 0 && { rejecting }),
    ...(watched.length > 0 && { healthyElsewhere: watched.map(({ id }) => id) }),
    programFaults: faultsAtStage(started, reports, joined, exposed),
  };
}

type Report = Pick<Progress, 'id' | 'presence' | 'applied'>;

function faultsAtStart(reports: readonly Report[], exposed: readonly string[]): ProgramFaults[] {
  return reports.flatMap(({ id, applied }) => {
    if (!applied?.namesPrograms || exposed.includes(id)) return [];
    const unhealthy = unhealthyPrograms(applied).map(programKeyOf);
    const rejecting = activePrograms(applied)
      .filter(({ rejected }) => rejected.length > 0)
      .map((program) => [programKeyOf(program), ...new Set(program.rejected.map(causeOf))]);
    return unhealthy.length + applied.rejectedCount > 0 ? { ...noFaultsOf(id), unhealthy, rejecting } : [];
  });
}

/** A program that has recovered before its stage has no excuse any more. */
function faultsAtStage(
  rollout: StagedRollout,
  reports: readonly Report[],
  joined: ReadonlySet<string>,
  exposed: readonly string[],
): ProgramFaults[] {
  const faults = new Map(rollout.programFaults?.map((each) => [each.router, each]));
  const conditionOf = conditionsIn(rollout);
  for (const { id, applied } of reports) {
    const known = conditionOf(id).programFaults;
    if (!joined.has(id) || exposed.includes(id) || known === undefined) continue;
    const ill = applied?.namesPrograms ? unhealthyPrograms(applied).map(programKeyOf) : undefined;
    if (ill === undefined) faults.delete(id);
    else if (ill.length > 0 || faults.has(id))
      faults.set(id, {
        ...known,
        unhealthy: known.unhealthy.filter((key) => ill.includes(key)),
        unhealthyAtStage: ill,
      });
  }
  return [...faults.values()];
}

export const isReady = ({ wasUnhealthy, rejectedFor }: Condition): boolean => !wasUnhealthy && rejectedFor.length === 0;
