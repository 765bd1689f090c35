/** The facts that make each check pass, warn and fail. */

import type { IndexType } from '../../../messaging/wire/position.js';
import type { Finding, Operation, WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus, ProgressView } from '../../../messaging/wire/schemas/status.js';
import { initialConfiguration } from '../../../node/raft/index.js';
import {
  evaluate,
  type Facts,
  type Probe,
  type RestoreAnswer,
  type RestoreFacts,
  workflows,
} from '../../../node/workflows/index.js';
import { healthyAnswer, healthyFile, healthyProbe, nodeStatus, World } from './world.js';

export const join: WorkflowParameters = { workflow: 'join', node: 'x', role: 'voter' };
export const joinLearner: WorkflowParameters = { workflow: 'join', node: 'x', role: 'learner' };
export const remove: WorkflowParameters = { workflow: 'remove', node: 'c' };
export const removeLeader: WorkflowParameters = { workflow: 'remove', node: 'a' };
export const transfer: WorkflowParameters = { workflow: 'transfer', to: 'c' };
const replace: WorkflowParameters = { workflow: 'replace', node: 'c', with: 'x', role: 'voter' };
const upgrade: WorkflowParameters = { workflow: 'upgrade', node: 'c', from: null };
export const transferAny: WorkflowParameters = { workflow: 'transfer', to: null };

const migrate = { workflow: 'migrate', node: 'a', leaveBehind: [] } satisfies WorkflowParameters;
const rollback = { workflow: 'rollback', node: 'a', leaveBehind: [] } satisfies WorkflowParameters;

type Answered = Extract<Probe, { type: 'answered' }>;
type Change = Partial<Facts>;

const progress = (id: string, given: Partial<ProgressView> = {}): ProgressView => ({
  id,
  state: 'replicate',
  match: 1_000,
  next: 1_001,
  lag: 0,
  lastContactMs: 10,
  active: true,
  ...given,
});
const away = (id: string) => progress(id, { active: false, lastContactMs: 60_000, match: 10, lag: 990 });

/** Facts of a healthy cluster with the voters a, b and c, led by a. The candidate x is blank and answers the probe. */
export function healthy(parameters: WorkflowParameters): Facts {
  const facts = new World().facts(parameters);
  const members = ['a', 'b', 'c'].map((id) => ({
    id,
    name: `name-of-${id}`,
    version: '0.1.0',
    protocol: { min: 1, max: 1 },
    addresses: [],
    addedAt: 0,
  }));
  return {
    ...facts,
    members,
    leader: { ...facts.leader, commit: 1_000, lastIndex: 1_000 },
    progress: [progress('b'), progress('c')],
  };
}

const voters = (...ids: string[]): Change => ({
  configuration: initialConfiguration(ids),
  progress: ids.filter((id) => id !== 'a').map((id) => progress(id)),
});
const leader = (given: Partial<Facts['leader']>): Change => ({ leader: { ...healthy(join).leader, ...given } });
const probe = (given: Partial<Answered>): Change => ({ probe: { ...healthyProbe('x'), ...given } });
const heard = (id: string, given: { clusterId?: string; twice?: boolean; ageMs?: number; epoch?: number }): Change => {
  const status = nodeStatus(id, 'member', null);
  const position = {
    timeline: { id: given.epoch === undefined ? 'timeline-one' : 'other', epoch: given.epoch ?? 1 },
    indexType: 'raft',
    index: 5,
  } as const;
  const stranger = { ...status, clusterId: given.clusterId ?? 'cluster-one', position };
  return {
    heard: [
      ...healthy(join).heard.filter((each) => each.status.node !== id),
      { status: stranger, ageMs: given.ageMs ?? 100, twice: given.twice ?? false },
    ],
  };
};

/** The facts that a controller gathers about itself before a change of mode. */
const mode = (given: Partial<NonNullable<Facts['mode']>>): Change => ({
  mode: {
    standalone: true,
    problems: [],
    modelBytes: 1 << 20,
    diskFreeBytes: 10 * 2 ** 30,
    newestChangeAt: null,
    deniedSubjects: [],
    maxPayloadBytes: 1 << 20,
    ...given,
  },
});
const heardOnly = (id: string, given: Partial<NodeStatus> & { ageMs?: number }): Change => {
  const { ageMs = 100, ...rest } = given;
  return {
    heard: [{ status: { ...nodeStatus(id, 'member', null), clusterId: 'cluster-one', ...rest }, ageMs, twice: false }],
  };
};
const router = (indexTypes: readonly IndexType[] | null): Change => ({
  routers: [{ id: 'edge-1', endpointsIndex: 1, indexTypes }],
});

