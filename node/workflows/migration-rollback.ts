/**
 * Rollback: a cluster becomes a standalone controller again. One member stays, and the others are removed and informed. Legacy
 * indexes continue above the highest that was ever used. Removing the others cannot be undone: if the operation ends before the
 * step `count-by-legacy`, a cluster of one remains, and the operation may be started again.
 */

import { formatCount } from '../../messaging/util/words.js';
import { membersOf } from '../raft/index.js';
import { cluster, member, mode } from './checks/index.js';
import type { ParametersOf, Step, Verification, Work, Workflow } from './definition.js';
import { impactOf } from './impact.js';
import { leadsMaxMs } from './migrate.js';
import { untilItKnows } from './remove.js';
import { backUp } from './steps/backup.js';
import { handOver, handOverToTarget } from './steps/leadership.js';
import { lastIndex, pauseWrites, resumeWrites, routersArrived, routersFollow, switchTo } from './steps/mode.js';
import { changeMembership, failed, waitUntil } from './steps/waits.js';

const takeLead: Step = {
  name: 'take-lead',
  title: (target) => `Transfer leadership to ${target} if needed`,
  run: async (work) =>
    work.actions.position().indexType === 'legacy' ? `${work.target} is standalone` : handOverToTarget(work),
};

const othersOf = ({ actions, target }: Work) => membersOf(actions.configuration()).filter((id) => id !== target);

const removeOthers: Step = {
  name: 'remove-others',
  title: () => 'Remove the other members, and notify them',
  noReturn: {
    because: 'the other members are being removed permanently',
    instead: 'Wait until the operation ends, then create a cluster again: `quorate migrate`.',
  },
  run: async (work) => {
    const { actions, target } = work;
    const others = othersOf(work);
    // Transfer leadership again if another member has been elected since the step `take-lead`.
    const { leader } = actions.leadership();
    if (leader !== target && leader !== null) await handOver(work, leader, () => target);
    await work.recheck('remove-others');
    // Remove all members at once, through a joint configuration. If they were removed one by one, the last two voters could be
    // the remaining member and an unreachable one, which have no quorum.
    await changeMembership(
      work,
      others.map((id) => ({ type: 'remove', id })),
      { isThere: () => othersOf(work).length === 0, what: `removing ${others.join(', ')}` },
    );
    const said: string[] = [];
    for (const id of others) said.push(`${id}: ${await untilItKnows(work, id)}`);
    return said.length === 0 ? `${target} is the only member` : said.join('; ');
  },
};

const servesAlone: Verification = {
  name: 'serves-alone',
  title: (target) => `${target} is standalone, on a new timeline`,
  run: async (work) => {
    const { actions, target } = work;
    await waitUntil(work, {
      forMs: leadsMaxMs,
      until: () => {
        const state = actions.status(target)?.status.state ?? 'nothing';
        return state === 'standalone' || `it reports the state ${state}`;
      },
      otherwise: (last) => failed(`${target} is not standalone: ${last}`),
    });
    return `its legacy indexes continue after ${formatCount(actions.position().index)}, on epoch ${actions.position().timeline.epoch}`;
  },
};

export const rollback: Workflow<ParametersOf<'rollback'>> = {
  name: 'rollback',
  summary: 'Makes one member of a cluster a standalone controller again; the other members are removed.',
  example: { workflow: 'rollback', node: 'ID', leaveBehind: [] },
  title: ({ node }) => `make ${node ?? 'the leader'} standalone again, and remove the other members`,
  outcome: ({ node }) => `${node} is standalone`,
  controller: ({ node }) => node,
  worksAlone: true,
  needs: 'mode',
  settle: (given, _facts, target) => ({ ...given, node: target }),
  impact: () => impactOf(1, 1),
  checks: [
    mode.isCluster,
    ...cluster.settledCluster,
    mode.migrationRollbackUnderstood,
    member.targetIsVoter,
    member.targetHealthy,
    member.targetCaughtUp,
    mode.membersRemoved,
    mode.othersReachable,
    mode.modelIntact,
    mode.diskSpace,
    mode.routersUnderstandLegacy,
    mode.routersOnline,
  ],
  steps: [
    takeLead,
    backUp,
    removeOthers,
    pauseWrites,
    lastIndex('raft'),
    switchTo('legacy', 'Switch the model to legacy indexes'),
    resumeWrites,
    routersFollow,
  ],
  verifications: [servesAlone, routersArrived],
};
