/**
 * A randomized simulation that is determined by one seed. It mixes message loss, duplication and reordering, crashes
 * that lose unsynced data, partitions, membership changes, leadership transfers, snapshots and reads. The safety
 * checker observes every step. At the end the faults stop, and the cluster must converge.
 */
import {
  type ConfChange,
  type MembershipChange,
  type Message,
  type NodeId,
  type RaftLimits,
  unknownLogEnd,
} from '../../../../node/raft/index.js';
import { Checker, SafetyViolation } from './checker.js';
import { bytes, type Machine } from './machine.js';
import { Member } from './member.js';
import { Pasts } from './pasts.js';
import { Random } from './random.js';

export interface SimulationOptions {
  readonly seed: number;
  readonly steps: number;
  /** Whether disks are rolled back or emptied: see `Pasts`. */
  readonly losesPasts?: boolean;
}

/** Counts each kind of event, because a simulation in which nothing happens proves nothing. */
export type Coverage = Map<string, number>;

/** The limits are small, so that every one of them is reached. */
const limits: Partial<RaftLimits> = {
  heartbeatTicks: 2,
  electionTimeoutTicks: 8,
  appendBytesMax: 200,
  inflightMessagesMax: 4,
  inflightBytesMax: 600,
  uncommittedBytesMax: 2000,
  proposalBytesMax: 100,
  committedBytesMax: 300,
  tailBytesMax: 400,
  pendingReadsMax: 8,
  forwardedProposalsMax: 4,
};
const membersMax = 9;
/** Capacity of the network. Further messages are lost. */
const networkMax = 400;
const quietTicksMax = 600;

interface Fetch {
  readonly to: NodeId;
  readonly machine: Machine;
}

interface PendingRead {
  /** The highest acknowledged write when the read began, which the read must see. */
  readonly atLeast: number;
}

export class Simulation {
  readonly checker = new Checker();
  readonly coverage: Coverage = new Map();
  readonly #random: Random;
  readonly #steps: number;
  readonly #members = new Map<NodeId, Member>();
  readonly #reads = new Map<string, PendingRead>();
  readonly #network: Message[] = [];
  #fetches: Fetch[] = [];
  readonly #blocked = new Set<string>();
  /** The amount of work between two ticks. It ranges from runs in which nothing ever settles to almost healthy ones. */
  readonly #pace: number;
  /** How quickly a Ready becomes durable. */
  readonly #diskPace: number;
  readonly #trouble: number;
  /** How often leaders are deposed. The subtlest rules (figure 3.7) matter only when leaders change often. */
  readonly #unrest: number;
  /** In half of the runs the membership is fixed, so that members live long enough to build up a history. */
  readonly #changesMembers: boolean;
  /**
   * Whether log entries get damaged. Never true with two voters, where a member that lost entries would prevent any
   * election.
   */
  readonly #rots: boolean;
  readonly #pasts: Pasts | undefined;
  #sequence = 0;
  #lossy = true;