const silent: Change = { probe: { type: 'unreachable', reason: 'no answer within 2 s' } };
const running: Operation = {
  id: 'operation-1',
  parameters: remove,
  requestedBy: 'olga',
  state: 'running',
  startedAt: 0,
  updatedAt: 0,
  finishedAt: null,
  runner: 'a',
  findings: [],
  before: { voters: 3, healthyVoters: 3, quorum: 2, failuresSurvived: 1 },
  after: { voters: 2, healthyVoters: 2, quorum: 2, failuresSurvived: 0 },
  steps: [],
  verifications: [],
  error: null,
};
const learnerX: Change = { configuration: { ...initialConfiguration(['a', 'b', 'c']), learners: ['x'] } };
const removedX: Change = { configuration: { ...initialConfiguration(['a', 'b', 'c']), removed: ['x'] } };
export const cAway: Change = { progress: [progress('b'), away('c')] };
const bAway: Change = { progress: [away('b'), progress('c')] };
/** The disk of c is full, but the leader is still in contact with it. */
const cFull: Change = { progress: [progress('b'), progress('c', { full: true })] };
const cLacksSpace = heardOnly('c', {
  alarms: [{ code: 'no-free-space', severity: 'warning', message: 'full', remedy: '', since: 0 }],
});
const bothAway: Change = { progress: [away('b'), away('c')] };

const restore: WorkflowParameters = {
  workflow: 'restore',
  sha256: '0'.repeat(64),
  sizeBytes: 1_000,
  name: 'a.snapshot',
};
const restoreFacts = (given: Partial<RestoreFacts>): Change => ({
  restore: { file: healthyFile(), members: membersAnswering({}), ...given },
});
/** A conflicting timeline with the same epoch, as if two operators had each begun one independently. */
const twin = { id: 'twin', epoch: 1 };
const file = (given: RestoreFacts['file']): Change => restoreFacts({ file: given });
const answers = (given: Record<string, Partial<RestoreAnswer> | null>): Change =>
  restoreFacts({ members: membersAnswering(given) });
function membersAnswering(given: Record<string, Partial<RestoreAnswer> | null>): RestoreFacts['members'] {
  return ['a', 'b', 'c'].map((id) => {
    const change = given[id];
    return change === null
      ? { id, answer: null, reason: 'no answer' }
      : { id, answer: { ...healthyAnswer(), ...change }, reason: '' };
  });
}

export type Case = readonly [
  outcome: Finding['outcome'],
  parameters: WorkflowParameters,
  change: Change,
  sentence: RegExp,
];

const beforeBaseline = { baselineRefusal: { message: 'the cluster accepts no changes', remedy: 'Start c.' } };

