/*
 * A model for Spin of Raft with three voters, and of the protocol by which a member recovers after it has lost data
 * (node/raft/data-loss.ts). docs/design/raft.md states its assumptions and bounds.
 *
 * The bounds are set with -D:
 *   TERMS    the highest term
 *   ENTRIES  the length of a log, at most 3
 *   LOSSES   how many times a disk is emptied or rolled back
 *   DELAYS   1 if the network may hold back one message at a time
 *
 * -DWITHOUT=RULE removes a rule. -DREACH=WAY fails when a member has recovered in that way, which shows that the bounds
 * are wide enough for it.
 */

mtype:rule = {
  NoVoteWhileRecovering, NoAckWhileRecovering, NoCampaignBelowEnd, VoteRespectsEnd, NewEntryForRecovery,
  EndIsCommitted, EndNamesIncarnation, ReportNamesIncarnation, AllOthersReport, NewTerm, SecondRound, SecondRoundInNewTerm
};
mtype:way = { ByLeader, ByReports };
mtype:kind = { VoteRequest, Vote, Append, Ack, Recovering, RequiredEnd, Report, Rejection };

#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef REACH
#define REACH 0
#endif
#define has(rule) (WITHOUT != rule)
#define requires(rule, condition) (!has(rule) || (condition))

/* A log is a decimal number whose digits are the terms of its entries: 112 has two entries of term 1, and one of term 2. */
#define lengthOf(log) ((log > 0) + (log > 9) + (log > 99))
#define lastTermOf(log) (log % 10)
#define isPrefix(part, log) (part == 0 || part == log || part == log / 10 || part == log / 100)
#define prefixOf(log, length) (lengthOf(log) == length -> log : (lengthOf(log) == length + 1 -> log / 10 : log / 100))
/* A log end is a term and an index in two digits, so the greater number is more up to date. */
#define endOf(log) (lastTermOf(log) * 10 + lengthOf(log))
#define UNKNOWN 99

#define FOLLOWER 0
#define CANDIDATE 1
#define LEADER 2
#define NOBODY 3
#define max(a, b) (a > b -> a : b)
#define only(id) (1 << id)
#define allBut(id) (7 - only(id))

typedef Member {
  /* On disk. */
  short log;
  byte term;
  byte vote = NOBODY;
  byte requiredEnd;
  /* In memory. */
  byte role;
  byte match[3];      /* A leader's own element is the length of the log that it has synced. */
  byte recoveryIndex; /* The entry that a leader has appended for the recovering member, and for which incarnation. */
  byte recoveryOf;
};

typedef Message { short value; mtype:kind kind; byte from; byte to; byte term; byte incarnation };

Member members[3];
Message delayed;
hidden Message m;
hidden byte stored;

/* Only one member recovers at a time, so the number of losses serves as its incarnation. */
byte losses;
byte reporters, reportedTerm, reportedEnd, secondRoundTerm;

/* Only the assertions read these. */
byte termsWithLeader, committedInTerm, way;
short committed;

#define me members[id]
#define isRecovering(id) (members[id].requiredEnd == UNKNOWN)
#define allHaveTheirData (members[0].requiredEnd + members[1].requiredEnd + members[2].requiredEnd == 0)
#define majorityHas(index) ((me.match[0] >= index) + (me.match[1] >= index) + (me.match[2] >= index) >= 2)
/* By symmetry, member 0 is the first to lose its disk, and member 1 leaves term 0 before member 2 does. */
#define mayLoseDisk(id) (losses < LOSSES && (id == 0 || losses > 0))
#define mayAct(id) (id != 2 || members[1].term > 0 || losses > 0)
#define when(condition, action) if :: condition -> action :: else fi

inline stepDown() {
  me.role = FOLLOWER;
  me.match[0] = 0; me.match[1] = 0; me.match[2] = 0;
  me.recoveryIndex = 0; me.recoveryOf = 0
}

inline dropDelayed() {
  delayed.kind = 0; delayed.from = 0; delayed.to = 0; delayed.term = 0; delayed.value = 0; delayed.incarnation = 0
}

/* Whether the member will never again be a candidate in that term. */
#define hasCampaigned(id, inTerm) (!mayLoseDisk(id) && LOSSES - losses < 2 \
  && (members[id].term > inTerm || members[id].term == inTerm && members[id].role != CANDIDATE))
#define spendVote(id) \
  when(members[id].vote != NOBODY && hasCampaigned(members[id].vote, members[id].term), members[id].vote = id)

