/**
 * Builds the operation record of a recovery: who requested it, from where and when, the results of the survivor's
 * checks, and the steps that it took.
 */
import { ok, warn } from '../../../../messaging/rules/operations/finding.js';
import {
  isMoreUpToDate,
  type KeptByRecovery,
  keptByRecovery,
  type RecoveryView,
} from '../../../../messaging/rules/operations/recovery.js';
import { listed, plural } from '../../../../messaging/util/words.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { Finding, Operation } from '../../../../messaging/wire/schemas/operations.js';
import type { Begun } from '../../../storage/index.js';
import type { Requester } from '../../../workflows/engine/control.js';
import { beginningRecord } from '../../../workflows/leaderless.js';

export interface RecoveryRecordSources {
  readonly begun: Begun;
  readonly by: Requester & { readonly id: string };
  readonly nodeId: string;
  readonly view: RecoveryView;
  readonly leaveBehind: readonly string[];
  /**
   * The other controllers that gave their promise. Null if none was asked, because the recovery ran offline on a data
   * directory.
   */
  readonly promised: readonly string[] | null;
  readonly startedAt: number;
  readonly now: number;
}

export function recoveryRecord(sources: RecoveryRecordSources): Operation {
  const { begun, by, nodeId, view, leaveBehind, startedAt, now } = sources;
  const heard = view.survivors.filter(({ membership }) => membership === 'voter').length;
  const kept = begun.uncommittedKept;
  return beginningRecord({
    id: by.id,
    parameters: { workflow: 'recover', node: nodeId, leaveBehind: [...leaveBehind] },
    by: { requestedBy: by.requestedBy, origin: by.origin },
    findings: findingsOf(sources, heard),
    before: { voters: heard + view.missing.length, healthyVoters: heard },
    details: {
      'back-up': `in ${begun.backup}`,
      'apply-log': kept === 0 ? '' : `kept ${plural(kept, 'entry')} that may not have been committed`,
      'begin-timeline': `at ${formatPosition(begun.position)}`,
    },
    startedAt,
    now,
  });
}

function findingsOf({ nodeId, view, leaveBehind, promised }: RecoveryRecordSources, heard: number): readonly Finding[] {
  const self = view.survivors.find(({ node }) => node === nodeId);
  if (self === undefined) throw new Error(`${nodeId} is not among the survivors`);
  const voters = heard + view.missing.length;
  const behind = view.survivors.filter((each) => isMoreUpToDate(each, self)).map(({ node }) => node);
  const left = behind.filter((node) => leaveBehind.includes(node));
  return [
    promised === null
      ? warn(
          'quorum-is-lost',
          'No other controller was asked: the recovery ran on the data directory.',
          'Check that no former member is leading.',
        )
      : ok('quorum-is-lost', `No leader responded, and ${heard} of ${plural(voters, 'voter')} did.`),
    ok('is-a-voter', `${nodeId} is a voter; its log ended at ${self.lastIndex} in term ${self.lastTerm}.`),
    left.length === 0
      ? ok('holds-the-newest', 'No reachable controller has a newer log.')
      : warn(
          'holds-the-newest',
          `${listed(left)} had newer log entries, which were discarded as requested.`,
          'Check whether recent changes are missing.',
        ),
    ok(
      'others-promise',
      promised === null || promised.length === 0
        ? 'No other controller was reachable.'
        : `${listed(promised)} agreed to the recovery.`,
    ),
    keptFinding(keptByRecovery(view, self)),
  ];
}

function keptFinding({ everything, elsewhere, damaged }: KeptByRecovery): Finding {
  const check = 'acknowledged-kept';
  if (everything) return ok(check, 'Every acknowledged write was on a reachable voter.');
  const sentences = [
    ...(elsewhere.length > 0 ? [`Any acknowledged write that was only on ${elsewhere.join(', ')} is lost.`] : []),
    ...(damaged.length > 0
      ? [`The log of ${damaged.join(', ')} was missing or incomplete: acknowledged writes may be lost.`]
      : []),
  ];
  return warn(
    check,
    sentences.join(' '),
    'Check that the latest changes are in the model, and repeat any that are missing.',
  );
}
