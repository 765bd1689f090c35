/**
 * The plan of one schedule, generated from its seed in advance: the number of members, the timing, the quality of the
 * network, and a list of timed faults. A plan is plain data, so a failing schedule can be minimised by leaving parts of
 * it out.
 *
 * Each schedule uses only a random subset of the kinds of faults ("swarm testing", Groce and others 2012). Many bugs
 * need one kind of fault repeatedly, and stay hidden when all kinds are mixed.
 */
import type { CompactionLimits } from '../../../node/member/disk/compaction.js';
import type { MemberTiming } from '../../../node/member/timing.js';
import type { Message, RaftLimits } from '../../../node/raft/types.js';
import { type Random, seededRandom } from '../../support/random.js';
import type { Fullness, WriteFault } from './disk.js';

/** The target of an action, chosen when it happens. `nth` picks among the controllers that fit. */
export interface Who {
  readonly role: 'leader' | 'follower' | 'learner' | 'any';
  readonly nth: number;
}

export type MembershipAction =
  | 'add learner'
  | 'add voter'
  | 'promote'
  | 'demote'
  | 'remove'
  | 'remove leader'
  | 'replace'
  | 'replace explicitly'
  | 'swap'
  | 'leave joint'
  | 'reuse removed id';

export const simulatedWorkflows = ['join', 'remove', 'replace', 'promote', 'demote', 'transfer'] as const;
export type SimulatedWorkflow = (typeof simulatedWorkflows)[number];

/** The files of a controller that become unwritable, and for how long. */
export interface Filling {
  readonly what: Exclude<Fullness, 'nothing'>;
  readonly forMs: number;
}