  constructor({ seed, steps, losesPasts = false }: SimulationOptions) {
    this.#random = new Random(seed);
    this.#steps = steps;
    this.#pace = 1 + this.#random.below(8);
    this.#diskPace = 0.1 + 0.9 * this.#random.next();
    this.#trouble = this.#random.next();
    this.#unrest = this.#random.chance(0.5) ? 0 : this.#random.next();
    this.#changesMembers = !losesPasts && this.#random.chance(0.5);
    this.#pasts = losesPasts ? new Pasts(this.#members, this.#random) : undefined;
    const foundersMax = losesPasts ? (this.#random.pick([3, 3, 3, 4, 5]) ?? 3) : 1 + this.#random.below(5);
    const founders = ['a', 'b', 'c', 'd', 'e'].slice(0, foundersMax);
    this.#rots = founders.length > 2 && !this.#changesMembers;
    for (const id of founders) this.#add(id, founders);
  }

  run(): this {
    for (let step = 0; step < this.#steps; step++) {
      this.#act();
      if (step % 64 === 0) this.checker.logMatching();
    }
    this.#comeToRest();
    return this;
  }

  // --------------------------------------------------------------------------------------------------------------- actions

  #act(): void {
    if (this.#pasts !== undefined) this.#goBack(this.#pasts);
    const roll = this.#random.below(1000);
    if (roll < 400) this.#deliver();
    else if (roll < 700) this.#work();
    else if (roll < 800) this.#tick();
    else if (roll < 880) this.#propose();
    else if (roll < 920) this.#read();
    else if (roll < 940) {
      if (this.#changesMembers) this.#changeMembership();
    } else if (roll < 944) this.#transfer();
    else if (roll < 956) this.#compact();
    else if (roll < 980) this.#fetchSnapshot();
    else if (roll < 990 && this.#random.chance(this.#unrest)) this.#depose();
    else if (this.#random.chance(this.#trouble)) this.#disturb(this.#random.below(100));
  }

  /** Occasionally copies a disk, or rolls a disk back to an earlier copy. */
  #goBack(pasts: Pasts): void {
    this.#count('lost past settled', pasts.look());
    const roll = this.#random.below(400);
    if (roll < 4) pasts.copy(this.#someone());
    const member = this.#random.pick([...this.#members.values()]);
    if (member === undefined) return;
    if (roll === 5 && this.#losePast(pasts, member, 'any') && this.#random.chance(0.8)) this.#restart(member);
    if (roll === 6) this.#forgetVote(pasts, member);
    if (roll === 7) this.#countForgotten(pasts, member);
    if (roll === 8) this.#runTwice(pasts, member);
  }

  #losePast(pasts: Pasts, member: Member, which: 'newest' | 'any'): boolean {
    const requiredEnds = [...this.#members.values()].map(({ disk }) => disk.requiredLogEnd);
    if (requiredEnds.some((requiredLogEnd) => requiredLogEnd !== undefined && requiredLogEnd !== unknownLogEnd))
      return false;
    this.#crash(member);
    const how = pasts.lose(member, which);
    if (how === undefined) return false;
    this.#count(how);
    this.checker.forgotten(member.id);
    return true;
  }

  /**
   * The member votes for a new leader and then forgets that vote. Afterwards it hears only from the old leader, which
   * does not know of the new one.
   */
  #forgetVote(pasts: Pasts, member: Member): void {
    const leader = this.#leader();
    const next = this.#random.pick([...this.#members.values()].filter((each) => each !== leader && each !== member));
    if (leader === undefined || next === undefined || leader === member || pasts.isAnyLost) return;
    if (!member.up || !next.up) return;
    pasts.copy(member);
    this.#blocked.clear();
    this.#separate([leader.id]);
    for (const each of [member, next]) for (let i = 0; i < 8; i++) each.raft.tick();
    next.raft.campaign();
    for (let i = this.#random.below(8); i >= 0; i--) this.#exchange([member, next]);
    if (!this.#losePast(pasts, member, 'newest')) return;
    this.#count('vote forgotten');
    this.#blocked.clear();
    this.#separate([leader.id, member.id]);
    this.#restart(member);
    leader.raft.propose([bytes(`v${++this.#sequence}`)], `p${this.#sequence}`);
    for (let i = 0; i < 12; i++) {
      if (i % 3 === 0) for (const each of [leader, member]) each.raft.tick();
      this.#exchange([leader, member]);
    }
  }

  /** Returns the leader and the other member besides `member`, if there are exactly three and none has lost data. */
  #othersOfThree(pasts: Pasts, member: Member): { readonly leader: Member; readonly other: Member } | undefined {
    const leader = this.#leader();
    const other = [...this.#members.values()].find((each) => each !== leader && each !== member);
    if (leader === undefined || other === undefined || leader === member || this.#members.size !== 3) return undefined;
    return member.up && other.up && !pasts.isAnyLost ? { leader, other } : undefined;
  }

  /**
   * The leader's disk hangs, and the member is rolled back while its acknowledgement is in flight. Another member stores the
   * entry only after it has reported the end of its log. The leader counts both acknowledgements, and then loses power.
   */
  #countForgotten(pasts: Pasts, member: Member): void {
    const others = this.#othersOfThree(pasts, member);
    if (others === undefined) return;
    const { leader, other } = others;
    pasts.copy(member);
    this.#blocked.clear();
    leader.diskHangs = true;
    leader.raft.propose([bytes(`v${++this.#sequence}`)], `p${this.#sequence}`);
    leader.take();
    const appends = this.#network.splice(0);
    for (const message of appends) if (message.to === member.id) this.#arrive(message);
    member.work();
    const answers = this.#network.splice(0);
    if (this.#losePast(pasts, member, 'newest')) {
      this.#count('acknowledgement forgotten');
      this.#separate([leader.id]);
      this.#restart(member);
      this.#pass(40, [member, other]);
      this.#blocked.clear();
      for (const message of appends) if (message.to === other.id) this.#arrive(message);
      other.work();
      for (const message of [...answers, ...this.#network.splice(0)])
        if (message.to === leader.id) this.#arrive(message);
      leader.take();
      for (const message of this.#network.splice(0)) if (message.to === other.id) this.#arrive(message);
      other.work();
    }
    this.#crash(leader);
    leader.diskHangs = false;
    this.#crash(other);
    this.#restart(leader);
    this.#pass(60, [leader, member]);
    this.#restart(other);
  }

  /**
   * Two processes run from copies of one disk. The earlier process receives only the leader's entries, so it does not learn of
   * the later one, and keeps acknowledging. Then the leader loses power, and the later process helps to elect the next leader.
   */
  #runTwice(pasts: Pasts, member: Member): void {
    const others = this.#othersOfThree(pasts, member);
    if (others === undefined) return;
    const { leader, other } = others;
    pasts.copy(member);
    this.#blocked.clear();
    const answers: Message[] = [];
    const unseen = { taken: () => undefined, applied: () => undefined, installed: () => undefined };
    const earlier = new Member({
      id: member.id,
      disk: member.disk.copy(),
      machine: member.durableMachine,
      limits,
      hasIncarnations: true,
      random: this.#random.next,
      surroundings: { ...unseen, send: (message) => answers.push(message) },
    });
    const exchange = (members: readonly Member[], reaches: (message: Message) => boolean): void => {
      for (const each of members) each.work();
      for (const message of this.#network.splice(0)) {
        if (message.from === leader.id && message.to === member.id && reaches(message)) earlier.raft.step(message);
        if (members.some(({ id }) => id === message.to)) this.#arrive(message);
      }
      earlier.work();
      for (const message of answers.splice(0)) if (message.to === leader.id) leader.raft.step(message);
    };
    const areEntries = ({ type }: Message): boolean => type === 'append';
    this.#crash(member);
    for (let i = 0; i < 8; i++) {
      leader.raft.tick();
      exchange([leader, other], () => true);
    }
    if (this.#losePast(pasts, member, 'newest')) {
      this.#count('two processes from one disk');
      this.#restart(member);
      for (let i = 0; i < 40; i++) {
        for (const each of [leader, other, member]) each.raft.tick();
        exchange([leader, other, member], areEntries);
      }
      leader.raft.propose([bytes(`v${++this.#sequence}`)], `p${this.#sequence}`);
      for (let i = 0; i < 3; i++) exchange([leader], areEntries);
    } else {
      // No other member could notice the loss, so continue with everything that the earlier process stored.
      member.disk = earlier.disk.copy();
      member.machine = member.durableMachine = earlier.durableMachine;
      this.#restart(member);
    }
    this.#crash(leader);
    this.#pass(60, [member, other]);
    this.#restart(leader);
  }

  #pass(ticks: number, members: readonly Member[]): void {
    for (let i = 0; i < ticks; i++) {
      for (const member of members) if (member.up) member.raft.tick();
      this.#exchange(members);
    }
  }

  /** Runs these members, and delivers all messages in flight. */
  #exchange(members: readonly Member[]): void {
    for (const member of members) {
      member.work();
      this.#answerReads(member);
    }
    for (const message of this.#network.splice(0)) this.#arrive(message);
  }

  /** The leader crashes, or is cut off together with one other member. Another member then times out immediately. */
  #depose(): void {
    const leader = this.#leader();
    if (!leader) return;
    this.#count('leader deposed');
    this.#blocked.clear();
    const friend = this.#someone().id;
    if (this.#random.chance(0.5)) this.#crash(leader);
    else this.#separate([leader.id, friend]);
    const next = this.#someone();
    for (const member of this.#members.values()) {
      if (member.up && member !== leader) for (let i = 0; i < 8; i++) member.raft.tick();
    }
    if (next !== leader) next.raft.campaign();
  }

  #separate(ids: readonly NodeId[]): void {
    for (const one of ids) {
      for (const other of this.#members.keys()) {
        if (ids.includes(other)) continue;
        this.#blocked.add(`${one}>${other}`);
        this.#blocked.add(`${other}>${one}`);
      }
    }
  }

  #disturb(roll: number): void {
    if (roll < 25) this.#lose();
    else if (roll < 45) this.#repeat();
    else if (roll < 75) this.#crashOrRestart();
    else if (roll < 95) this.#partition();
    else this.#report();
  }

  #lose(): void {
    const count = 1 + this.#random.below(5);
    this.#count('message lost', this.#network.splice(this.#random.below(this.#network.length), count).length);
  }

  /**
   * Delivers some messages. Sometimes it picks a random message instead of the oldest, so that messages are reordered.
   */
  #deliver(): void {
    const count = 1 + this.#random.below(3 * this.#pace);
    for (let i = 0; i < count && this.#network.length > 0; i++) {
      const at = this.#random.chance(0.8) ? 0 : this.#random.below(this.#network.length);
      const [message] = this.#network.splice(at, 1);
      if (message) this.#arrive(message);
    }
  }

  #arrive(message: Message): void {
    const target = this.#members.get(message.to);
    if (!target?.up || this.#blocked.has(`${message.from}>${message.to}`)) return;
    this.#count(`received ${message.type}`);
    target.raft.step(message);
  }

  #repeat(): void {
    const message = this.#random.pick(this.#network);
    if (!message) return;
    this.#count('message repeated');
    this.#network.push(message);
  }

  #work(): void {
    const count = 1 + this.#random.below(this.#pace);
    for (let i = 0; i < count; i++) {
      const member = this.#someone();
      if (this.#random.chance(0.5)) member.take();
      else if (this.#random.chance(this.#diskPace)) this.#random.chance(0.5) ? member.persist() : member.work();
      this.#answerReads(member);
    }
  }

  #tick(): void {
    if (this.#random.chance(0.3)) this.#someone().raft.tick();
    else for (const member of this.#members.values()) if (member.up) member.raft.tick();
  }

  #propose(): void {
    const member = this.#random.chance(0.7) ? this.#leader() : this.#someone();
    if (!member) return;
    const count = 1 + this.#random.below(4);
    const data = Array.from({ length: count }, () => bytes(`v${++this.#sequence}`));
    const result = member.raft.propose(data, `p${this.#sequence}`);
    this.#count(
      result.ok ? (result.forwarded ? 'proposal forwarded' : 'proposal appended') : `proposal ${result.code}`,
    );
  }

  #read(): void {
    const member = this.#someone();
    const requestId = `r${++this.#sequence}`;
    const result = member.raft.readIndex(requestId);
    if (result.ok) this.#reads.set(requestId, { atLeast: this.checker.lastCommitted });
    this.#count(result.ok ? 'read begun' : `read ${result.code}`);
  }

  #answerReads(member: Member): void {
    for (const { requestId, result } of member.reads.splice(0)) {
      const read = this.#reads.get(requestId);
      if (!read) throw new SafetyViolation(`read ${requestId} was answered twice`);
      this.#reads.delete(requestId);
      this.#count(result.ok ? 'read answered' : `read ${result.code}`);
      if (result.ok && result.index < read.atLeast) {
        throw new SafetyViolation(
          `stale read: ${requestId} at ${member.id} may answer from ${result.index}, and ${read.atLeast} was committed`,
        );
      }
    }
  }

