/**
 * Every recheck and verification, with the states in which it must fail. The tables do not compile without a row for a
 * new one.
 */

import type { OperationParameters } from '../../../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../../../messaging/wire/schemas/status.js';
import { initialConfiguration } from '../../../../../node/raft/index.js';
import type { RecheckName } from '../../../../../node/workflows/checks/rechecks.js';
import type { VerificationName, Work } from '../../../../../node/workflows/definition.js';
import type { Actions, RoutersArrived } from '../../../../../node/workflows/index.js';
import { timelineIdOf } from '../../../../../node/workflows/steps/timeline.js';
import { healthyAnswer } from '../../../../core/workflows/world.js';
import { statusOf } from '../../../../ui/console/fixtures.js';

/** What the leader observes. Unless a scene says otherwise, `a` leads the healthy voters a, b and c. */
export type Scene = Partial<Actions>;

const file = { sha256: 'f', sizeBytes: 1_000, name: 'f' };
export const requests = {
  join: { workflow: 'join', node: 'x', role: 'voter' },
  remove: { workflow: 'remove', node: 'c' },
  replace: { workflow: 'replace', node: 'c', with: 'x', role: 'voter' },
  promote: { workflow: 'promote', node: 'x' },
  demote: { workflow: 'demote', node: 'c' },
  transfer: { workflow: 'transfer', to: 'a' },
  restore: { workflow: 'restore', ...file },
  migrate: { workflow: 'migrate', node: 'a', leaveBehind: [] },
  rollback: { workflow: 'rollback', node: 'a', leaveBehind: [] },
  upgrade: { workflow: 'upgrade', node: 'c', from: { incarnation: 1, version: 'old', protocolMax: 1 } },
  adopt: { workflow: 'adopt', clusterIds: [], epoch: 1 },
  'revoke-key': { workflow: 'revoke-key', node: 'c' },
  'rotate-key': { workflow: 'rotate-key', node: 'c', cutsOff: true },
  recover: { workflow: 'recover', node: 'a', leaveBehind: [] },
  'new-cluster': { workflow: 'new-cluster', node: 'a', ...file },
} satisfies Record<OperationParameters['workflow'], OperationParameters>;

export const operation = { id: 'operation-1', startedAt: 0 };

export interface Guard {
  /** The workflows that must have it. */
  readonly of: readonly (keyof typeof requests)[];
  /** A scene in which it passes. */
  readonly passes?: Scene;
  /** Changes to that scene, each with the error that must follow. */
  readonly fails: readonly [readonly [Scene, RegExp], ...(readonly [Scene, RegExp])[]];
}

const members = (voters: string, more: Partial<ReturnType<Actions['configuration']>> = {}): Scene => ({
  configuration: () => ({ ...initialConfiguration([...voters]), ...more }),
});
const reports = (status: Parameters<typeof statusOf>[1], ageMs = 0): Scene => ({
  status: (id) => ({ status: statusOf(id, status), ageMs }),
});
const contact = (lastContactMs: number): Scene => ({
  progress: (id) => ({
    id,
    state: 'replicate',
    match: 9,
    next: 10,
    lag: 0,
    lastContactMs,
    active: lastContactMs === 0,
  }),
});
const positionOn = (id: string, indexType: 'raft' | 'legacy' = 'raft') => ({
  timeline: { id, epoch: 2 },
  indexType,
  index: 9,
});
const routers = (seen: Partial<RoutersArrived>): Scene => ({
  routersArrived: async () => ({
    connected: 1,
    arrived: 1,
    verified: 1,
    waitingFor: [],
    different: [],
    heardAll: true,
    ...seen,
  }),
});
const hashes = (groups: readonly string[], missing = ''): Scene => ({
  compareModels: async () => ({
    position: null,
    groups: groups.map((sha256) => ({ sha256, nodes: [...sha256] })),
    missing: [...missing].map((node) => ({ node, reason: 'no answer' })),
  }),
});
const keyIs = (state: 'refused' | 'failed'): Scene => ({
  keyReport: () => ({ report: { state, sentence: '' }, ageMs: 0 }),
});
const unheard: Scene = { status: () => undefined };
const withLearner = members('abc', { learners: ['x'] });
const restored = positionOn(timelineIdOf({ operation, parameters: requests.restore } as Work));
/** The roles after x has become a voter, and c a learner. */
const roles: NonNullable<NodeStatus['raft']>['configuration'] = {
  voters: [...'abx'],
  learners: ['c'],
  votersOutgoing: [],
  learnersNext: [],
};