const cases: Readonly<Record<string, readonly Case[]>> = {
  'spare-not-needed': [
    ['ok', replace, {}, /no other/],
    ['ok', replace, cAway, /blank controller more/],
    ['warn', replace, bAway, /unreachable b/],
  ],
  'leader-committed-in-term': [
    ['ok', join, {}, /a leads and has committed in term 1/],
    ['fail', join, leader({ committedInTerm: false }), /nothing in term 1 yet/],
  ],
  'quorum-healthy': [
    ['ok', join, {}, /3 of 3 voters are healthy, 2 are needed/],
    ['ok', join, voters('a'), /1 of 1 voter is healthy/],
    ['warn', join, cAway, /2 of 3 voters are healthy.*one more failure stops all writes/],
    ['fail', join, bothAway, /1 of 3 voters is healthy, 2 are needed/],
    [
      'fail',
      transfer,
      { ...voters('a', 'b', 'c', 'd', 'e'), progress: [away('b'), progress('c'), away('d'), away('e')] },
      /2 of 5 voters are healthy, 3 are needed/,
    ],
  ],
  'no-change-pending': [
    ['ok', join, {}, /no membership change/],
    ['fail', join, leader({ changePending: true }), /not finished yet/],
  ],
  'no-operation-running': [
    ['ok', join, {}, /no operation/],
    ['fail', join, { running }, /operation-1 \(remove\) is running on a/],
  ],
  'no-transfer-running': [
    ['ok', join, {}, /no leadership transfer/],
    ['fail', join, leader({ transferringTo: 'b' }), /transferred to b/],
  ],
  'one-cluster': [
    ['ok', join, {}, /no other cluster uses this name/],
    [
      'warn',
      join,
      heard('z', { clusterId: 'cluster-two' }),
      /another cluster uses the name test: z \(cluster id cluster-two\)/,
    ],
    ['ok', join, heard('z', { clusterId: 'cluster-two', ageMs: 60_000 }), /^no other cluster uses this name/],
  ],
  'one-timeline': [
    ['ok', join, {}, /one timeline/],
    ['fail', join, heard('c', { epoch: 2 }), /c on other \(epoch 2\)/],
    // A restore began a new timeline while the member was away. It must still be possible to remove or replace that member.
    ['ok', join, heard('c', { epoch: 2, ageMs: 60_000 }), /are on one timeline/],
    ['ok', remove, heard('c', { epoch: 2 }), /all reachable members are/],
    // A recovery has removed z, whose last status is still fresh.
    ['ok', join, heard('z', { epoch: 2 }), /members are on one/],
    ['fail', remove, heard('b', { epoch: 2 }), /b on other \(epoch 2\)/],
  ],
  'candidate-not-member': [
    ['ok', join, {}, /x is not a member yet/],
    ['fail', { ...join, node: 'b' }, {}, /b is a member already/],
    ['fail', join, learnerX, /x is a learner already/],
  ],
  'candidate-id-unused': [
    ['ok', join, {}, /never used/],
    ['warn', join, removedX, /joins as a new member/],
  ],
  'candidate-reachable': [
    ['ok', join, {}, /x answers/],
    ['fail', join, silent, /x does not answer: no answer within 2 s/],
  ],
  'candidate-id-unique': [
    ['ok', join, {}, /no other process/],
    ['fail', join, heard('x', { twice: true }), /two processes use the id x/],
  ],
  'candidate-blank': [
    ['ok', join, {}, /x is blank/],
    [
      'fail',
      join,
      probe({ state: 'member', clusterId: 'cluster-two' }),
      /member of another cluster \(cluster-two\): it was started with --bootstrap/,
    ],
    ['fail', join, probe({ state: 'member', clusterId: 'cluster-one' }), /reports that it is a member/],
    ['fail', join, probe({ state: 'removed' }), /was removed/],
    ['fail', join, probe({ state: 'standalone' }), /x is standalone/],
    ['fail', join, probe({ state: 'starting' }), /is starting/],
    ['fail', join, probe({ state: 'damaged' }), /damaged/],
    ['fail', join, silent, /^unknown/],
  ],
  'candidate-cluster': [
    ['ok', join, {}, /configured for test/],
    ['fail', join, probe({ cluster: 'other' }), /configured for the cluster other, not test/],
    ['fail', join, probe({ clusterId: 'cluster-two' }), /has the cluster id cluster-two/],
  ],
  'candidate-name-unique': [
    ['ok', join, {}, /no member has the name name-of-x/],
    ['fail', join, probe({ name: 'name-of-b' }), /the member b has the name/],
  ],
  'candidate-version': [
    [
      'fail',
      join,
      { ...leader({ protocol: { min: 1, max: 14 } }), ...probe({ protocol: { min: 1, max: 13 } }) },
      /shares no protocol version with a$/,
    ],
    ['ok', join, {}, /as the leader does/],
    ['warn', join, probe({ version: '0.2.0' }), /0.2.0, the leader 0.1.0/],
    [
      'fail',
      join,
      probe({ version: '9.0.0', protocol: { min: 2, max: 3 } }),
      /shares no protocol version with a, b, c/,
    ],
  ],
  'quorum-without-it': [
    ['ok', upgrade, voters('a', 'b', 'c', 'd', 'e'), /4 other voters are healthy, 3 are needed/],
    ['warn', upgrade, {}, /2 other voters are healthy, 2 are needed: while c is stopped, no other voter may fail/],
    ['warn', upgrade, cAway, /c does not answer now/],
    ['fail', upgrade, { progress: [away('b'), progress('c')] }, /1 other voter is healthy, 2 are needed/],
    ['fail', { workflow: 'upgrade', node: 'b', from: null }, cFull, /1 other voter .*the disk of c is full/],
    ['fail', { workflow: 'upgrade', node: 'a', from: null }, voters('a'), /0 other voters are healthy, 1 is needed/],
  ],
  'candidate-features': [
    ['ok', join, {}, /supports protocol versions up to 1; 0 features enabled/],
    [
      'ok',
      join,
      { gates: [{ gate: 'model-import', version: 2, index: 9, at: 0 }], ...probe({ protocol: { min: 1, max: 2 } }) },
      /up to 2; 1 feature enabled/,
    ],
    [
      'fail',
      join,
      { gates: [{ gate: 'model-import', version: 2, index: 9, at: 0 }] },
      /x supports protocol versions up to 1; the cluster uses model-import of version 2/,
    ],
  ],
  'candidate-clock': [
    ['ok', join, probe({ clockOffsetMs: -200 }), /200 ms behind/],
    ['warn', join, probe({ clockOffsetMs: 400 }), /400 ms ahead/],
    ['fail', join, probe({ clockOffsetMs: -60_000 }), /60.0 s behind/],
  ],
  'candidate-disk-space': [
    ['ok', join, {}, /are free/],
    [
      'warn',
      join,
      { ...probe({ diskFreeBytes: 4e9 }), ...leader({ dataBytes: 1e9 }) },
      /3.7 GiB are free, 2.8 GiB are needed/,
    ],
    ['fail', join, { ...probe({ diskFreeBytes: 2e9 }), ...leader({ dataBytes: 1e9 }) }, /1.9 GiB are free/],
    ['fail', join, probe({ diskFreeBytes: 1e8 }), /95.4 MiB are free, 256.0 MiB are needed/],
  ],
  'candidate-disk-latency': [
    ['ok', join, {}, /0.2 ms/],
    ['warn', join, probe({ syncLatencyMs: 30 }), /30 ms: this would slow down every commit/],
    ['fail', join, probe({ syncLatencyMs: 400 }), /too long for the election timeout of 200 ms/],
  ],
  'candidate-nats-latency': [
    ['ok', join, {}, /0.3 ms/],
    ['warn', join, probe({ natsRoundTripMs: 60 }), /60 ms/],
    ['ok', join, { ...probe({ natsRoundTripMs: 200 }), ...leader({ electionTimeoutMs: 2_000 }) }, /takes 200 ms$/],
    ['fail', join, { ...probe({ natsRoundTripMs: 1_600 }), ...leader({ electionTimeoutMs: 2_000 }) }, /of 2000 ms/],
    ['fail', join, probe({ natsRoundTripMs: 200 }), /too long for the election timeout of 200 ms/],
  ],
  'candidate-max-payload': [
    ['ok', join, {}, /1.0 MiB/],
    ['fail', join, probe({ maxPayloadBytes: 65_536 }), /64.0 KiB, 512.0 KiB are needed/],
  ],
  'candidate-credentials': [
    ['ok', join, {}, /allow all subjects of a member/],
    ['warn', join, probe({ deniedSubjects: null }), /has not tested/],
    [
      'fail',
      join,
      probe({ deniedSubjects: ['quorate.test.raft.x.>'] }),
      /NATS refused these subjects: quorate.test.raft.x/,
    ],
  ],
  'candidate-addresses': [
    ['ok', join, probe({ addresses: ['NATS://host:4222/'] }), /routers can read/],
    ['warn', join, probe({ addresses: ['nats://host:422222'] }), /cannot use the advertised "nats:..host:422222"/],
    ['warn', join, probe({ addresses: ['nats://host:4222'], notAdvertised: ['a b'] }), /"a b"/],
  ],
  'member-limit': [
    ['ok', join, voters('a', ...Array.from({ length: 126 }, (_, at) => `v${at}`)), /128 members, of at most 128/],
    ['fail', join, voters('a', ...Array.from({ length: 127 }, (_, at) => `v${at}`)), /has 128 members/],
  ],
  'voters-odd-after': [
    ['ok', join, voters('a', 'b'), /there will be 3 voters/],
    ['ok', joinLearner, {}, /stays 3/],
    ['warn', join, {}, /there will be 4 voters, an even number/],
    ['warn', join, voters('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'), /there will be 9 voters: more of them must confirm/],
    ['warn', remove, {}, /there will be 2 voters, an even number/],
  ],
  'target-is-member': [
    ['ok', remove, {}, /c is a voter/],
    ['ok', { ...remove, node: 'x' }, learnerX, /x is a learner/],
    ['fail', { ...remove, node: 'x' }, {}, /x is not a member/],
    ['fail', { ...remove, node: 'x' }, removedX, /x was removed already/],
  ],
  'target-is-learner': [
    ['ok', { workflow: 'promote', node: 'x' }, learnerX, /x is a learner/],
    ['fail', { workflow: 'promote', node: 'c' }, {}, /c is a voter already/],
    ['fail', { workflow: 'promote', node: 'x' }, {}, /x is not a member/],
  ],
  'target-decides': [
    ['ok', { workflow: 'demote', node: 'c' }, {}, /c is a voter/],
    ['fail', { workflow: 'demote', node: 'x' }, learnerX, /x is a learner already/],
    ['fail', { workflow: 'demote', node: 'x' }, {}, /x is not a member/],
  ],
  'voters-remain': [
    ['ok', remove, {}, /2 voters remain/],
    ['fail', removeLeader, voters('a'), /the last voter/],
  ],
  'quorum-after': [
    ['ok', { workflow: 'replace', node: 'c', with: 'x', role: 'voter' }, {}, /afterwards 3 of 3 voters/],
    [
      'fail',
      { workflow: 'replace', node: 'c', with: 'x', role: 'voter' },
      { ...bothAway, probe: { type: 'none' } },
      /afterwards 1 of 3 voters/,
    ],
    ['ok', remove, {}, /afterwards 2 of 2 voters are healthy/],
    ['ok', remove, cAway, /afterwards 2 of 2 voters/],
    ['fail', remove, bAway, /afterwards 1 of 2 voters is healthy, 2 are needed/],
    ['fail', { workflow: 'remove', node: 'b' }, cLacksSpace, /the disk of c is full/],
    ['fail', { workflow: 'remove', node: 'b' }, cFull, /afterwards 1 of 2 .* 2 are needed \(the disk of c is full\)/],
    ['ok', remove, cFull, /^afterwards 2 of 2 voters are healthy, 2 are needed$/],
    ['ok', join, cAway, /afterwards 3 of 4 voters/],
    ['fail', join, { ...cAway, ...silent }, /afterwards 2 of 4 voters are healthy, 3 are needed/],
  ],
  'failures-survived': [
    [
      'ok',
      remove,
      { ...voters('a', 'b', 'c', 'd'), progress: [progress('b'), away('c'), progress('d')] },
      /survives 1 failure afterwards, 0 before/,
    ],
    ['warn', remove, {}, /survives 0 failures afterwards, 1 before/],
    ['warn', remove, voters('a', 'b', 'c', 'd', 'e'), /survives 1 failure afterwards, 2 before/],
  ],
  'leader-transferable': [
    ['ok', remove, {}, /c does not lead/],
    [
      'ok',
      removeLeader,
      { progress: [progress('b', { match: 900 }), progress('c')] },
      /leadership is first transferred to c/,
    ],
    ['fail', removeLeader, bothAway, /no other voter is healthy/],
    [
      'fail',
      removeLeader,
      { progress: [progress('b', { lag: 5_000, match: 5 }), away('c')] },
      /b is 5,000 entries behind/,
    ],
    ['fail', removeLeader, voters('a'), /there is no other voter/],
    [
      'fail',
      removeLeader,
      { progress: [progress('b', { lag: 5_000 }), progress('c', { lag: 6_000 })] },
      /entries behind/,
    ],
  ],
  'newest-state-kept': [
    ['ok', remove, {}, /2 of 2 other voters have/],
    ['warn', remove, { progress: [progress('b', { match: 500 }), progress('c')] }, /only 1 of 2 other voters has/],
    ['fail', removeLeader, { progress: [progress('b', { match: 500 }), away('c')] }, /^no other healthy voter has/],
    [
      'fail',
      removeLeader,
      { progress: [progress('b', { match: 500 }), progress('c', { match: 500 })] },
      /no other healthy voter has/,
    ],
  ],
  'target-reachable': [
    ['ok', remove, {}, /c is reachable/],
    ['warn', remove, heard('c', { ageMs: 30_000 }), /last seen 30.0 s ago/],
    ['warn', { ...remove, node: 'z' }, {}, /z is unreachable/],
  ],
  'routers-keep-a-controller': [
    ['ok', remove, {}, /no routers are online/],
    ['ok', remove, { routers: [{ id: 'r1', endpointsIndex: 7 }], endpointsIndex: 7 }, /1 online router knows all/],
    [
      'warn',
      remove,
      {
        routers: [...'12345678'].map((id) => ({ id: `r${id}`, endpointsIndex: id === '1' ? null : 3 })),
        endpointsIndex: 7,
      },
      /8 routers have not received the current list of controllers yet: r1, r2, r3, r4, r5, and 3 more/,
    ],
  ],
  'target-is-voter': [
    ['ok', transfer, {}, /c is a voter/],
    ['fail', { ...transfer, to: 'x' }, learnerX, /^x is a learner: it cannot lead/],
    ['fail', { ...transfer, to: 'z' }, {}, /z is not a member/],
    [
      'fail',
      { ...transfer, to: 'x' },
      { ...learnerX, progress: [progress('b'), progress('c'), progress('x')] },
      /x is a learner: it cannot lead/,
    ],
    ['fail', transferAny, bothAway, /no other voter is healthy/],
  ],
  'target-not-leader': [
    ['ok', transfer, {}, /a leads now/],
    ['fail', { ...transfer, to: 'a' }, {}, /a leads already/],
  ],
  'target-healthy': [
    ['fail', transfer, cFull, /^the disk of c is full$/],
    ['ok', transfer, {}, /the leader reaches c/],
    ['ok', transferAny, cAway, /the leader reaches b/],
    ['fail', transfer, cAway, /cannot reach c/],
  ],
  'file-whole': [
    ['ok', restore, {}, /written 1970-01-01T00:00:00.000Z, at r17@\d/],
    [
      'fail',
      restore,
      file({ type: 'missing', reason: 'a does not hold it' }),
      /no file to restore: a does not hold it/,
    ],
    ['fail', restore, { restore: null }, /no file to restore/],
  ],
  'file-has-content': [
    ['ok', restore, {}, /the file contains 3 entities/],
    ['fail', restore, file({ ...healthyFile(), countByKind: {} }), /contains no entities/],
    ['ok', restore, file({ type: 'missing', reason: '' }), /no file to check/],
  ],
  'file-of-this-cluster': [
    ['ok', restore, {}, /written by this cluster/],
    ['warn', restore, file({ ...healthyFile(), cluster: 'other', clusterId: 'x' }), /other \(cluster id x\)/],
    [
      'warn',
      restore,
      file({ ...healthyFile(), position: { ...healthyFile().position, timeline: twin } }),
      /timeline twin, this cluster on timeline-one, and both have epoch 1/,
    ],
  ],
  'members-reachable': [
    ['ok', restore, {}, /all 3 members answer/],
    ['warn', restore, answers({ c: null }), /unreachable: c \(no answer\)/],
    ['fail', restore, answers({ b: null, c: null }), /too few voters answer/],
  ],
  'restore-understood': [
    ['ok', restore, {}, /all members support/],
    ['fail', restore, beforeBaseline, /accepts no changes/],
  ],
  'contents-understood': [
    ['ok', restore, {}, /no config in the file has stored files/],
    ['ok', restore, file({ ...healthyFile(), contents: { plainOnly: [] } }), /can fetch/],
    ['fail', restore, file({ ...healthyFile(), contents: { plainOnly: ['old'] } }), /\(old\)/],
  ],
  'members-disk-space': [
    ['ok', restore, {}, /have enough disk space/],
    ['fail', restore, answers({ b: { diskFreeBytes: 1_000 } }), /not enough disk space: b has 1000 bytes free of/],
    ['ok', restore, answers({ b: null }), /all members that answer have enough/],
  ],
  'what-is-lost': [
    ['warn', restore, {}, /^Restores 1 service; changes 1 service; deletes 2 services; the journal is cleared/],
    [
      'warn',
      restore,
      file({
        ...healthyFile(),
        differences: healthyFile().differences.flatMap((each) => [
          { ...each, kind: 'identity', added: 0, changed: 0, removed: 1 },
          { ...each, added: 0, changed: 5, removed: 0 },
        ]),
      }),
      /^It changes 5 services; deletes 1 identity;/,
    ],
    ['ok', restore, file({ ...healthyFile(), differences: [] }), /the same entities.*journal is cleared/],
    [
      'warn',
      restore,
      {
        ...file({ ...healthyFile(), differences: [] }),
        ...heardOnly('a', {
          rollouts: [
            {
              id: 'r',
              name: 'web',
              title: 'config web',
              startedBy: 'alice',
              undoing: false,
              stage: 1,
              stages: 2,
              driven: true,
            },
          ],
        }),
      },
      /the same entities.*the running rollout of config web ends/,
    ],
  ],
  'routers-affected': [
    ['ok', restore, {}, /no online router/],
    [
      'warn',
      restore,
      file({ ...healthyFile(), routers: { changed: ['a'], stopped: ['b', 'c'] } }),
      /^2 online routers would stop serving \(b, c\); 1 online router would get/,
    ],
  ],
  'target-caught-up': [
    ['ok', transfer, {}, /0 entries behind/],
    ['fail', transfer, { progress: [progress('b'), progress('c', { lag: 5_000 })] }, /5,000 entries behind/],
    ['fail', transfer, { progress: [progress('b'), progress('c', { state: 'snapshot' })] }, /behind/],
    ['fail', transfer, { progress: [progress('b')] }, /unknown/],
  ],
  'target-preferred': [
    ['ok', transfer, {}, /no other voter has a higher priority/],
    ['ok', transfer, heardOnly('c', { priority: 10 }), /no other voter/],
    ['warn', transfer, heardOnly('a', { priority: 10 }), /a has a higher priority/],
  ],
};

