/**
 * Handles proposals. The leader appends them, and other members forward them to the leader. If neither is possible, the
 * proposal is rejected with a reason.
 */
import { entryBytes } from './log.js';
import { appendToOwnLog, quorumHasRoom } from './replication.js';
import type { LeaderState, MemberState } from './state.js';
import type { Appended, Propose, ProposeRefusalCode, ProposeReply, ProposeResult, Refusal } from './types.js';

export function propose(s: MemberState, data: readonly Uint8Array[], proposalId: string): ProposeResult {
  if (s.removed) return { ok: false, code: 'removed', message: 'this member has been removed from the cluster' };
  if (s.lead) {
    const result = append(s, data);
    return result.ok ? { ...result, forwarded: false } : result;
  }
  const { leader } = s;
  if (leader === undefined) return { ok: false, code: 'not-leader', message: 'no leader is known' };
  const name = s.forwarded.addProposal(proposalId);
  if (name === undefined) {
    return { ok: false, code: 'overloaded', message: 'too many forwarded proposals are waiting for an answer', leader };
  }
  s.send({ type: 'propose', to: leader, proposalId: name, data });
  return { ok: true, forwarded: true, leader };
}

/**
 * Returns a refusal if full disks would keep a proposal from being committed, so that the client does not have to wait
 * until space is freed.
 */
export function fullDisks(s: MemberState, lead: LeaderState): Refusal<'storage-full'> | undefined {
  if (!quorumHasRoom(s, lead))
    return {
      ok: false,
      code: 'storage-full',
      message: 'too many voters have a full disk: the others are not a quorum',
    };
  return s.hasRoom ? undefined : { ok: false, code: 'storage-full', message: "the leader's disk is full" };
}

/** Appends all entries, or none. */
function append(s: MemberState, data: readonly Uint8Array[]): Appended | Refusal<ProposeRefusalCode> {
  const { lead, limits } = s;
  if (!lead) return { ok: false, code: 'not-leader', message: 'this member is not the leader', leader: s.leader };
  const full = fullDisks(s, lead);
  if (full !== undefined) return full;
  if (lead.transfer) {
    return { ok: false, code: 'transferring', message: `leadership is being transferred to ${lead.transfer.target}` };
  }
  let bytes = 0;
  for (const one of data) {
    if (one.length > limits.proposalBytesMax) {
      return {
        ok: false,
        code: 'too-large',
        message: `the proposal has ${one.length} bytes; the limit is ${limits.proposalBytesMax}`,
      };
    }
    bytes += entryBytes({ type: 'normal', term: s.term, index: 0, data: one });
  }
  // One proposal is always accepted when nothing is uncommitted, so that a low limit cannot stop the cluster.
  if (lead.uncommittedBytes > 0 && lead.uncommittedBytes + bytes > limits.uncommittedBytesMax) {
    return {
      ok: false,
      code: 'overloaded',
      message: `${lead.uncommittedBytes} bytes are already waiting to be committed`,
    };
  }
  const index = appendToOwnLog(
    s,
    data.map((one) => ({ type: 'normal', data: one })),
  );
  return { ok: true, term: s.term, index };
}

export function handlePropose(s: MemberState, message: Propose): void {
  const { from: to, proposalId, data } = message;
  const result = append(s, data);
  // The forwarding follower can answer its caller only after it has applied the entry, so announce the commit
  // immediately.
  if (result.ok && s.lead) s.lead.eagerThrough = s.log.lastIndex;
  s.send({ type: 'proposeReply', to, proposalId, result });
}

export function handleProposeReply(s: MemberState, message: ProposeReply): void {
  const proposalId = s.forwarded.takeProposal(message.proposalId);
  if (proposalId !== undefined) s.outbox.proposalResults.push({ proposalId, result: message.result });
}
