/**
 * Detects and repairs data loss on a member: its disk is an older copy or was wiped, or two processes run from the same
 * data.
 *
 * Each member records the newest incarnation and the last *promise* (vote or acknowledgement) of every other member,
 * and sends these records with heartbeats and votes. A member that learns of a promise of its own that its disk does
 * not cover is *recovering*: its required log end is unknown (`unknownLogEnd`), so it neither votes nor acknowledges
 * entries.
 *
 * The member learns its required log end in one of two ways, and then catches up to it (docs/design/raft.md explains why this
 * is safe):
 * - A leader commits a new entry without that member. A log with this entry contains everything that was ever
 *   acknowledged, and forgotten votes can no longer elect a leader.
 * - Without a leader, all other members report the ends of their logs. The most up-to-date log covers the lost entries.
 */
import { isRemoved, isVoter, membersOf } from './configuration.js';
import { knownGeneration, noteGeneration } from './generations.js';
import type { Progress } from './progress.js';
import { isLater, promiseOf, unknownLogEnd } from './promises.js';
import type { MemberState } from './state.js';
import type { Heartbeat, KnownPast, Message, NodeId, PreVote, RequiredLogEnd } from './types.js';

export { isLater, unknownLogEnd } from './promises.js';

export function lastPromising({ life: incarnation, before, isSilent }: KnownPast): number {
  return isSilent ? before : incarnation;
}

/**
 * Records the sender's incarnation and promise. Returns false if the message is from an earlier incarnation, whose
 * acknowledgements must not count because the entries may be lost.
 */
export function noteSpeaker(s: MemberState, message: Message): boolean {
  const { from: id, incarnation } = message;
  if (incarnation === undefined) return true;
  if (incarnation < (s.pasts.get(id)?.life ?? 0)) return false;
  remember(s, { id, life: incarnation, before: 0, ...(promiseOf(message) ?? { term: 0, index: 0, isSilent: true }) });
  return true;
}

/**
 * Merges a record into the known record of that member. The last incarnation that made a promise is kept even if newer
 * incarnations made none, because a member whose disk was rolled back may restart several times before it detects the
 * loss.
 */
function remember(s: MemberState, past: KnownPast): void {
  const known = s.pasts.get(past.id) ?? nothingOf(past.id);
  const incarnation = Math.max(past.life, known.life);
  const promising = [lastPromising(past), past.before, lastPromising(known), known.before];
  const before = Math.max(0, ...promising.filter((each) => each < incarnation));
  const isSilent = promising.includes(incarnation) ? undefined : true;
  const isNews =
    incarnation !== known.life || before !== known.before || isSilent !== known.isSilent || isLater(past, known);
  if (!isNews && s.pasts.has(past.id)) return;
  const { term, index } = isLater(past, known) ? past : known;
  // The known record supplies the id and its generation.
  const { isSilent: _, ...whose } = known;
  s.pasts.set(past.id, { ...whose, life: incarnation, before, term, index, ...(isSilent && { isSilent }) });
  s.pastsChanged = true;
}

/**
 * Asks all other members for their records. The request is a pre-vote, which raises no term and also reports the end of
 * this member's log. A member asks when it starts, and again whenever it has no leader and may not campaign. It
 * acknowledges nothing to a member that has not replied, and votes only after all voters have replied or an election
 * timeout has passed.
 */
export function askPasts(s: MemberState): void {
  if (s.incarnation === undefined || s.removed) return;
  const { lastIndex, lastTerm, commit } = s.log;
  const hint = { lastIndex, lastTerm, commit, commitTerm: s.log.term(commit) ?? 0, ...pastsOf(s) };
  // A blank member cannot yet distinguish the current members from those of the cluster before a recovery.
  if (s.configuration.voters.length === 0) return;
  for (const to of othersHeardOf(s)) s.send({ type: 'preVote', to, term: s.term + 1, ...hint });
}

export function mayPromiseTo(s: MemberState, id: NodeId): boolean {
  return s.incarnation === undefined || s.heardPasts.has(id);
}