/* Erases details that can have no further effect, so that equivalent states are explored once. */
inline normalize() {
  spendVote(0); spendVote(1); spendVote(2);
  when(delayed.kind == Report && losses == LOSSES && !isRecovering(delayed.to), dropDelayed());
  when(delayed.kind != Report && delayed.term < members[delayed.to].term && losses == LOSSES, dropDelayed())
}

inline enterTerm(next) {
  when(next > me.term, me.term = next; me.vote = NOBODY; stepDown())
}

inline forgetReports() {
  reporters = 0; reportedTerm = 0; reportedEnd = 0; secondRoundTerm = 0
}

inline checkRequiredEnd() {
  when(me.requiredEnd > 0 && endOf(me.log) >= me.requiredEnd, me.requiredEnd = 0; assert(REACH == 0 || way != REACH))
}

inline requireEnd(logEnd, how) {
  me.requiredEnd = logEnd;
  when(REACH != 0, way = how);
  forgetReports();
  checkRequiredEnd()
}

inline becomeLeader() {
  /* A term has one leader, which has every entry that was committed in an earlier term. */
  assert((termsWithLeader & only(me.term)) == 0);
  assert(me.term < committedInTerm || isPrefix(committed, me.log));
  termsWithLeader = termsWithLeader | only(me.term);
  me.role = LEADER;
  me.match[id] = lengthOf(me.log)
}

#define storedLog prefixOf(me.log, stored)
#define leadsLaterWithout(other) \
  (members[other].role == LEADER && members[other].term > me.term && !isPrefix(storedLog, members[other].log))

inline advanceCommit() {
  stored = majorityHas(1) + majorityHas(2) + majorityHas(3);
  if
  :: stored > 0 && lastTermOf(storedLog) == me.term ->
    /* A committed entry never changes, and a leader that was elected meanwhile has it. */
    assert(isPrefix(committed, storedLog) || isPrefix(storedLog, committed));
    assert(!leadsLaterWithout(0) && !leadsLaterWithout(1) && !leadsLaterWithout(2));
    when(storedLog > committed, committed = storedLog; committedInTerm = me.term)
  :: else
  fi
}

inline noteReport() {
  reporters = reporters | only(m.from);
  reportedTerm = max(reportedTerm, m.term);
  when(secondRoundTerm > 0 || !has(SecondRound), reportedEnd = max(reportedEnd, m.value));
  if
  :: has(AllOthersReport) && reporters != allBut(id)
  :: else ->
    reportedTerm = max(reportedTerm, me.term) + (secondRoundTerm == 0 && has(NewTerm));
    if
    :: reportedTerm > TERMS -> forgetReports()
    :: else ->
      enterTerm(reportedTerm);
      if
      :: secondRoundTerm == 0 && has(SecondRound) -> forgetReports(); secondRoundTerm = me.term
      :: else -> requireEnd(reportedEnd, ByReports)
      fi
    fi
  fi
}

#define mayVoteFor(logEnd) (logEnd >= endOf(me.log) && (isRecovering(id) \
  -> !has(NoVoteWhileRecovering) : requires(VoteRespectsEnd, logEnd >= me.requiredEnd)))

/* The member `id` handles the message `m`. */
inline receive() {
  /* A report is a pre-vote, which raises no term. */
  when(m.kind != Report, enterTerm(m.term));
  if
  :: m.kind == Report ->
    when(isRecovering(id) && requires(ReportNamesIncarnation, m.incarnation == losses)
      && requires(SecondRoundInNewTerm, m.term >= secondRoundTerm), noteReport())
  :: m.kind != Report && m.term == me.term ->
    if
    :: m.kind == VoteRequest && me.vote == NOBODY && mayVoteFor(m.value) -> me.vote = m.from
    :: m.kind == Vote && me.role == CANDIDATE -> becomeLeader()
    :: m.kind == Append ->
      stepDown();
      when(!isPrefix(m.value, me.log), me.log = m.value);
      checkRequiredEnd()
    :: m.kind == Ack && me.role == LEADER ->
      me.match[m.from] = max(me.match[m.from], m.value);
      advanceCommit()
    :: m.kind == Recovering && me.role == LEADER && me.recoveryOf != m.incarnation && lengthOf(me.log) < ENTRIES ->
      me.match[m.from] = 0;
      when(has(NewEntryForRecovery), me.log = me.log * 10 + me.term);
      me.recoveryIndex = lengthOf(me.log);
      me.recoveryOf = m.incarnation
    :: m.kind == RequiredEnd && isRecovering(id) && requires(EndNamesIncarnation, m.incarnation == losses) ->
      requireEnd(m.term * 10 + m.value, ByLeader)
    :: else
    fi
  :: else
  fi;
  normalize()
}

#define sender members[peer]

