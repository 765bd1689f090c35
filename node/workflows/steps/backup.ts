/** The backup that an operation makes before it replaces the model. */

import { safetyBackupName } from '../../../messaging/rules/operations/attempts.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { isVoter, membersOf } from '../../raft/index.js';
import type { BackupAnswer } from '../actions.js';
import type { Step, Work } from '../definition.js';
import { failed, waitUntil } from './waits.js';

/** After this time without progress, another member is asked for the second backup. Writes are paused meanwhile. */
export const backupStallMaxMs = 10_000;

export function backupName({ operation, parameters }: Pick<Work, 'operation' | 'parameters'>): string {
  return safetyBackupName(parameters.workflow, operation.id, operation.attempt);
}

export const backUp: Step = {
  name: 'back-up',
  title: () => 'Back up the current model',
  run: async (work) => `in ${await work.actions.backUp(backupName(work))}`,
};

/** Backs up on a second member too, so that the old model survives the leader's machine. Writes must be paused. */
export const backUpTwice: Step = {
  ...backUp,
  run: async (work) => {
    const backups = [backUp.run(work), backUpElsewhere(work)];
    // Neither may go on writing the operation's record after the step has failed.
    await Promise.allSettled(backups);
    return (await Promise.all(backups)).join('');
  },
};

/** Tries the other members in turn, voters first. One backup is enough only if no reachable member supports a second. */
async function backUpElsewhere(work: Work): Promise<string> {
  const { actions } = work;
  const configuration = actions.configuration();
  const rankOf = (id: string): number => (isVoter(configuration, id) ? (actions.progress(id)?.match ?? 0) : -1);
  const others = membersOf(configuration).filter((id) => id !== actions.leadership().leader);
  const problems: string[] = [];
  for (const id of others.toSorted((a, b) => rankOf(b) - rankOf(a))) {
    if (actions.progress(id)?.active === false && !isVoter(configuration, id)) continue;
    try {
      await backUpOn(work, id);
      return `; ${id} has a second copy`;
    } catch (error) {
      work.checkpoint();
      if (actions.progress(id)?.active !== false) problems.push(`${id}: ${toQuorateError(error).message}`);
    }
  }
  if (problems.length > 0)
    throw failed(
      `no second member could back up the model: ${problems.join('; ')}`,
      'The model is unchanged. Check the logs and the disks of these members, then restore again.',
    );
  return others.length === 0 ? '' : '; there is no second copy, because the other members are unreachable or older';
}

async function backUpOn(work: Work, id: string): Promise<void> {
  const { actions } = work;
  const position = actions.position();
  let answer: BackupAnswer | null = null;
  await waitUntil(work, {
    forMs: backupStallMaxMs,
    progress: () => ({
      counters: { applied: answer?.state === 'behind' ? answer.index : 0 },
      isWorking: answer?.state === 'writing',
    }),
    until: async () => {
      answer = await actions.askBackup(id, backupName(work), position);
      return answer?.state === 'written' || `${id} is ${answer?.state ?? 'silent'}`;
    },
    otherwise: (last, why) => failed(`${last}, and ${why}`),
  });
}