export function knowsItsPast(s: MemberState): boolean {
  if (s.incarnation === undefined || s.now >= s.limits.electionTimeoutTicks) return true;
  // The voters are unknown until a configuration is applied.
  return s.configuration.voters.length > 0 && s.otherVoters.every((id) => mayPromiseTo(s, id));
}

/** Merges the sender's records of promises, and compares the sender's record of this member with the local disk. */
export function hearPasts(s: MemberState, message: Message): void {
  const { type, from } = message;
  if (s.incarnation === undefined) return;
  if (type !== 'heartbeat' && type !== 'preVote' && type !== 'preVoteReply' && type !== 'vote') return;
  s.heardPasts.add(from);
  for (const past of message.pasts ?? []) {
    const { id, generation = 0 } = past;
    noteGeneration(s, id, generation);
    // The incarnations and promises of another generation say nothing about this one.
    if (generation !== (id === s.id ? s.generation : knownGeneration(s, id))) continue;
    if (past.id === s.id) compareWithOwn(s, past);
    else remember(s, past);
  }
  if (type === 'preVote') noteEnd(s, message);
  // A commit index beyond the end of this log also proves data loss. Leaders of every version send a commit index.
  if (type === 'heartbeat' && message.commit > Math.max(s.log.lastIndex, s.requiredLogEnd?.index ?? 0))
    startRecovering(s);
}

function compareWithOwn(s: MemberState, past: KnownPast): void {
  const { incarnation = 0, continues, standing } = s;
  if (past.life > incarnation) s.outbox.supersededBy = Math.max(past.life, s.outbox.supersededBy ?? 0);
  const lived = past.life === incarnation ? past.before : lastPromising(past);
  if (s.hasAnswered || (lived <= continues && !isLater(past, standing))) return;
  // Adopt the record, so that it does not start a second recovery after the required log end is reached.
  s.continues = Math.max(continues, lived);
  s.stand({ term: past.term, index: past.index });
  startRecovering(s);
}

/**
 * Records the log end that another member reports in a pre-vote. The ends are collected in two rounds. After the first
 * round, no other member still leads a term in which a forgotten acknowledgement could count. But a member may have
 * stored an entry since it replied, so all are asked again in a new term. The most up-to-date end of the second round
 * becomes the required log end.
 *
 * A reply belongs to the second round only if its sender has entered the new term, and so refuses the entries of
 * earlier leaders. The sender's record of this member is not proof enough, because it may stem from a forgotten campaign
 * for that term.
 */
function noteEnd(s: MemberState, { from, term, lastTerm, lastIndex, pasts = [] }: PreVote): void {
  const known = pasts.find(({ id, life }) => id === s.id && life === s.incarnation);
  if (known === undefined || known.term < s.askedAgainIn || term <= s.askedAgainIn) return;
  // A wiped member does not know the other members, so only a leader can determine its required log end.
  if (!s.isRecovering || s.leader !== undefined || !isVoter(s.configuration, s.id)) return;
  s.ends.set(from, { term: term - 1, last: { term: lastTerm, index: lastIndex } });
  if (missingEnds(s).length > 0) return;
  let last = { term: s.log.lastTerm, index: s.log.lastIndex };
  let termMax = s.term;
  for (const end of s.ends.values()) {
    if (isLater(end.last, last)) last = end.last;
    termMax = Math.max(termMax, end.term);
  }
  if (s.askedAgainIn === 0) {
    s.becomeFollower(termMax + 1, undefined);
    s.askedAgainIn = s.term;
    s.stand({ term: s.term, index: 0 });
    s.ends.clear();
    askPasts(s);
    return;
  }
  s.becomeFollower(termMax, undefined);
  requireLogEnd(s, last);
}

/**
 * The members that must still report their log end before this recovering member can vote again. Empty if there is a
 * leader, which can determine the required log end instead.
 */
export function awaitedEnds(s: MemberState): readonly NodeId[] {
  return s.isRecovering && s.leader === undefined ? missingEnds(s) : [];
}

/** Members that have not reported the end of their log yet. */
function missingEnds(s: MemberState): readonly NodeId[] {
  return othersHeardOf(s).filter((id) => !s.ends.has(id) && !isStillJoining(s, id));
}