export type Action = { readonly at: number } & (
  | { readonly type: 'crash'; readonly who: Who; readonly how: 'kill' | 'power'; readonly downMs: number }
  | { readonly type: 'crash all'; readonly how: 'kill' | 'power'; readonly downMs: number }
  | { readonly type: 'write fault'; readonly who: Who; readonly how: WriteFault; readonly downMs: number }
  | { readonly type: 'pause'; readonly who: Who; readonly forMs: number }
  | {
      readonly type: 'partition';
      readonly shape: 'isolate' | 'halves' | 'deaf' | 'mute' | 'bridge' | 'one-way' | 'minority leader';
      readonly who: Who;
      readonly forMs: number;
      /** The interval at which the partition alternates between cut and healed; 0 for a steady partition. */
      readonly flapMs: number;
    }
  | { readonly type: 'lossy'; readonly who: Who; readonly loss: number; readonly forMs: number }
  | {
      readonly type: 'drop';
      readonly who: Who;
      readonly direction: 'from' | 'to';
      readonly message: Message['type'];
      readonly forMs: number;
    }
  | {
      readonly type: 'delay';
      readonly who: Who;
      readonly direction: 'from' | 'to';
      readonly message: Message['type'] | 'request' | 'answer';
      readonly byMs: number;
      readonly forMs: number;
    }
  /**
   * The leader, alone or with one follower, is cut off while clients write to it and read from it. It appends entries
   * that will not be committed, and does not know that it is deposed. Replies that were sent to it before the cut may
   * be delayed, so that they arrive late.
   */
  | {
      readonly type: 'strand';
      readonly company: number;
      readonly heldBackMs: number;
      readonly forMs: number;
      readonly writes: number;
      /**
       * How long the disk of the follower that was cut off with the leader stays stalled after the partition heals. The
       * follower then receives the next leader's messages in the same turn as the old leader's entries.
       */
      readonly stallMs: number;
      readonly afterwards: 'nothing' | 'crash the others' | 'crash the leader' | 'strand again';
    }
  /**
   * While its disk is stalled, a follower receives entries that only it and its leader have. The next leader replaces
   * them before they are stored. Unless the follower syncs in the background, the stalled write then fails for lack of
   * space, so that it is merged with the next write.
   */
  | { readonly type: 'overwrite'; readonly nth: number; readonly forMs: number }
  /**
   * The leader's heartbeats arrive, but its appends or their replies are lost, as when one of its connections hangs.
   */
  | { readonly type: 'hung lane'; readonly direction: 'out' | 'in'; readonly writes: number; readonly forMs: number }
  | { readonly type: 'clock rate'; readonly who: Who; readonly rate: number; readonly forMs: number }
  | { readonly type: 'clock jump'; readonly who: Who; readonly byMs: number }
  | ({ readonly type: 'disk full'; readonly who: Who } & Filling)
  | ({ readonly type: 'all disks full' } & Filling)
  | { readonly type: 'slow disk'; readonly who: Who; readonly forMs: number }
  | { readonly type: 'disk stall'; readonly who: Who; readonly forMs: number }
  | { readonly type: 'rot entry'; readonly who: Who }
  | { readonly type: 'rot chunk'; readonly who: Who }
  | { readonly type: 'rot snapshot'; readonly who: Who }
  | { readonly type: 'lose log'; readonly who: Who }
  /**
   * The disk is copied, and rolled back to that copy after `afterMs`. Unless `twinMs` is 0, the original disk returns
   * that long after the restart. With `blocks`, the files keep their identity.
   */
  | {
      readonly type: 'set back';
      readonly who: Who;
      readonly how: 'files' | 'blocks';
      readonly afterMs: number;
      readonly downMs: number;
      readonly twinMs: number;
    }
  | { readonly type: 'empty disk'; readonly who: Who; readonly downMs: number }
  | { readonly type: 'membership'; readonly change: MembershipAction; readonly nth: number }
  /**
   * The leader is removed while clients write to it. Soon after, it is muted and cannot announce that its removal is
   * committed.
   */
  | { readonly type: 'farewell'; readonly writes: number; readonly silentAfterMs: number; readonly silentMs: number }
  /**
   * The leader commits entries that only one follower has acknowledged. That follower's last entry is then corrupted,
   * and the leader crashes.
   */
  | {
      readonly type: 'owe';
      readonly nth: number;
      readonly writes: number;
      readonly forMs: number;
      readonly downMs: number;
    }
  | { readonly type: 'transfer'; readonly to: Who }
  | { readonly type: 'campaign'; readonly who: Who }
  /**
   * A restore of the model. `share` is the fraction of members that have the file. With `rots`, one member's copy is
   * corrupt.
   */
  | {
      readonly type: 'restore';
      readonly nth: number;
      readonly ageMs: number;
      readonly share: number;
      readonly pauses: boolean;
      readonly rots: boolean;
    }
  /** A majority of the voters is lost, and an operator recovers a survivor. The lost voters may still come back. */
  | {
      readonly type: 'recover';
      readonly nth: number;
      /** The maximum number of surviving voters. They are always fewer than a quorum. */
      readonly survivors: number;
      readonly withLearners: boolean;
      readonly how: 'kill' | 'power';
      /** The time until the operator acts. */
      readonly waitMs: number;
      readonly choice: 'best' | 'other';
      readonly offline: boolean;
      /**
       * Whether the lost voters return. With `unseen`, they are cut off from the new log for a while, so they may elect
       * their own leader.
       */
      readonly back: 'never' | 'seen' | 'unseen';
      readonly backAfterMs: number;
      readonly unseenMs: number;
      readonly joinAfterMs: readonly number[];
    }
  /**
   * A member is removed, and a blank directory joins under its id. The old directory is `away` for `awayMs`, starting
   * before its removal, and then runs alongside the new one. With `bystander`, another member is cut off for the same
   * time, and so misses both changes.
   */
  | {
      readonly type: 'rejoin';
      readonly nth: number;
      readonly away: 'cut off' | 'down' | 'paused';
      readonly awayMs: number;
      readonly bystander: boolean;
      readonly leads: boolean;
    }
  | { readonly type: 'burst'; readonly who: Who; readonly writes: number }
  /** An operator starts an operation. In such a schedule, nothing else changes the membership. */
  | { readonly type: 'operation'; readonly workflow: SimulatedWorkflow; readonly nth: number }
);