inline compose(message, what, content) {
  message.kind = what; message.from = peer; message.to = id; message.term = sender.term; message.value = content;
  message.incarnation = (what == RequiredEnd -> sender.recoveryOf : (what == Recovering || what == Report -> losses : 0))
}

/* The network delays the messages of a member that is about to lose its disk, and the answers to a recovery. */
#define mayDelay(what) (DELAYS && delayed.kind == 0 \
  && (what == Report || what == RequiredEnd || what != Rejection && mayLoseDisk(peer)))

/* A message can be sent whenever the sender's state allows it. It arrives at once, or is held back. */
#define sends(condition, what, content) \
  :: d_step { mayAct(id) && condition -> compose(m, what, content); receive() } \
  :: d_step { mayDelay(what) && condition -> compose(delayed, what, content) }

/* The messages from `peer` to `id`. A lost message is one that is never sent, and a duplicate is sent twice. */
proctype link(byte peer; byte id) {
  do
  sends(sender.role == CANDIDATE, VoteRequest, endOf(sender.log))
  sends(sender.vote == id && requires(NoVoteWhileRecovering, !isRecovering(peer)), Vote, 0)
  sends(sender.role == LEADER && sender.log > 0, Append, sender.log)
  sends(sender.role == LEADER && sender.log > 9, Append, sender.log / 10)
  sends(sender.role == LEADER && sender.log > 99, Append, sender.log / 100)
  sends(me.role == LEADER && lastTermOf(sender.log) == me.term && sender.term == me.term
    && requires(NoAckWhileRecovering, !isRecovering(peer)), Ack, lengthOf(sender.log))
  sends(me.role == LEADER && sender.term == me.term && isRecovering(peer), Recovering, 0)
  sends(isRecovering(id) && sender.recoveryIndex > 0 && requires(EndIsCommitted,
    (sender.match[0] >= sender.recoveryIndex) + (sender.match[1] >= sender.recoveryIndex)
    + (sender.match[2] >= sender.recoveryIndex) >= 2), RequiredEnd, sender.recoveryIndex)
  sends(sender.role == FOLLOWER && requires(ReportNamesIncarnation, isRecovering(id)), Report, endOf(sender.log))
  sends(sender.term > me.term, Rejection, 0)
  od
}

proctype member(byte id) {
  do
  :: d_step { /* Time out, or restart. This matters only to a recovery, because it lets the member report. */
    me.role != FOLLOWER && (isRecovering(0) || isRecovering(1) || isRecovering(2)) -> stepDown(); normalize()
  }
  :: d_step { /* Campaign. */
    mayAct(id) && me.term < TERMS && !isRecovering(id) && requires(NoCampaignBelowEnd, me.requiredEnd == 0) ->
    stepDown(); me.term++; me.vote = id; me.role = CANDIDATE; normalize()
  }
  :: d_step { /* Accept a write. A leader sends entries before it has synced them. */
    me.role == LEADER && lengthOf(me.log) < ENTRIES -> me.log = me.log * 10 + me.term
  }
  :: d_step { /* Sync. */
    me.role == LEADER && me.match[id] < lengthOf(me.log) -> me.match[id] = lengthOf(me.log); advanceCommit()
  }
  :: d_step { /* Lose power, and with it the entries that are not synced. */
    me.role == LEADER && me.match[id] < lengthOf(me.log) ->
    me.log = (me.match[id] == 0 -> 0 : prefixOf(me.log, me.match[id])); stepDown(); normalize()
  }
  :: atomic { /* Start on an empty disk or an older copy: any earlier term, with the start of any member's log. */
    mayLoseDisk(id) && (allHaveTheirData || me.requiredEnd > 0) ->
    if :: me.log = members[0].log :: me.log = members[1].log :: me.log = members[2].log fi;
    do :: me.log > 0 -> me.log = me.log / 10 :: lastTermOf(me.log) <= me.term -> break od;
    do :: me.term > lastTermOf(me.log) -> me.term-- :: break od;
    me.vote = NOBODY; me.requiredEnd = UNKNOWN; losses++;
    stepDown(); forgetReports(); normalize()
  }
  :: d_step { /* Receive the delayed message. */
    delayed.kind != 0 && delayed.to == id ->
    m.kind = delayed.kind; m.from = delayed.from; m.term = delayed.term; m.value = delayed.value;
    m.incarnation = delayed.incarnation;
    dropDelayed(); receive()
  }
  od
}

init {
  atomic {
    run member(0); run member(1); run member(2);
    run link(0, 1); run link(0, 2); run link(1, 0); run link(1, 2); run link(2, 0); run link(2, 1)
  }
}
