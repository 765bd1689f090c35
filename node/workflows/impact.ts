/** The effect of an operation in numbers: the failures that the cluster tolerates before and after it, and its losses. */
import type { Impact } from '../../messaging/index.js';
import { votersOf } from '../raft/index.js';
import { type Facts, isHealthy, isMemberNow } from './facts.js';

export function impactOf(voters: number, healthyVoters: number): Impact {
  const quorum = Math.floor(voters / 2) + 1;
  return { voters, healthyVoters, quorum, failuresSurvived: Math.max(0, healthyVoters - quorum) };
}

export function impactNow(facts: Facts): Impact {
  return impactWith(facts, {});
}

/** The effect of disconnecting a controller. A voter stays in the configuration, so the quorum size does not change. */
export function impactWithout(facts: Facts, node: string): Impact {
  const voters = votersOf(facts.configuration);
  return impactOf(voters.length, voters.filter((id) => id !== node && isHealthy(facts, id)).length);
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
  return impactOf(voters.size, [...voters.values()].filter(Boolean).length);
}

/** The size of each loss, by the check that warns of it. A warning can become worse without changing its outcome. */
export function lossesOf({ restore, adoption }: Facts): Record<string, number> {
  // An older router does not report its number of entities, but must still count.
  if (adoption)
    return { 'what-routers-lose': adoption.routers.reduce((sum, { entities }) => sum + (entities ?? 1), 0) };
  if (restore?.file.type !== 'whole') return {};
  const { differences, routers } = restore.file;
  return {
    'what-is-lost': differences.reduce((sum, { added, changed, removed }) => sum + added + changed + removed, 0),
    'routers-affected': (routers?.stopped.length ?? 0) + (routers?.changed.length ?? 0),
  };
}