  #changeMembership(): void {
    const leader = this.#leader();
    if (!leader) return;
    const result = leader.raft.proposeConfChange(this.#randomChange(leader));
    this.#count(result.ok ? 'change proposed' : `change ${result.code}`);
  }

  #randomChange(leader: Member): ConfChange {
    const { configuration } = leader.raft.status();
    if (configuration.votersOutgoing.length > 0 && this.#random.chance(0.7))
      return { changes: [], transition: 'leave-joint' };
    const transitions = ['auto', 'auto', 'joint-implicit', 'joint-explicit'] as const;
    const transition = this.#random.pick(transitions) ?? 'auto';
    const count = 1 + this.#random.below(3);
    return { changes: Array.from({ length: count }, () => this.#randomStep()), transition };
  }

  #randomStep(): MembershipChange {
    const types = ['addVoter', 'addVoter', 'addLearner', 'addLearner', 'remove', 'update'] as const;
    const type = this.#random.pick(types) ?? 'update';
    const known = [...this.#members.keys()];
    const fresh =
      (type === 'addVoter' || type === 'addLearner') && known.length < membersMax && this.#random.chance(0.4);
    const id = fresh ? `n${++this.#sequence}` : (this.#random.pick(known) ?? 'a');
    if (fresh) this.#add(id);
    return { type, id };
  }

  #transfer(): void {
    const target = this.#someone().id;
    const member = this.#random.chance(0.8) ? this.#leader() : this.#someone();
    const result = member?.raft.transferLeadership(this.#random.chance(0.3) ? undefined : target);
    if (result) this.#count(result.ok ? 'transfer begun' : `transfer ${result.code}`);
  }

  #crashOrRestart(): void {
    const member = this.#random.pick([...this.#members.values()]);
    if (!member) return;
    if (!member.up) this.#restart(member);
    else if (this.#random.chance(0.4)) this.#crash(member);
  }

  #crash(member: Member): void {
    this.#count(member.raft.role === 'leader' ? 'leader crashed' : 'member crashed');
    // The member's pending reads are lost in the crash.
    member.crash();
    this.#fetches = this.#fetches.filter(({ to }) => to !== member.id);
  }

  #restart(member: Member): void {
    this.#count('member restarted');
    member.reads.length = 0;
    if (this.#rots && this.#pasts?.isAnyLost !== true && this.#random.chance(0.3)) this.#loseTail(member);
    member.restart();
    this.checker.restarted(member);
  }

  /** Damages and drops a part of the uncommitted tail, on one member at a time. */
  #loseTail({ disk }: Member): void {
    const others = [...this.#members.values()].filter((each) => each.disk !== disk);
    if (
      others.some(({ raft, up, disk: { requiredLogEnd } }) => (up ? raft.requiredLogEnd : requiredLogEnd) !== undefined)
    )
      return;
    const kept = Math.max(disk.hard.commit, disk.firstIndex());
    if (disk.lastIndex() <= kept) return;
    disk.lose(kept + 1 + this.#random.below(disk.lastIndex() - kept));
    this.#count('entries lost that may have been acknowledged');
  }

  /** Breaks some one-way links between members, or restores all links. */
  #partition(): void {
    if (this.#random.chance(0.6)) {
      this.#blocked.clear();
      this.#count('network healed');
      return;
    }
    const lone = this.#someone().id;
    const [inward, outward] = [this.#random.chance(0.7), this.#random.chance(0.7)];
    for (const other of this.#members.keys()) {
      if (other === lone) continue;
      if (inward) this.#blocked.add(`${other}>${lone}`);
      if (outward) this.#blocked.add(`${lone}>${other}`);
    }
    this.#count('member cut off');
  }

  #compact(): void {
    const member = this.#someone();
    member.checkpoint(this.#random.below(6));
    this.#count('log compacted');
  }

  /** A snapshot is fetched when it is offered, and arrives later, when it may already be outdated. */
  #fetchSnapshot(): void {
    if (this.#fetches.length > 0 && this.#random.chance(0.6)) {
      const [fetch] = this.#fetches.splice(this.#random.below(this.#fetches.length), 1);
      const member = fetch && this.#members.get(fetch.to);
      if (fetch && member?.up && !member.staged) this.#install(member, fetch.machine);
      return;
    }
    for (const member of this.#members.values()) {
      const offer = member.snapshotOffer;
      const source = offer && this.#members.get(offer.leader);
      if (!offer || !source?.up || !member.up || source.machine.applied < offer.index) continue;
      this.#fetches.push({ to: member.id, machine: source.machine });
      member.snapshotOffer = undefined;
    }
  }

  #install(member: Member, machine: Machine): void {
    const before = member.raft.commit;
    member.receiveSnapshot(machine);
    this.#count(member.staged ? 'snapshot installed' : 'snapshot not needed');
    if (member.raft.commit < before) throw new SafetyViolation(`the commit index of ${member.id} fell`);
  }

  #report(): void {
    const leader = this.#leader();
    if (!leader) return;
    const id = this.#someone().id;
    if (this.#random.chance(0.6)) leader.raft.reportUnreachable(id);
    else leader.raft.reportSnapshot(id, this.#random.chance(0.5) ? 'finished' : 'failed');
    this.#count('reported');
  }

  // -------------------------------------------------------------------------------------------------------------- the end

  /** Ends all faults. Within a bounded time, a leader must be elected, and every member must receive a newly committed entry. */
  #comeToRest(): void {
    this.#lossy = false;
    this.#blocked.clear();
    for (const member of this.#members.values()) if (!member.up) this.#restart(member);
    let proposedAt: number | undefined;
    for (let tick = 0; tick < quietTicksMax; tick++) {
      for (const member of this.#members.values()) member.raft.tick();
      this.#quiet();
      const leader = this.#leader();
      if (!leader) continue;
      if (proposedAt === undefined || leader.raft.commit < proposedAt) {
        const result = leader.raft.propose([bytes('last')], 'last');
        if (result.ok && !result.forwarded) proposedAt = result.index;
        continue;
      }
      if (this.#allHave(leader, proposedAt)) {
        this.checker.logMatching();
        this.#count('came to rest');
        return;
      }
    }
    throw new SafetyViolation(`no agreement within ${quietTicksMax} ticks without faults: ${this.#describe()}`);
  }

  #quiet(): void {
    for (let round = 0; round < 100; round++) {
      let busy = false;
      for (const member of this.#members.values()) {
        busy = member.work() || busy;
        this.#answerReads(member);
        const offer = member.snapshotOffer;
        const source = offer && this.#members.get(offer.leader);
        if (offer && source && source.machine.applied >= offer.index) this.#install(member, source.machine);
      }
      for (const message of this.#network.splice(0)) {
        this.#arrive(message);
        busy = true;
      }
      if (!busy) return;
    }
  }

  #allHave(leader: Member, index: number): boolean {
    const { configuration } = leader.raft.status();
    const ids = new Set([...configuration.voters, ...configuration.votersOutgoing, ...configuration.learners]);
    return [...ids].every((id) => (this.#members.get(id)?.machine.applied ?? 0) >= index);
  }

  #describe(): string {
    const one = ({ id, raft }: Member) =>
      `${id} ${raft.role} t${raft.term} c${raft.commit} l${raft.status().lastIndex} ${raft.status().membership} ${JSON.stringify(raft.status().configuration)}`;
    return `\n${[...this.#members.values()].map(one).join('\n')}`;
  }

  // ---------------------------------------------------------------------------------------------------------------- parts

  #add(id: NodeId, founders?: readonly NodeId[]): void {
    const member = new Member({
      id,
      ...(founders ? { founders } : {}),
      random: this.#random.next,
      limits,
      hasIncarnations: this.#pasts !== undefined,
      surroundings: {
        send: (message) => this.#send(message),
        taken: (who, ready) => {
          if (ready.leadership) this.#count(`became ${ready.leadership.role}`);
          if (ready.removed) this.#count('learned of its removal');
          this.checker.taken(who, ready);
        },
        applied: (who, entry) => {
          if (entry.type === 'configuration') {
            this.#count('configuration applied');
            if (who.machine.configuration.votersOutgoing.length > 0) this.#count('entered a joint configuration');
          }
          this.checker.applied(who, entry);
        },
        installed: (who, meta) => this.checker.installed(who, meta),
      },
    });
    this.#members.set(id, member);
  }

  #send(message: Message): void {
    this.checker.sent(message);
    if (this.#lossy && this.#network.length >= networkMax) this.#network.splice(this.#random.below(networkMax), 1);
    this.#network.push(message);
  }

  #someone(): Member {
    const up = [...this.#members.values()].filter((member) => member.up);
    const member = this.#random.pick(up);
    if (member) return member;
    const [first] = this.#members.values();
    if (!first) throw new Error('a world without members');
    this.#restart(first);
    return first;
  }

  #leader(): Member | undefined {
    let best: Member | undefined;
    for (const member of this.#members.values()) {
      if (!member.up || member.raft.role !== 'leader') continue;
      if (!best || member.raft.term > best.raft.term) best = member;
    }
    return best;
  }

  #count(what: string, times = 1): void {
    this.coverage.set(what, (this.coverage.get(what) ?? 0) + times);
  }
}