export interface Plan {
  readonly seed: number;
  readonly voters: number;
  readonly learners: number;
  readonly timing: MemberTiming;
  /** Assigned to the controllers round-robin, so that a leader may keep fewer or more entries than its followers. */
  readonly compactions: readonly CompactionLimits[];
  /** Small limits, so that windows fill up, entries are read from disk, and excess requests are refused. */
  readonly limits: Partial<RaftLimits>;
  readonly network: {
    readonly delayMs: number;
    readonly jitterMs: number;
    readonly inOrder: boolean;
    readonly loss: number;
    readonly duplication: number;
    /** The share of messages that arrive much later. */
    readonly straggling: number;
  };
  /** The probability that a step of a turn waits for the disk, so that other events happen in between. */
  readonly slowDisk: number;
  /** Whether members sync in the background, as they do on slow disks, so that their turns overlap. */
  readonly backgroundSyncs?: boolean;
  /** Whether a command uploads folders meanwhile. */
  readonly uploads?: boolean;
  /** The share of elections that are followed immediately by several attempts to change the membership. */
  readonly eagerChanges: number;
  /**
   * The share of snapshot transfers that the log overtakes, because a member that still has the entries becomes leader.
   */
  readonly overtakenSnapshots: number;
  /** The number of snapshot bytes per request. */
  readonly chunkBytes: number;
  readonly requestTimeoutMs: number;
  /** The share of turns that start late, so that more input arrives first. */
  readonly lateTurns: number;
  readonly clients: number;
  readonly keys: number;
  readonly thinkMs: number;
  /** The limit on the operations of all clients together. */
  readonly operationsMax: number;
  /**
   * Assigned to the controllers round-robin. The healthy voter with the highest priority leads. Empty for no
   * preference.
   */
  readonly priorities: readonly number[];
  /** The time at which all faults end. */
  readonly faultsMs: number;
  readonly actions: readonly Action[];
}

export const profiles = [
  'mixed',
  'elections',
  'membership',
  'snapshots',
  'disks',
  'calm',
  'restores',
  'recoveries',
  'operations',
  'lanes',
  'pasts',
  'rejoins',
] as const;
export type Profile = (typeof profiles)[number];

/** Returns the default profile of a seed. */
export function profileOf(seed: number): Profile {
  const turn = [
    'mixed',
    'elections',
    'mixed',
    'membership',
    'mixed',
    'snapshots',
    'mixed',
    'disks',
    'mixed',
    'membership',
  ] as const;
  if (seed % 25 === 5) return 'recoveries';
  if (seed % 25 === 22) return 'operations';
  if (seed % 100 === 63) return 'lanes';
  if (seed % 25 === 11) return 'pasts';
  if (seed % 25 === 18) return 'rejoins';
  return seed % 50 === 0 ? 'calm' : (turn[seed % turn.length] ?? 'mixed');
}

type Draw = (random: Random) => DistributiveOmit<Action, 'at'>;
type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;

/** Draws a full disk. The log's space is preallocated, so sometimes only the model runs out of space. */
function filling(random: Random): Filling {
  const forMs = random.between(50, 400);
  return { what: forMs % 3 === 0 ? 'model' : 'everything', forMs };
}

const who = (random: Random): Who => ({
  role: random.pick(['leader', 'leader', 'follower', 'follower', 'any', 'learner'] as const),
  nth: random.between(0, 7),
});
const short = (random: Random) => random.between(5, 400);

