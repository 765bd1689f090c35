/** What a blank controller needs in order to join. The plan of repair and the checks of a workflow both ask here. Pure. */
import { featureGates, isFeatureGate } from '../../../wire/feature-gates.js';
import { agreeVersion, peerVersions, type VersionRange } from '../../../wire/protocol.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { isFullBy, lacksSpace } from '../judge/voters.js';

/** Free space needed, as a multiple of the leader's data size: for the data, a snapshot being received, and growth. */
export const diskFactor = 3;
export const diskFreeMinBytes = 256 * 1024 * 1024;

export const diskBytesNeeded = (dataBytes: number): number => Math.max(diskFreeMinBytes, dataBytes * diskFactor);

export const gatesBeyond = <Gate extends { readonly version: number }>(
  raised: readonly Gate[],
  { max }: VersionRange,
) => raised.filter(({ version }) => version > max);

export const sharingNoProtocol = <Member extends Pick<NodeStatus, 'protocol'>>(
  members: readonly Member[],
  own: VersionRange,
) => members.filter(({ protocol }) => agreeVersion(peerVersions(protocol), own) === null);

/** In the order in which the plan prefers spares that have them. */
export const joinObstacles = ['route', 'disk', 'release'] as const;
export type JoinObstacle = (typeof joinObstacles)[number];

/** What the statuses show against a join. The checks also measure the candidate's clock and latencies. */
export function joinObstacleOf(candidate: NodeStatus, leader: NodeStatus): JoinObstacle | undefined {
  const { protocol, nats, diskFreeBytes = Infinity } = candidate;
  const raised = leader.gates.filter(isFeatureGate).map((gate) => ({ version: featureGates[gate].since }));
  const dataBytes = (leader.storage?.raftBytes ?? 0) + (leader.storage?.modelBytes ?? 0);
  if (leader.natsServers?.some(({ name, state }) => name === nats?.name && state === 'isolated')) return 'route';
  if (lacksSpace(candidate) || isFullBy(candidate) || diskFreeBytes < diskBytesNeeded(dataBytes)) return 'disk';
  const isOtherRelease =
    gatesBeyond(raised, protocol).length + sharingNoProtocol([leader, ...leader.members], protocol).length > 0;
  return isOtherRelease ? 'release' : undefined;
}
