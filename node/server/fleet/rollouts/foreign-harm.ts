/**
 * Attributes an unhealthy or rejecting program to the rollout that changed it. Other rollouts judge the router without that
 * program, but their stages do not pass until the program recovers. Pure.
 */

import { activePrograms, type ProgramReport, withoutPrograms } from '../../../../messaging/rules/rollout/programs.js';
import { rulesType } from '../../../../messaging/wire/kinds/config.js';
import { isUnfinished, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/presence/router-views.js';
import { conditionsIn, programKeyOf } from './router-state.js';

/** What another rollout has changed so far. */
export interface Neighbour {
  readonly rollout: StagedRollout;
  /** The config types that the rollout has changed on a router. Undefined if it has not reached the router. */
  readonly typesOn: (router: string) => ReadonlySet<string> | undefined;
}

/**
 * Removes from the reports the programs that other rollouts have harmed. `harmed` maps each router whose harm is unresolved to
 * the title of the rollout that caused it.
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
      // A rollout of rules and a rollout of data may change the same program. `chargedToRules` says whether the rules came
      // last.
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

/**
 * Whether `other` may have harmed a program: it is unfinished, or was undone so recently that its programs may still be
 * recovering.
 */
export function mayHaveHarmed(other: StagedRollout, { startedAt, drive }: StagedRollout, at: number): boolean {
  const sinceAt = Math.max(startedAt, at - 2 * (drive?.timeoutMs ?? 0));
  return isUnfinished(other) || (other.state === 'undone' && (other.endedAt ?? 0) > sinceAt);
}
