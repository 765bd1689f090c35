/**
 * Decides for the whole cluster which members to give up, and which blank controller takes whose place. The status, the
 * checks of workflows and the console word these steps, so their advice agrees. Pure.
 */

import type { OperationParameters } from '../../wire/schemas/operations.js';
import { staleAfterMs } from './limits.js';
import { type ClusterFacts, leaderOf, type MemberRow, mayJoin, membersOf } from './members.js';
import { joinerOf } from './operator-wait.js';
import { placeOf } from './places.js';
import { emptyVolume, isPod } from './pods.js';
import { replaceCommand } from './remedies.js';
import { behindLostRoute } from './route-reasons.js';
import { isUnheard } from './voters.js';

export type RepairStep =
  /** The member runs or may run behind a lost route, so it is not given up. */
  | { readonly kind: 'fix-route'; readonly node: string }
  /** The running operation removes, replaces or adds the member. */
  | { readonly kind: 'await'; readonly node: string }
  | { readonly kind: 'replace'; readonly node: string; readonly spare: string }
  /** Removing only the member would leave the key of a deployed host valid, and the host in the plan. */
  | { readonly kind: 'replace-host' | 'renew-volume'; readonly node: string; readonly command: string }
  | { readonly kind: 'remove' | 'join'; readonly node: string };

export interface RepairOptions {
  /** The operator's own choice, which decides between equally good steps. */
  readonly during?: OperationParameters | undefined;
  /** Members that the leader has lost, which their statuses may not show yet. */
  readonly lost?: readonly string[];
}

/** The steps that restore the most come first. Each controller is in at most one step. */
export function repairPlan(facts: ClusterFacts, { during, lost = [] }: RepairOptions = {}): readonly RepairStep[] {
  const rows = membersOf(facts);
  const chosen = during && joinerOf({ parameters: during });
  const leader = leaderOf(facts);
  const busy = leader?.record.status.operationNodes ?? [];
  const barred = leader?.record.status.gates.includes('id-reuse') ? [] : (leader?.raft.configuration.removed ?? []);
  const rankOf = (id: string): number => (id === chosen ? 0 : isSpareCutOff(facts, id) ? 2 : 1);
  const spares = rows
    .filter(mayJoin)
    .map(({ id }) => id)
    .filter((id) => id === chosen || !(busy.includes(id) || barred.includes(id)))
    .sort((a, b) => rankOf(a) - rankOf(b));
  const isLearner = (id: string): boolean => rows.some((row) => row.id === id && row.membership === 'learner');
  const turnOf = (id: string): number => {
    if (during?.workflow === 'replace' && during.node === id) return -1;
    return during?.workflow === 'remove' && during.node === id ? 1 : 0;
  };
  const steps = [...new Set([...rows.filter(isLost).map(({ id }) => id), ...lost])]
    .sort((a, b) => Number(isLearner(a)) - Number(isLearner(b)) || turnOf(a) - turnOf(b))
    .map((node): RepairStep => {
      if (behindLostRoute(facts, node) !== null) return { kind: 'fix-route', node };
      if (busy.includes(node) && turnOf(node) === 0) return { kind: 'await', node };
      const place = placeOf(facts, node);
      const command = replaceCommand(place, node);
      if (command !== null) return { kind: 'replace-host', node, command };
      if (isPod(place)) return { kind: 'renew-volume', node, command: emptyVolume(place) };
      const spare = spares.shift();
      return spare === undefined ? { kind: 'remove', node } : { kind: 'replace', node, spare };
    })
    .sort((a, b) => Number(b.kind === 'fix-route') - Number(a.kind === 'fix-route'));
  return [...steps, ...spares.map((node): RepairStep => ({ kind: 'join', node }))];
}

/** Whether a blank controller runs on a NATS server that the leader does not reach. */
export function isSpareCutOff(facts: ClusterFacts, id: string): boolean {
  const server = facts.nodes.get(id)?.status.nats?.name;
  return (
    leaderOf(facts)?.record.status.natsServers?.some(({ name, state }) => name === server && state === 'isolated') ===
    true
  );
}

/** The step in which the controller is repaired, or used as the spare. */
export const repairStepOf = (steps: readonly RepairStep[], id: string): RepairStep | undefined =>
  steps.find((step) => step.node === id || (step.kind === 'replace' && step.spare === id));

function isLost({ membership, leads, silent, progress, ageMs, record }: MemberRow): boolean {
  if (membership === 'none' || leads) return false;
  if (record?.status.state === 'damaged') return true;
  if (progress?.active === true && !isUnheard(progress)) return false;
  return silent || (progress !== null && (ageMs ?? 0) > staleAfterMs);
}