/** Cases for a migration and its rollback. */
const modeCases: typeof cases = {
  'routers-online': [
    ['ok', migrate, {}, /no router/],
    ['warn', migrate, { offlineRouters: ['r7'] }, /r7/],
  ],
  'is-standalone': [
    ['ok', migrate, mode({ standalone: true }), /a is standalone/],
    ['fail', migrate, mode({ standalone: false }), /member of a cluster already/],
    ['fail', migrate, { mode: null }, /unknown/],
  ],
  'is-cluster': [
    ['ok', rollback, mode({ standalone: false }), /a leads a cluster/],
    ['fail', rollback, mode({ standalone: true }), /standalone already/],
  ],
  'model-intact': [
    ['ok', migrate, mode({}), /the model is undamaged/],
    ['fail', migrate, mode({ problems: ['Entities that are not what they say: service s1.'] }), /service s1/],
  ],
  'mode-disk-space': [
    ['ok', migrate, mode({}), /free/],
    ['fail', migrate, mode({ modelBytes: 500 << 20, diskFreeBytes: 1_000 << 20 }), /1000.0 MiB free, 1.0 GiB needed/],
  ],
  clock: [
    ['ok', migrate, { ...mode({ newestChangeAt: 0 }), heard: [] }, /is not behind/],
    ['ok', migrate, { ...mode({}), ...heardOnly('b', { at: healthy(migrate).now - 100 }) }, /the clock is not behind/],
    ['ok', migrate, { ...mode({}), ...heardOnly('b', { at: 0, ageMs: 60_000 }) }, /not behind the newest change/],
    ['fail', migrate, { ...mode({ newestChangeAt: 3_600_000_000_000 }), heard: [] }, /behind the newest change/],
    [
      'warn',
      migrate,
      { ...mode({}), ...heardOnly('b', { at: healthy(migrate).now - 60_100 }) },
      /differs by 60.0 s from b/,
    ],
  ],
  'cluster-id-free': [
    ['ok', migrate, { heard: [] }, /no other controller uses the name/],
    ['ok', migrate, heardOnly('b', { ageMs: 60_000 }), /^no other controller uses/],
    ['ok', migrate, heardOnly('b', { state: 'removed' }), /controller uses/],
    ['ok', migrate, { ...mode({ standalone: false }), ...heardOnly('b', {}) }, /no other controller/],
    ['fail', migrate, heardOnly('b', {}), /b \(member, the same cluster id\)/],
    ['fail', migrate, heardOnly('b', { clusterId: 'other' }), /cluster id other/],
  ],
  'nats-allows-member': [
    ['ok', migrate, mode({}), /all subjects are allowed/],
    ['fail', migrate, mode({ deniedSubjects: ['quorate.test.raft.x'] }), /does not allow quorate.test.raft.x/],
    ['fail', migrate, mode({ maxPayloadBytes: 1_000 }), /up to 1000 bytes/],
  ],
  'routers-understand-raft': [
    ['ok', migrate, router(['legacy', 'raft']), /1 connected router supports raft/],
    ['ok', migrate, { routers: [] }, /no router is connected/],
    ['fail', migrate, router(['legacy']), /edge-1/],
    ['fail', migrate, router(null), /not report support .* edge-1/],
    [
      'warn',
      { ...migrate, leaveBehind: ['edge-1'] },
      router(['legacy']),
      /left behind and refused from now on: edge-1/,
    ],
  ],
  'routers-understand-legacy': [
    ['ok', rollback, router(['legacy', 'raft']), /1 connected router supports legacy/],
    ['fail', rollback, router(['raft']), /edge-1/],
    ['warn', { ...rollback, leaveBehind: ['edge-1'] }, router(['raft']), /left behind/],
  ],
  'migration-understood': [
    ['ok', migrate, {}, /all features are enabled/],
    ['fail', migrate, beforeBaseline, /accepts no changes/],
  ],
  'rollback-understood': [
    ['ok', rollback, {}, /all members support it/],
    ['fail', rollback, beforeBaseline, /accepts no changes/],
  ],
  'members-removed': [
    ['ok', rollback, voters('a'), /no member is removed/],
    ['warn', rollback, {}, /removed permanently: b, c/],
  ],
  'others-reachable': [
    ['ok', rollback, {}, /reachable: b, c/],
    ['ok', rollback, voters('a'), /no other members/],
    ['warn', rollback, { progress: [progress('b'), away('c')] }, /unreachable: c/],
  ],
};