/** Each kind of fault, and how it is drawn. */
const drawers = {
  crash: (random) => ({
    type: 'crash',
    who: who(random),
    how: random.pick(['kill', 'power'] as const),
    downMs: random.between(1, 300),
  }),
  'crash all': (random) => ({
    type: 'crash all',
    how: random.pick(['kill', 'power'] as const),
    downMs: random.between(1, 50),
  }),
  'write fault': (random) => ({
    type: 'write fault',
    who: who(random),
    how: random.pick(['crash-stored', 'crash-lost', 'error-stored', 'error-lost'] as const),
    downMs: random.between(1, 200),
  }),
  pause: (random) => ({ type: 'pause', who: who(random), forMs: random.between(20, 500) }),
  partition: (random) => ({
    type: 'partition',
    shape: random.pick([
      'isolate',
      'isolate',
      'halves',
      'deaf',
      'mute',
      'bridge',
      'one-way',
      'minority leader',
    ] as const),
    who: who(random),
    forMs: random.between(20, 600),
    flapMs: random.chance(0.25) ? random.between(5, 60) : 0,
  }),
  lossy: (random) => ({
    type: 'lossy',
    who: who(random),
    loss: random.between(10, 90) / 100,
    forMs: random.between(50, 600),
  }),
  drop: (random) => ({
    type: 'drop',
    who: who(random),
    direction: random.pick(['from', 'to'] as const),
    message: random.pick([
      'append',
      'appendReply',
      'heartbeat',
      'heartbeatReply',
      'voteReply',
      'readIndexReply',
      'proposeReply',
      'snapshot',
    ] as const),
    forMs: short(random),
  }),
  delay: (random) => ({
    type: 'delay',
    who: who(random),
    direction: random.pick(['from', 'to'] as const),
    message: random.pick([
      'append',
      'append',
      'appendReply',
      'heartbeat',
      'heartbeatReply',
      'vote',
      'voteReply',
      'timeoutNow',
      'snapshot',
      'answer',
      'proposeReply',
      'readIndexReply',
    ] as const),
    byMs: random.between(20, 500),
    forMs: random.between(20, 300),
  }),
  strand: (random) => ({
    type: 'strand',
    company: random.between(0, 1),
    heldBackMs: random.chance(0.5) ? random.between(20, 300) : 0,
    forMs: random.between(60, 500),
    writes: random.between(0, 6),
    stallMs: random.chance(0.3) ? random.between(5, 80) : 0,
    afterwards: random.pick(['nothing', 'crash the others', 'crash the leader', 'strand again'] as const),
  }),
  'clock rate': (random) => ({
    type: 'clock rate',
    who: who(random),
    rate: random.pick([0.25, 0.5, 0.8, 1.25, 2, 4]),
    forMs: random.between(100, 800),
  }),
  'clock jump': (random) => ({
    type: 'clock jump',
    who: who(random),
    byMs: random.pick([-86_400_000, -5_000, 5_000, 86_400_000]),
  }),
  'disk full': (random) => ({ type: 'disk full', who: who(random), ...filling(random) }),
  'all disks full': (random) => ({ type: 'all disks full', ...filling(random) }),
  'slow disk': (random) => ({ type: 'slow disk', who: who(random), forMs: random.between(50, 500) }),
  'disk stall': (random) => ({ type: 'disk stall', who: who(random), forMs: random.between(20, 400) }),
  'rot entry': (random) => ({ type: 'rot entry', who: who(random) }),
  'rot chunk': (random) => ({ type: 'rot chunk', who: who(random) }),
  'lose log': (random) => ({ type: 'lose log', who: who(random) }),
  'set back': (random) => ({
    type: 'set back',
    who: who(random),
    how: random.pick(['files', 'files', 'blocks'] as const),
    afterMs: random.between(10, 500),
    downMs: random.between(1, 60),
    twinMs: random.chance(0.3) ? random.between(50, 400) : 0,
  }),
  'empty disk': (random) => ({ type: 'empty disk', who: who(random), downMs: random.between(1, 200) }),
  'rot snapshot': (random) => ({ type: 'rot snapshot', who: who(random) }),
  membership: (random) => ({
    type: 'membership',
    change: random.pick([
      'add learner',
      'add learner',
      'add voter',
      'promote',
      'promote',
      'demote',
      'remove',
      'remove leader',
      'replace',
      'replace explicitly',
      'swap',
      'leave joint',
      'leave joint',
      'reuse removed id',
    ] as const),
    nth: random.between(0, 7),
  }),
  farewell: (random) => ({
    type: 'farewell',
    writes: random.between(0, 6),
    silentAfterMs: random.between(0, 12),
    silentMs: random.between(20, 150),
  }),
  owe: (random) => ({
    type: 'owe',
    nth: random.between(0, 7),
    writes: random.between(1, 4),
    forMs: random.between(20, 100),
    downMs: random.between(100, 500),
  }),
  transfer: (random) => ({ type: 'transfer', to: who(random) }),
  campaign: (random) => ({ type: 'campaign', who: who(random) }),
  burst: (random) => ({ type: 'burst', who: who(random), writes: random.between(2, 12) }),
} as const satisfies Record<string, Draw>;

function drawRestore(random: Random): DistributiveOmit<Action, 'at'> {
  return {
    type: 'restore',
    nth: random.between(0, 7),
    ageMs: random.between(0, 200),
    share: random.pick([0.7, 0.9, 1]),
    pauses: random.chance(0.5),
    rots: random.chance(0.2),
  };
}

function drawRecovery(random: Random, faultsMs: number): Action {
  return {
    type: 'recover',
    at: random.between(0, Math.floor(faultsMs / 2)),
    nth: random.between(0, 7),
    survivors: random.between(1, 2),
    withLearners: random.chance(0.5),
    how: random.pick(['kill', 'power'] as const),
    waitMs: random.between(0, 300),
    choice: random.pick(['best', 'best', 'other'] as const),
    offline: random.chance(0.25),
    back: random.pick(['never', 'seen', 'unseen', 'unseen'] as const),
    backAfterMs: random.between(0, 400),
    unseenMs: random.between(50, 700),
    joinAfterMs: [random.between(10, 300), random.between(10, 500)].slice(0, random.between(0, 2)),
  };
}

