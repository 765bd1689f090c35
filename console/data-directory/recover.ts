/** `quorate recover --data-dir`: continues a cluster from the data directory of a stopped controller. */

import { randomUUID } from 'node:crypto';
import type { RecoveryView, Survivor } from '../../messaging/rules/operations/recovery.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { examineForRecovery, recoverDirectory } from '../../node/member/start/recover-directory.js';
import { recoveryRecord } from '../../node/server/cluster/start/recovery-record.js';
import { betterCopyFindings } from '../../node/storage/directory/better-copies.js';
import * as storage from '../../node/storage/index.js';
import { isOfService, startService } from '../deploy/host/own-place.js';
import { originOf } from '../local/user.js';
import { afterwards, confirmNode, type RecoverOptions, recoveryJson, showSurvivors } from '../operations/recover.js';
import { mayBeLost, survivorDifferences } from '../presentation/recovery.js';
import type { CommandContext } from '../terminal/context.js';
import { inspectStopped } from './reset.js';

export async function recoverOffline(
  context: CommandContext,
  given: RecoverOptions & { readonly id: string | undefined; readonly owner: string | undefined; readonly as: string },
  directory: string,
): Promise<0> {
  const { out } = context;
  const startedAt = Date.now();
  const inspect = () => inspectStopped(directory);
  const first = inspect();
  const owner = { node: given.id ?? given.node, cluster: given.owner, fromRemoved: given.fromRemoved };
  const held = examineForRecovery(first, owner);
  const { node, lastIndex } = held;
  // A missing, damaged or copied log may lack acknowledged entries.
  const { identity, requiredLogEnd, droppable, isCopy } = first.raft;
  const isLogWhole = identity !== null && requiredLogEnd === null && droppable.length === 0 && isCopy !== true;
  const { view, survivor } = aloneWith(held, storage.modelFiguresOf(directory), isLogWhole);
  const losses = [
    ...(isLogWhole
      ? mayBeLost(view, survivor)
      : [
          `The log of ${node} is missing, incomplete or a copy: any acknowledged writes after index ${lastIndex} are lost. Their number is unknown.`,
        ]),
    ...betterCopyFindings(first).map(({ sentence, remedy }) => `${sentence} ${remedy}`),
    'No other controller was asked. Check that this cluster has no leader, and that no other survivor has a higher last term, or the same last term and a higher last index.',
  ];
  showSurvivors(out, given, view, survivor, losses);
  if (given.dryRun) {
    if (out.json) out.printJson(recoveryJson(node, view, losses));
    else out.note('Nothing was changed.');
    return 0;
  }
  await confirmNode(context, given, node, async () =>
    survivorDifferences([held], [examineForRecovery(inspect(), owner)]),
  );
  // Examine the directory again under the lock, because it may have changed since the confirmation.
  const lock = storage.lockDirectory(directory);
  const by = { id: randomUUID(), requestedBy: given.as, origin: originOf() };
  const record: Parameters<typeof recoverDirectory>[1]['record'] = (begun) =>
    recoveryRecord({
      begun,
      by,
      nodeId: node,
      view,
      leaveBehind: [],
      promised: null,
      startedAt,
      now: Date.now(),
    });
  const recovered = await out.during('Recovering', recoverDirectory(lock, { ...owner, now: Date.now, record }));
  const { meta, uncommittedKept, backup } = recovered;
  const { position, configuration } = meta;
  const result = { position, lastIndex: recovered.lastIndex, uncommittedKept, removed: configuration.removed, backup };
  const isDeployed = isOfService(directory);
  const start = isDeployed ? `start it with \`${startService}\`` : 'start it';
  out.result(
    recoveryJson(node, view, losses, result),
    () =>
      `${out.style('good', '✔')} ${directory} begins at ${formatPosition(position)}, with ${node} as the only voter: ${start}\n${afterwards({ out, target: null }, node, result, isDeployed)}`,
  );
  return 0;
}

/** Builds a recovery view in which this directory is the only survivor, for use in the recovery report. */
function aloneWith(
  held: ReturnType<typeof examineForRecovery>,
  figures: Pick<Survivor, 'entities' | 'lastChangeAt'>,
  logWhole: boolean,
): { readonly view: RecoveryView; readonly survivor: Survivor } {
  const { node, voters, lastTerm, lastIndex, commit, position } = held;
  const survivor: Survivor = {
    node,
    membership: held.isRemoved ? 'none' : voters.includes(node) ? 'voter' : 'learner',
    removed: held.isRemoved,
    lastTerm,
    lastIndex,
    commit,
    applied: position.index,
    timeline: position.timeline,
    leader: null,
    logWhole,
    ...figures,
    lacks: 0,
  };
  const missing = voters.filter((id) => id !== node);
  return { survivor, view: { survivors: [survivor], missing, silent: [], recommended: node, obstacle: null } };
}
