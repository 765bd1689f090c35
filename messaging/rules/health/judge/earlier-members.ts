/** Finds the members that hold back the baseline of gates, because they run, or last ran, too early a release. Pure. */
import { hasBaseline } from '../../../wire/feature-gates.js';
import { peerVersionMin } from '../../../wire/protocol.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';

/** A member without a status is judged by its record. Once the baseline is raised, no member can hold it back. */
export function earlierMembers(statuses: readonly NodeStatus[]): readonly string[] {
  if (statuses.some(({ gates }) => hasBaseline(gates))) return [];
  const newest = statuses.find(({ raft }) => raft?.role === 'leader') ?? statuses[0];
  return (newest?.members ?? []).flatMap(({ id, protocol }) =>
    (statuses.find(({ node }) => node === id)?.protocol ?? protocol).max < peerVersionMin ? id : [],
  );
}