/**
 * Whether a member has never received its first snapshot, so that its log is known to be empty. A blank controller that
 * is a voter, or has ever promised anything, is still awaited, because its real directory may only be unmounted.
 */
function isStillJoining(s: MemberState, id: NodeId): boolean {
  return s.blank.includes(id) && !isVoter(s.configuration, id) && (s.pasts.get(id)?.term ?? 0) === 0;
}

/**
 * The other members that appear in this member's configuration or in any record that it has received. The configuration
 * alone may be outdated or empty after a start.
 *
 * A peer stays in the list until this member has applied its removal. A leader keeps leading until it applies its own
 * removal, so it may have committed later entries under the old configuration, counting this member's acknowledgement.
 */
function othersHeardOf(s: MemberState): readonly NodeId[] {
  const { id: own, configuration, pasts } = s;
  const members = new Set([...membersOf(configuration), ...pasts.keys()]);
  return [...members].filter((id) => id !== own && !isRemoved(configuration, id, knownGeneration(s, id)));
}

function requireLogEnd(s: MemberState, requiredLogEnd: RequiredLogEnd): void {
  s.requiredLogEnd = requiredLogEnd;
  s.ends.clear();
  s.askedAgainIn = 0;
  s.hasAnswered = true;
  s.checkRequiredLogEnd();
}

function startRecovering(s: MemberState): void {
  if (s.isRecovering) return;
  s.requiredLogEnd = unknownLogEnd;
  if (s.promisedIn > 0 && isVoter(s.configuration, s.id)) s.lateRecoveries++;
  if (s.role !== 'follower') s.becomeFollower(s.term, undefined);
}

/**
 * The records to send. A leader adds its own durable position, because it counts that position as an acknowledgement.
 */
export function pastsOf(s: MemberState): { readonly pasts?: readonly KnownPast[] } {
  const { incarnation, lead, standing, askedAgainIn } = s;
  if (incarnation === undefined) return {};
  // Empty records are sent too, so that a member with an older configuration learns of all members.
  const pasts = othersHeardOf(s).map((id) => s.pasts.get(id) ?? nothingOf(id));
  const own = {
    id: s.id,
    ...(s.generation > 0 && { generation: s.generation }),
    life: incarnation,
    before: 0,
    ...standing,
  };
  if (lead !== undefined) pasts.push(own);
  if (askedAgainIn > 0) pasts.push({ ...own, isSilent: true });
  return { pasts };
}

function nothingOf(id: NodeId): KnownPast {
  return { id, life: 0, before: 0, term: 0, index: 0 };
}

/**
 * Returns the records to store with the next write, at most once per election timeout. `isDue` overrides that limit. It
 * is set for a new term and for the first promise in a term, because the stored term alone does not show whether the
 * member promised anything.
 */
export function takePasts(s: MemberState, isDue: boolean): readonly KnownPast[] | undefined {
  if (s.incarnation === undefined || !(isDue || (s.pastsChanged && s.now >= s.pastsDueAt))) return undefined;
  s.pastsChanged = false;
  s.pastsDueAt = s.now + s.limits.electionTimeoutTicks;
  const own = { id: s.id, life: s.promisedIn > 0 ? s.incarnation : s.continues, before: 0, ...s.standing };
  return [...(pastsOf(s).pasts ?? []).filter(({ id }) => id !== s.id), own];
}

/** The required log end to send to a recovering follower, once the entry that was appended for it is committed. */
export function owedBy({ log }: MemberState, { recovery }: Progress): Pick<Heartbeat, 'owed'> {
  const isCommitted = recovery !== undefined && log.commit >= recovery.index;
  return isCommitted ? { owed: { life: recovery.incarnation, index: recovery.index } } : {};
}

/**
 * Adopts the required log end from the leader's heartbeat. It is an entry that was committed during this incarnation,
 * without this member's acknowledgement.
 */
export function hearOwed(s: MemberState, { owed }: Heartbeat): void {
  if (s.isRecovering && owed !== undefined && owed.life === s.incarnation)
    requireLogEnd(s, { index: owed.index, term: s.term });
}
