/** Turns the entities that routers reject into health reasons, for the console and `quorate status`. Pure. */
import { worstFirst } from '../../messaging/health/judge.js';
import { type ClusterFacts, isFresh, leaderOf } from '../../messaging/health/members.js';
import type { Reason } from '../../messaging/health/reasons.js';
import { formatPosition } from '../../messaging/position.js';
import type { Rejections } from '../../messaging/schemas/rollout.js';
import type { NodeStatus } from '../../messaging/schemas/status.js';
import { plural } from './format.js';

/** The status of the leader, or of the standalone controller. */
export function servingStatus(facts: ClusterFacts): NodeStatus | undefined {
  const isAlone = (record: Parameters<typeof isFresh>[1]) =>
    record.status.state === 'standalone' && isFresh(facts, record);
  return (leaderOf(facts)?.record ?? [...facts.nodes.values()].find(isAlone))?.status;
}

/** Number of online routers that reject an entity. */
export function rejectingRouters(facts: ClusterFacts): number {
  return servingStatus(facts)?.routers.rejecting ?? 0;
}

/**
 * Adds the rejections to `reasons`.
 * @param rejecting the number of rejecting routers according to the status, which is newer than `entities`
 * @param undoCommand formats the command that undoes a change, in the syntax of the command line or of the palette
 */
export function withRejections(
  reasons: readonly Reason[],
  { rejecting, entities }: { readonly rejecting: number; readonly entities: Rejections['entities'] },
  undoCommand: (change: string) => string,
): readonly Reason[] {
  if (rejecting === 0) return reasons;
  const about = { code: 'change-rejected', level: 'warn', node: null } as const;
  const who = (count: number): string => `${plural(count, 'router')} ${count === 1 ? 'rejects' : 'reject'}`;
  const own = entities.map(({ kind, name, routers, router, reason, change }): Reason => {
    const sentence = `${who(routers)} ${kind} ${name} (${router}: ${reason})`;
    if (change === null)
      return { ...about, sentence, remedy: `Correct the ${kind}. Its last change can no longer be undone.` };
    const position = formatPosition(change);
    return {
      ...about,
      sentence,
      remedy: `Correct the ${kind}, or undo its last change: ${undoCommand(position)}`,
      change: position,
    };
  });
  const unnamed: Reason = {
    ...about,
    sentence: `${who(rejecting)} a change.`,
    remedy: 'The list of routers shows why.',
  };
  return worstFirst([...reasons, ...(own.length === 0 ? [unnamed] : own)]);
}
