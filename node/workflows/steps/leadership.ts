/** Transfers leadership: as a workflow of its own, and as the first step of removing a leader. */
import { votersOf } from '../../raft/index.js';
import type { Work } from '../definition.js';
import { failed, isPassing, waitUntil } from './waits.js';

/**
 * Time limit for one attempt. The Raft core abandons a transfer after an election timeout, and the step then retries.
 */
export const transferAttemptMs = 2_000;
export const transferAttemptsMax = 3;

/**
 * Transfers leadership from `from` to the voter that `to` chooses. After a success this member no longer leads, so
 * `checkpoint` throws and the new leader resumes the operation. The function returns only if `from` is not the leader.
 */
export async function handOver(work: Work, from: string, to: () => string | null): Promise<string> {
  const { actions } = work;
  let last = 'no voter took over';
  for (let attempt = 1; attempt <= transferAttemptsMax; attempt += 1) {
    work.checkpoint();
    if (actions.leadership().leader !== from) return `${actions.leadership().leader ?? 'no member'} leads`;
    const successor = to();
    if (successor === null) throw failed(`${from} leads, and no other voter can take over`);
    await work.say(
      `transferring leadership to ${successor}${attempt === 1 ? '' : `, attempt ${attempt} of ${transferAttemptsMax}`}`,
    );
    // Check leadership again, because a former leader would forward the transfer request and so depose its successor.
    work.checkpoint();
    last = `${successor} did not take over`;
    try {
      await actions.transferLeadership(successor);
    } catch (error) {
      if (!isPassing(error)) throw error;
    }
    await waitUntil(work, {
      forMs: transferAttemptMs,
      until: () => actions.leadership().leader !== from || `waiting for ${successor} to take over`,
      otherwise: 'continue',
    });
  }
  if (actions.leadership().leader !== from) return `${actions.leadership().leader ?? 'no member'} leads`;
  throw failed(`leadership stayed with ${from}: ${last} in ${transferAttemptsMax} attempts`);
}

/** The voter with the longest log, among those that are reachable and have free disk space. */
export function successorOf(work: Work, except: string): string | null {
  const { actions } = work;
  const voters = votersOf(actions.configuration()).filter((id) => id !== except);
  const heard = voters.flatMap((id) => {
    const progress = actions.progress(id);
    return progress?.active === true && progress.full !== true ? [progress] : [];
  });
  return heard.toSorted((a, b) => b.match - a.match)[0]?.id ?? null;
}

export async function handOverToTarget(work: Work): Promise<string> {
  const { leader } = work.actions.leadership();
  return leader === work.target || leader === null ? `${work.target} leads` : handOver(work, leader, () => work.target);
}