function drawOperation(random: Random, faultsMs: number): Action {
  return {
    type: 'operation',
    // Start late, because the first operation needs a leader that has received the statuses of the other members.
    at: random.between(Math.floor(faultsMs / 4), faultsMs),
    workflow: random.pick(simulatedWorkflows),
    nth: random.between(0, 7),
  };
}

function drawRejoin(random: Random, faultsMs: number): Action {
  return {
    type: 'rejoin',
    at: random.between(0, Math.floor((2 * faultsMs) / 3)),
    nth: random.between(0, 7),
    away: random.pick(['cut off', 'cut off', 'down', 'paused'] as const),
    awayMs: random.pick([0, 100, 300, 600, 900]),
    bystander: random.chance(0.4),
    leads: random.chance(0.5),
  };
}

/** The share of schedules with rejoins that also have a recovery. */
const rejoinRecoveriesShare = 0.25;

/** The share of schedules of other profiles that get a restore. */
const restoresShare = 0.08;

type Kind = keyof typeof drawers;

/** All kinds of actions that are drawn. */
export const actionTypes: readonly string[] = [
  ...Object.keys(drawers),
  'restore',
  'recover',
  'operation',
  'hung lane',
  'rejoin',
  'overwrite',
];

/** For each profile, the mean number of actions of each kind in a schedule that has this kind. */
const weights: Readonly<Record<Profile, Readonly<Partial<Record<Kind, number>>>>> = {
  mixed: {
    crash: 3,
    'crash all': 0.4,
    'write fault': 1.5,
    pause: 1.5,
    partition: 3,
    lossy: 1,
    drop: 2,
    delay: 2,
    strand: 1.5,
    'clock rate': 1,
    'clock jump': 0.5,
    'disk full': 1,
    'all disks full': 0.1,
    'slow disk': 0.7,
    'disk stall': 0.7,
    'rot entry': 0.3,
    'rot chunk': 0.5,
    'lose log': 0.2,
    membership: 3,
    transfer: 1.5,
    campaign: 1,
    burst: 1.5,
  },
  elections: {
    crash: 3,
    'crash all': 0.5,
    'write fault': 2,
    partition: 3,
    drop: 2,
    delay: 4,
    strand: 4,
    transfer: 3,
    campaign: 2,
    burst: 2,
    'slow disk': 1,
    'disk stall': 1,
    pause: 1,
  },
  membership: {
    membership: 8,
    farewell: 0.7,
    crash: 2,
    partition: 2,
    strand: 1,
    transfer: 2,
    campaign: 1,
    drop: 2,
    delay: 1,
    burst: 1,
    'slow disk': 1,
  },
  snapshots: {
    partition: 4,
    crash: 4,
    membership: 2,
    burst: 5,
    delay: 3,
    'rot chunk': 2,
    'write fault': 1,
    'disk full': 1,
    lossy: 1,
    transfer: 1,
    'rot snapshot': 2,
  },
  disks: {
    crash: 5,
    'crash all': 1.5,
    'write fault': 5,
    'disk full': 4,
    'all disks full': 0.5,
    'slow disk': 2,
    'disk stall': 2,
    'rot entry': 1.5,
    'rot chunk': 1,
    'lose log': 0.5,
    burst: 2,
    partition: 1,
    'rot snapshot': 0.5,
    owe: 0.5,
  },
  lanes: {},
  calm: { transfer: 2, membership: 2, burst: 2, farewell: 0.5 },
  restores: {
    crash: 3,
    'crash all': 0.3,
    partition: 3,
    strand: 1,
    pause: 1,
    drop: 1,
    delay: 1,
    membership: 3,
    transfer: 2,
    burst: 2,
    'slow disk': 1,
    'disk full': 0.5,
    'write fault': 0.5,
  },
  recoveries: {
    crash: 2,
    partition: 1.5,
    strand: 0.7,
    pause: 0.7,
    drop: 1,
    delay: 1.5,
    membership: 3,
    transfer: 1,
    burst: 3,
    'clock rate': 0.5,
    'slow disk': 0.7,
    'write fault': 0.7,
    'disk full': 0.4,
  },
  pasts: {
    'set back': 4,
    'empty disk': 1,
    crash: 3,
    'crash all': 0.3,
    partition: 3,
    strand: 2,
    delay: 3,
    drop: 1,
    pause: 1,
    transfer: 1,
    campaign: 1,
    burst: 3,
    'disk stall': 0.5,
  },
  rejoins: {
    crash: 3,
    'crash all': 0.3,
    partition: 3,
    strand: 1,
    delay: 3,
    drop: 1,
    pause: 1,
    transfer: 1,
    campaign: 2,
    burst: 3,
    membership: 1,
    'set back': 1,
    'empty disk': 0.5,
  },
  operations: {
    crash: 3,
    partition: 2,
    strand: 0.7,
    pause: 1,
    drop: 1,
    delay: 1.5,
    transfer: 1,
    campaign: 1,
    burst: 2,
    'clock rate': 0.5,
    'slow disk': 0.7,
    'write fault': 0.7,
  },
};