const adopt: WorkflowParameters = { workflow: 'adopt', clusterIds: [], epoch: null };
/** Routers that follow `otherClusterId`, with the given numbers of entities. */
const holding = (otherClusterId: string | null, ...counts: readonly (number | null)[]): Change => ({
  adoption: {
    entities: 2,
    routers: counts.map((entities, at) => ({ id: `r${at}`, otherClusterId, epoch: 1, entities })),
  },
});

const adoptionCases: typeof cases = {
  'adoption-understood': [
    ['ok', adopt, {}, /the journal is kept/],
    ['fail', adopt, beforeBaseline, /accepts no changes/],
  ],
  'what-routers-lose': [
    ['ok', adopt, holding(null, 0), /nothing is lost/],
    ['warn', adopt, holding('old', 0), /cluster id old.* stand aside for good/],
    ['warn', adopt, holding('old', 5, 5), /\(cluster id old\).* stand aside for good/],
    ['warn', adopt, holding(null, 5), /follow when they return$/],
    ['warn', adopt, holding('old', 20, 20), /^r0 and r1 will replace 20 entities with the 2 of this cluster\./],
    ['warn', adopt, holding('old', 3, 20, null, 1), /r2 and 1 more will replace at most 20 .* 1 other router may/],
    ['warn', adopt, holding(null, null), /an unknown number of entities/],
    ['fail', adopt, holding(null), /no connected router has another model/],
  ],
};

