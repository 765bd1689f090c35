/**
 * Harm counts against the rollout that has changed the ill program. Other rollouts judge the router without that program, but
 * do not pass while the harm lasts. Pure.
 */

import { activePrograms, type ProgramReport, withoutPrograms } from '../../../../messaging/rules/rollout/programs.js';
import { rulesType } from '../../../../messaging/wire/kinds/config.js';
import { isUnfinished, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/presence/router-views.js';
import { conditionsIn, programKeyOf } from './router-state.js';

/** What another rollout has changed so far. */
export interface Neighbour {
  readonly rollout: StagedRollout;
  /** Undefined for a router that it has not reached. */
  readonly typesOn: (router: string) => ReadonlySet<string> | undefined;
}

/**
 * `harmed` has the routers whose harm is unresolved, each with the title of the rollout that has done it.
 * @param getsRules whether the judged rollout delivers rules to a router
 */
export function withoutForeignHarm<Report extends Pick<Progress, 'id' | 'applied' | 'presence'>>(
  all: readonly Report[],
  neighbours: readonly Neighbour[],
  getsRules: (router: string) => boolean = () => false,
): { readonly reports: readonly Report[]; readonly harmed: ReadonlyMap<string, string> } {
  const harmed = new Map<string, string>();
  const reports = neighbours.reduce((before, { rollout, typesOn }) => {
    const conditionOf = conditionsIn(rollout);
    return before.map((report) => {
      const { id, applied, presence } = report;
      if (!applied?.namesPrograms || (applied.health?.healthy !== false && applied.rejectedCount === 0)) return report;
      // A rollout of rules may share a program with one of data. The site says which of them came last.
      const hasChanged = (type: string): boolean => {
        const isCharged = applied.chargedToRules?.includes(type) === true;
        if (isCharged && getsRules(id)) return false;
        return typesOn(id)?.has(type) || (isCharged && typesOn(id)?.has(rulesType) === true);
      };
      const ill = activePrograms(applied).filter(
        ({ types, health, rejected }) => (health?.healthy === false || rejected.length > 0) && types.some(hasChanged),
      );
      const faults = conditionOf(id).programFaults;
      const isNew = (program: ProgramReport): boolean => {
        const key = programKeyOf(program);
        return (
          faults !== undefined && ![faults.unhealthyAtStage, ...faults.rejecting].some((keys) => keys.includes(key))
        );
      };
      const isExcused = rollout.excused?.some(({ router }) => router === id);
      if (presence === 'online' && !isExcused && ill.some(isNew)) harmed.set(id, rollout.title);
      return ill.length === 0 ? report : { ...report, applied: withoutPrograms(applied, ill) };
    });
  }, all);
  return { reports, harmed };
}

/** An unfinished rollout may have, and so may one that was undone so recently that its programs are still recovering. */
export function mayHaveHarmed(other: StagedRollout, { startedAt, drive }: StagedRollout, at: number): boolean {
  const sinceAt = Math.max(startedAt, at - 2 * (drive?.timeoutMs ?? 0));
  return isUnfinished(other) || (other.state === 'undone' && (other.endedAt ?? 0) > sinceAt);
}