/** Draws hung lanes. The schedule has no other faults, so the cluster can be required to recover without help. */
function drawHungLanes(random: Random): Action[] {
  const hang = (at: number): Action => ({
    type: 'hung lane',
    at,
    forMs: hungLaneMs,
    direction: random.pick(['out', 'in'] as const),
    writes: random.between(1, 4),
  });
  return [hang(500), hang(500 + 2 * hungLaneMs)];
}

const hungLaneMs = 6_000;

const compactionPolicies: readonly CompactionLimits[] = [
  { everyEntries: 1_000, keepEntries: 1_000 },
  { everyEntries: 8, keepEntries: 4 },
  { everyEntries: 3, keepEntries: 0 },
  { everyEntries: 12, keepEntries: 2 },
];

export function makePlan(seed: number, profile: Profile = profileOf(seed)): Plan {
  const random = seededRandom(seed);
  const recovers = profile === 'recoveries';
  const operates = profile === 'operations';
  const rejoins = profile === 'rejoins';
  // A recovery needs extra time: for the survivors to miss the leader, and for returning members to learn of it.
  const faultsMs = random.between(300, 1_400) + (recovers || operates || rejoins ? 1_000 : 0);
  const tickMs = random.pick([10, 15, 20]);
  const voters = random.pick([1, 2, 3, 3, 3, 3, 4, 5, 5]);
  const drawn = {
    seed,
    voters,
    learners: random.pick([0, 0, 0, 1]),
    timing: drawTiming(random, tickMs, seed),
    compactions: random.chance(0.5)
      ? [random.pick(compactionPolicies)]
      : [random.pick(compactionPolicies), random.pick(compactionPolicies), random.pick(compactionPolicies)],
    limits: {
      appendBytesMax: random.pick([1, 200, 400, 100_000]),
      inflightMessagesMax: random.pick([1, 2, 4, 64]),
      ...drawRareLimits(random.fork()),
    },
    network: {
      delayMs: random.pick([0, 0.2, 1, 3]),
      jitterMs: random.pick([0.5, 2, 8]),
      inOrder: random.chance(0.5),
      loss: random.pick([0, 0, 0, 0.01, 0.05, 0.2]),
      duplication: random.pick([0, 0, 0.02, 0.2]),
      straggling: random.pick([0, 0, 0.01, 0.05]),
    },
    slowDisk: random.pick([0, 0, 0.05, 0.3]),
    backgroundSyncs: seed % 3 === 0,
    uploads: seed % 2 === 0,
    lateTurns: random.pick([0, 0.1, 0.5]),
    eagerChanges: profile === 'membership' ? random.pick([0, 0.5]) : 0,
    chunkBytes: random.pick([16, 64, 1_000]),
    requestTimeoutMs: random.pick([60, 400]),
    clients: random.between(1, 4),
    keys: random.between(1, 3),
    thinkMs: random.pick([5, 20, 60]),
    operationsMax: random.pick([20, 40, 70]),
    faultsMs,
    actions: drawActions(
      random.fork(),
      weights[profile],
      faultsMs,
      profile === 'mixed' || profile === 'restores' || recovers || operates || rejoins,
    ),
    overtakenSnapshots: profile === 'snapshots' ? random.pick([0, 0.4]) : 0,
  };
  const restores =
    profile === 'restores' ? random.between(1, 3) : Number(random.chance(recovers ? 0.3 : restoresShare));
  const actions = [...drawn.actions, ...(operates ? [] : drawRestores(random, restores, faultsMs))];
  if (operates)
    for (let made = random.between(1, 4); made > 0; made -= 1) actions.push(drawOperation(random, faultsMs));
  if (recovers) for (let made = random.between(1, 2); made > 0; made -= 1) actions.push(drawRecovery(random, faultsMs));
  if (rejoins) {
    for (let made = random.between(1, 3); made > 0; made -= 1) actions.push(drawRejoin(random, faultsMs));
    // These schedules do not combine a recovery with a disk that was rolled back or emptied.
    const losesPast = actions.some(({ type }) => type === 'set back' || type === 'empty disk');
    if (!losesPast && random.chance(rejoinRecoveriesShare)) actions.push(drawRecovery(random, faultsMs / 2));
  }
  const mayPrefer = recovers || profile === 'elections';
  const priorities = mayPrefer ? random.pick([[], [], [0, 5], [0, 0, 3], [1, 2, 3, 4, 5]] as const) : [];
  if (profile === 'lanes') {
    const network = { ...drawn.network, loss: 0, straggling: 0 };
    return { ...drawn, priorities, network, faultsMs: 4 * hungLaneMs, actions: drawHungLanes(random) };
  }
  actions.sort(byMoment);
  // The other members can elect a leader without the follower's entries only if the follower is a learner, or one of
  // five voters.
  if (profile === 'disks' && (voters === 5 || (voters >= 3 && drawn.learners > 0))) {
    const overwrite = drawOverwrite(random, faultsMs);
    return { ...drawn, priorities, faultsMs: overwrite.at + 2 * overwrite.forMs, actions: [...actions, overwrite] };
  }
  return { ...drawn, priorities, actions };
}