const revokeKey: WorkflowParameters = { workflow: 'revoke-key', node: 'c' };

const keyCases: typeof cases = {
  'key-operations-understood': [
    ['ok', revokeKey, {}, /all members support/],
    ['fail', revokeKey, beforeBaseline, /accepts no changes/],
  ],
  'quorum-remains': [
    ['ok', revokeKey, {}, /without c, 2 of 3 voters are healthy, 2 are needed/],
    ['ok', { workflow: 'revoke-key', node: 'x' }, bAway, /x has no vote/],
    ['ok', { workflow: 'rotate-key', node: 'c', cutsOff: false }, bAway, /c stays connected/],
    ['fail', revokeKey, bAway, /without c, 1 of 3 voters is healthy/],
    ['fail', { workflow: 'rotate-key', node: 'c', cutsOff: true }, bAway, /without c, 1 of 3/],
  ],
};

export const all = { ...cases, ...modeCases, ...adoptionCases, ...keyCases };

export const checks = new Map(
  Object.values(workflows).flatMap((workflow) => workflow.checks.map((check) => [check.name, check] as const)),
);

/** Facts with which every check of the workflow passes. */
export function whole(parameters: WorkflowParameters): Facts {
  const facts = healthy(parameters);
  const gated = (gate: string) => ({ gates: [{ gate, version: 1, index: 1, at: 0 }] });
  switch (parameters.workflow) {
    case 'restore':
      return { ...facts, ...gated('model-restore') };
    case 'migrate':
      return { ...facts, ...mode({}), ...voters('a'), heard: [] };
    case 'rollback':
      return { ...facts, ...mode({ standalone: false }), ...gated('rollback') };
    case 'adopt':
      return { ...facts, ...holding('old', 5), ...gated('router-adoption') };
    case 'revoke-key':
    case 'rotate-key':
      return { ...facts, ...gated('key-operations') };
    case 'join':
    case 'remove':
    case 'replace':
    case 'promote':
    case 'demote':
    case 'upgrade':
    case 'transfer':
      return facts;
  }
}

