/** Findings about a cluster whose members run different versions: which members are behind, and which features wait for them. */

import { inOrder, plural } from '../../../util/words.js';
import { featureGateNames, featureGates, understandsGate } from '../../../wire/feature-gates.js';
import { peerReleaseMin, peerVersionMin } from '../../../wire/protocol.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { earlierMembers } from '../judge/earlier-members.js';
import type { MemberRow } from '../judge/members.js';
import type { Reason } from './reason.js';

export function versionReasons(rows: readonly MemberRow[]): readonly Reason[] {
  const statuses = rows.flatMap((row) => (row.membership === 'none' || row.record === null ? [] : [row.record.status]));
  const isUnderWay = statuses.some(({ protocol }) => protocol.max >= peerVersionMin);
  const earlier = isUnderWay ? earlierMembers(statuses) : [];
  return [
    ...(earlier.length > 0 ? earlierReasons(statuses, earlier) : mixedReasons(statuses)),
    ...pendingReasons(statuses),
  ];
}

function earlierReasons(statuses: readonly NodeStatus[], earlier: readonly string[]): readonly Reason[] {
  // If a member has already raised an alarm about this, add no second remedy that could contradict the alarm's.
  const hasAlarm = statuses.some(({ alarms }) =>
    alarms.some(({ code }) => code === 'unsupported-version' || code === 'gate-closed'),
  );
  if (hasAlarm) return [];
  return [
    {
      code: 'mixed-versions',
      level: 'info',
      sentence: `${inOrder(earlier)} last ran a release before ${peerReleaseMin}. Until that changes, a leader of a later release accepts no changes.`,
      // The remedy does not say whether to remove or to replace a silent member, because the repair plan decides that.
      remedy: `Run ${peerReleaseMin} on ${inOrder(earlier)} first. A member that is gone for good must leave the cluster.`,
      node: null,
    },
  ];
}

function pendingReasons(statuses: readonly NodeStatus[]): readonly Reason[] {
  const pending = statuses.filter(({ upgradePending }) => upgradePending === true).map(({ node }) => node);
  if (pending.length === 0) return [];
  return [
    {
      code: 'upgrade-pending',
      level: 'info',
      sentence: `The upgrade of ${inOrder(pending)} is not final, so no new feature is enabled.`,
      remedy:
        'When all hosts are upgraded: `quorate deploy finalize --ssh USER`. To go back: `quorate deploy rollback --ssh USER`.',
      node: null,
      shellOnly: true,
    },
  ];
}

function mixedReasons(statuses: readonly NodeStatus[]): readonly Reason[] {
  const versions = new Set(statuses.map(({ version }) => version));
  const protocols = new Set(statuses.map(({ protocol }) => protocol.max));
  if (versions.size < 2 && protocols.size < 2) return [];
  const raised = new Set(statuses.flatMap(({ gates }) => gates));
  const waiting = featureGateNames.filter(
    (gate) => !raised.has(gate) && statuses.some(({ protocol }) => understandsGate(protocol, gate)),
  );
  const behind = statuses.filter(({ protocol }) => waiting.some((gate) => !understandsGate(protocol, gate)));
  const what =
    versions.size > 1 ? inOrder([...versions]) : `protocol ${[...protocols].sort((a, b) => a - b).join(' and ')}`;
  const names = inOrder(behind.map(({ node }) => node));
  const wait =
    behind.length === 0
      ? ''
      : ` ${plural(waiting.length, 'feature')} (${waiting.join(', ')}) ${waiting.length === 1 ? 'is' : 'are'} waiting for ${names}.`;
  return [
    {
      code: 'mixed-versions',
      level: 'info',
      sentence: `Members run different versions: ${what}.${wait}`,
      remedy: behind.length === 0 ? 'Finish the upgrade.' : `Finish the upgrade: ${names} next.`,
      node: null,
    },
  ];
}

/** Names of the gates for operators; a gate that this version does not know is marked. */
export function gateText(gates: readonly string[]): string {
  return gates.map((gate) => (gate in featureGates ? gate : `${gate} (unknown to this version)`)).join(', ');
}
