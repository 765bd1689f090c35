/** Finds the members whose release is too old for the baseline of gates, and which therefore keep it from being raised. Pure. */
import { hasBaseline } from '../../../wire/feature-gates.js';
import { peerVersionMin } from '../../../wire/protocol.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';

/** A member without a status is judged by the version in its member record. Once the baseline is raised, the result is empty. */
export function earlierMembers(statuses: readonly NodeStatus[]): readonly string[] {
  if (statuses.some(({ gates }) => hasBaseline(gates))) return [];
  const newest = statuses.find(({ raft }) => raft?.role === 'leader') ?? statuses[0];
  return (newest?.members ?? []).flatMap(({ id, protocol }) =>
    (statuses.find(({ node }) => node === id)?.protocol ?? protocol).max < peerVersionMin ? id : [],
  );
}