/** For each check, the other checks that necessarily fail when it fails. */
export const together: Readonly<Record<string, readonly string[]>> = {
  // Nothing is known of a candidate that does not answer.
  'candidate-reachable': [
    'candidate-addresses',
    'candidate-blank',
    'candidate-clock',
    'candidate-cluster',
    'candidate-credentials',
    'candidate-disk-latency',
    'candidate-disk-space',
    'candidate-features',
    'candidate-max-payload',
    'candidate-name-unique',
    'candidate-nats-latency',
    'candidate-version',
  ],
  // The last voter is the leader, so no member is left to take over or to hold the data.
  'voters-remain': ['leader-transferable', 'newest-state-kept', 'quorum-after'],
};

export interface Alone {
  readonly finding: Finding;
  readonly parameters: WorkflowParameters;
  /** The other checks that fail with these facts. */
  readonly others: readonly string[];
}

/**
 * Finds a case in which the check does not pass. It prefers a failure to a warning, and the case with the fewest other
 * failures.
 */
export function aloneOf(name: string): Alone | undefined {
  const found = (all[name] ?? []).flatMap(([, parameters, change]) => {
    const facts = { ...whole(parameters), ...change };
    const findings = workflows[parameters.workflow].checks.map((check) => evaluate(check, facts, parameters));
    const finding = findings.find(({ check, outcome }) => check === name && outcome !== 'ok');
    const others = findings
      .filter(({ check, outcome }) => check !== name && outcome === 'fail')
      .map(({ check }) => check);
    return finding === undefined ? [] : [{ finding, parameters, others }];
  });
  const rank = ({ finding, others }: Alone) => (finding.outcome === 'fail' ? 0 : 1_000) + others.length;
  return found.toSorted((a, b) => rank(a) - rank(b))[0];
}