/**
 * In most schedules, members sleep between their deadlines, as in production. In the others, they wake at every tick.
 */
function drawTiming(random: Random, tickMs: number, seed: number): MemberTiming {
  const [heartbeatTicks, electionTimeoutTicks] = [random.between(1, 2), random.between(4, 8)];
  const sleepTicksMax = seed % 7 < 2 ? 1 : Math.min(heartbeatTicks + 1, Math.floor(electionTimeoutTicks / 2));
  return { tickMs, heartbeatTicks, electionTimeoutTicks, sleepTicksMax, adapts: seed % 3 > 0 };
}

/** An overwrite comes after all other faults, because it needs a leader and then an undisturbed election. */
function drawOverwrite(random: Random, faultsMs: number): Extract<Action, { type: 'overwrite' }> {
  return {
    type: 'overwrite',
    at: faultsMs + random.between(300, 600),
    nth: random.between(0, 7),
    forMs: random.between(200, 500),
  };
}

function drawRestores(random: Random, howMany: number, faultsMs: number): Action[] {
  return Array.from({ length: howMany }, () => ({ at: random.between(0, faultsMs), ...drawRestore(random) }));
}

function byMoment(a: Action, b: Action): number {
  return a.at - b.at;
}

/** Occasionally lowers a limit. Most schedules keep the production limits, which they never reach. */
function drawRareLimits(random: Random): Partial<RaftLimits> {
  return {
    ...(random.chance(0.3) && { tailBytesMax: random.pick([1, 300, 1_000]) }),
    ...(random.chance(0.15) && { inflightBytesMax: random.pick([1, 300]) }),
    ...(random.chance(0.15) && { uncommittedBytesMax: random.pick([1, 500]) }),
    ...(random.chance(0.15) && { committedBytesMax: random.pick([1, 300]) }),
    ...(random.chance(0.1) && { pendingReadsMax: random.between(1, 2) }),
    ...(random.chance(0.1) && { forwardedProposalsMax: random.between(1, 2) }),
  };
}

function drawActions(
  random: Random,
  weight: Readonly<Partial<Record<Kind, number>>>,
  faultsMs: number,
  swarm: boolean,
): Action[] {
  const actions: Action[] = [];
  const intensity = random.pick([0.5, 1, 1, 2]);
  for (const kind of Object.keys(weight) as Kind[]) {
    const mean = (weight[kind] ?? 0) * intensity;
    // Swarm testing leaves out about half of the kinds, and draws the others twice as often.
    if (swarm && random.chance(0.55)) continue;
    const expected = swarm ? mean * 2 : mean;
    const howMany = Math.floor(expected * 2 * random.next() + random.next());
    for (let made = 0; made < howMany; made += 1)
      actions.push({ at: random.between(0, faultsMs), ...drawers[kind](random) });
  }
  return actions.sort(byMoment);
}