export const healthyScene: Scene = {
  ...members('abc'),
  ...reports({ raft: { leader: 'a' } }),
  ...contact(0),
  leadership: () => ({ leading: true, leader: 'a', term: 2 }),
  log: () => ({ lastIndex: 9, commit: 9, applied: 9 }),
  position: () => positionOn('first'),
  snapshotProgress: () => null,
  raisedGates: () => [],
};

const leaving = ['quorum-healthy', 'voters-remain', 'quorum-after', 'newest-state-kept'];

/** By step, the checks that must stop it. `check-cases.ts` has the facts that make each fail. */
export const recheckRows: Record<RecheckName, Omit<Guard, 'fails'> & { readonly checks: readonly string[] }> = {
  promote: { of: ['join', 'promote'], passes: withLearner, checks: ['quorum-healthy', 'quorum-after'] },
  'remove-member': { of: ['remove'], checks: leaving },
  'demote-member': { of: ['demote'], checks: leaving },
  exchange: { of: ['replace'], passes: withLearner, checks: ['quorum-healthy', 'quorum-after', 'newest-state-kept'] },
  switch: { of: ['restore'], checks: ['quorum-healthy'] },
  'remove-others': { of: ['rollback'], checks: ['quorum-healthy'] },
  'check-quorum': { of: ['revoke-key', 'rotate-key'], checks: ['quorum-remains'] },
  'count-by-raft': {
    of: ['migrate'],
    passes: { position: () => positionOn('first', 'legacy') },
    checks: ['mode-disk-space', 'cluster-id-free', 'routers-understand-raft'],
  },
  'count-by-legacy': { of: ['rollback'], checks: ['mode-disk-space', 'routers-understand-legacy'] },
};

/** Conditions that steps test by themselves. */
export const stepRows: Record<string, Guard> = {
  'add-learner': {
    of: ['join', 'replace'],
    passes: {
      prepareCandidate: async (id) => ({
        id,
        name: id,
        version: '1',
        protocol: { min: 1, max: 1 },
        addresses: [],
        addedAt: 0,
      }),
    },
    fails: [[{ raisedGates: () => [{ gate: 'rollback', version: 2, index: 1, at: 0 }] }, /has enabled rollback/]],
  },
  promote: { of: ['join', 'promote'], passes: withLearner, fails: [[members('abc'), /not a learner any more/]] },
  exchange: {
    of: ['replace'],
    passes: withLearner,
    fails: [
      [members('abc'), /not a learner any more/],
      [contact(60_000), /did not catch up/],
    ],
  },
  'demote-member': { of: ['demote'], fails: [[members('ab'), /no longer a member/]] },
  'stage-file': {
    of: ['restore'],
    passes: { askRestore: async (id) => (id === 'c' ? null : healthyAnswer()), ...contact(60_000) },
    fails: [
      [{ askRestore: async (id) => (id === 'a' ? healthyAnswer() : null) }, /too few voters have it/],
      [contact(0), /waiting for c/],
      [{ askRestore: async () => ({ ...healthyAnswer(), state: 'failed' }) }, /cannot accept the file/],
    ],
  },
};

