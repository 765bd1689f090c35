/** The effect of an operation in numbers: the failures that the cluster tolerates before and after it, and its losses. */

import { hash } from 'node:crypto';
import { lostRoutesAmong, spareVotersOver } from '../../messaging/rules/health/judge/routes.js';
import { impactOf } from '../../messaging/rules/operations/impact.js';
import type { Impact } from '../../messaging/wire/schemas/operations.js';
import { membersOf, votersOf } from '../raft/index.js';
import { type Facts, isHealthy, isMemberNow, statusesNow } from './facts.js';

export { impactOf };

export function impactNow(facts: Facts): Impact {
  return impactWith(facts, {});
}

/** The effect of disconnecting a controller. A voter stays in the configuration, so the quorum size does not change. */
export function impactWithout(facts: Facts, node: string): Impact {
  const voters = votersOf(facts.configuration);
  return impactAmong(
    facts,
    voters.length,
    voters.filter((id) => id !== node && isHealthy(facts, id)),
  );
}

/** The effect of adding a voter, removing one, or both. A new controller counts as healthy if it answered. */
export function impactWith(
  facts: Facts,
  change: { readonly comes?: string | undefined; readonly goes?: string | undefined },
): Impact {
  const voters = new Map(votersOf(facts.configuration).map((id) => [id, isHealthy(facts, id)]));
  if (change.goes !== undefined) voters.delete(change.goes);
  if (change.comes !== undefined && !voters.has(change.comes))
    voters.set(
      change.comes,
      isMemberNow(facts, change.comes) ? isHealthy(facts, change.comes) : facts.probe.type === 'answered',
    );
  return impactAmong(
    facts,
    voters.size,
    [...voters.keys()].filter((id) => voters.get(id)),
  );
}

function impactAmong(facts: Facts, voters: number, healthy: readonly string[]): Impact {
  const spare = spareVotersOver(lostRoutesAmong(statusesNow(facts)), healthy, voters);
  return { ...impactOf(voters, healthy.length), failuresSurvived: Math.max(0, spare) };
}

/** Identifies each loss, by the check that warns of it. A loss can change while its size stays the same. */
export function lossesOf({ restore, adoption, mode, configuration }: Facts): Record<string, string> {
  if (adoption) {
    const held = adoption.routers.map((each) => [each.id, each.otherClusterId, each.epoch, each.index, each.entities]);
    return { 'what-routers-lose': digestOf([held.map(String).sort(), adoption.diverged]) };
  }
  if (restore?.file.type !== 'whole')
    return mode?.standalone === false ? { 'members-removed': digestOf(membersOf(configuration).toSorted()) } : {};
  const { comparedAt, differences, diffs, routers } = restore.file;
  // The plan names a limited number of entities. Beyond that, any write may have changed which ones are lost.
  const areAllNamed = differences.every(
    ({ added, changed, removed, names }) => added + changed + removed === Object.values(names).flat().length,
  );
  return {
    'what-is-lost': digestOf(areAllNamed ? [differences, diffs] : comparedAt),
    'routers-affected': digestOf([routers?.stopped.toSorted(), routers?.changed.toSorted()]),
  };
}

const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value));