export const verificationRows: Record<VerificationName, Guard> = {
  'configuration-holds-it': {
    of: ['join', 'replace', 'promote', 'demote'],
    passes: members('', roles),
    fails: [
      [withLearner, /not yet a/],
      [members('abx', { votersOutgoing: [...'abc'] }), /not yet a/],
    ],
  },
  'applies-at-leader': {
    of: ['join', 'replace', 'promote', 'upgrade'],
    fails: [
      [reports({ raft: { applied: 8 } }), /8 of 9/],
      [unheard, /does not catch up/],
    ],
  },
  'says-member': {
    of: ['join', 'replace', 'promote', 'demote'],
    passes: reports({ raft: { configuration: roles } }),
    fails: [
      [unheard, /no status/],
      [reports({ state: 'blank' }), /state blank/],
      [reports({}), /does not list itself/],
    ],
  },
  'configuration-without-it': {
    of: ['remove', 'replace'],
    passes: members('ab', { removed: ['c'] }),
    fails: [
      [members('abc', { removed: ['c'] }), /still in/],
      [members('ab'), /still in/],
      [members('ab', { removed: ['c'], votersOutgoing: ['a'] }), /still in/],
    ],
  },
  'knows-it': {
    of: ['remove', 'replace'],
    passes: { knowsRemoved: async () => 'knows' },
    fails: [
      [{ knowsRemoved: async () => 'not-yet' }, /does not know yet/],
      [{ knowsRemoved: async () => 'away' }, /does not answer/],
    ],
  },
  'target-leads': {
    of: ['transfer'],
    fails: [[{ leadership: () => ({ leading: true, leader: 'b', term: 3 }) }, /b leads/]],
  },
  'timeline-everywhere': {
    of: ['restore'],
    passes: { position: () => restored, ...reports({ position: restored }) },
    fails: [
      [reports({}), /not yet: b, c/],
      [{ position: () => positionOn('first') }, /not yet: a/],
    ],
  },
  'models-agree': {
    of: ['restore'],
    passes: hashes(['abc']),
    fails: [
      [hashes(['ab', 'c']), /a, b versus c/],
      [hashes(['ab'], 'c'), /not compared: c/],
      [hashes([]), /could not be compared/],
    ],
  },
  'leads-cluster': {
    of: ['migrate'],
    fails: [
      [reports({ state: 'standalone' }), /state standalone/],
      [reports({ position: positionOn('first', 'legacy') }), /not yet/],
      [members('b'), /not yet/],
    ],
  },
  'serves-alone': {
    of: ['rollback'],
    passes: reports({ state: 'standalone' }),
    fails: [[reports({}), /state member/]],
  },
  'routers-arrived': {
    of: ['migrate', 'rollback', 'adopt'],
    passes: routers({}),
    fails: [
      [routers({ heardAll: false }), /listening for routers/],
      [routers({ verified: 0, waitingFor: ['r1'] }), /not yet: r1/],
      [routers({ different: ['r1'] }), /not all routers/],
    ],
  },
  'runs-new-version': {
    of: ['upgrade'],
    fails: [
      [reports({ version: 'old', protocol: { min: 1, max: 1 } }), /old version/],
      [reports({}, 60_000), /unreachable/],
    ],
  },
  'hears-the-leader': {
    of: ['upgrade'],
    fails: [
      [unheard, /no status/],
      [reports({ state: 'damaged' }), /damaged/],
      [reports({ raft: { leader: null } }), /no leader/],
    ],
  },
  'servers-refuse-key': {
    of: ['revoke-key', 'rotate-key'],
    passes: keyIs('refused'),
    fails: [
      [keyIs('failed'), /may still work/],
      [{ keyReport: () => undefined }, /not known/],
    ],
  },
  'target-cut-off': {
    of: ['revoke-key'],
    passes: { ...unheard, ...contact(60_000) },
    fails: [
      [contact(0), /still connected/],
      [reports({}), /still connected/],
    ],
  },
  'target-connected': {
    of: ['rotate-key'],
    fails: [
      [unheard, /has been silent/],
      [contact(60_000), /has been silent/],
    ],
  },
  'leads-alone': {
    of: ['recover', 'new-cluster'],
    passes: members('a'),
    fails: [
      [members('ab'), /voters are a, b/],
      [members('b'), /voters are b/],
    ],
  },
};
