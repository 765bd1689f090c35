/** Every screen in the situations that its golden frame, its picture and the property tests show. */

import { changeOf } from '../../../console/tui/state/actions/change.js';
import { dialogOf } from '../../../console/tui/state/actions/workflow.js';
import { preparingOf } from '../../../console/tui/state/data/snapshots.js';
import type { State } from '../../../console/tui/state/state.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { SnapshotView } from '../../../messaging/wire/schemas/api.js';
import type { UndoPlan } from '../../../messaging/wire/schemas/changes.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import type { Operation, OperationPlan } from '../../../messaging/wire/schemas/operations.js';
import {
  answerOf,
  at,
  changeEvent,
  clusterEvent,
  cutOffState,
  degradedState,
  doneJoin,
  entityOf,
  failedJoin,
  freshState,
  healthyState,
  joinPlan,
  keys,
  noQuorumState,
  pastChanges,
  removePlanThatFails,
  runningJoin,
  services,
  sevenState,
  type size,
  startAt,
  stateAfter,
  statusOf,
  tick,
  typing,
  undoPlan,
  undoPlanThatFails,
  validated,
  withModel,
} from './fixtures.js';
import { afterRollout, following, rejectingState, stagedView, watchingStages } from './fleet-fixtures.js';

type Size = typeof size;

/** Adds past events: two hours ago, a service was changed and then the leader was killed. */
function withHistory(state: State): State {
  const ago = 7_200_000;
  const events = [
    clusterEvent('peer.connected', ago - 30_500, { peers: [{ id: 'n2' }], message: 'n2 answers again' }),
    clusterEvent('controller.started', ago - 30_000, {
      peers: [{ id: 'n2' }],
      downMs: 29_800,
      message: 'n2 started, 29 s after it was killed or crashed',
    }),
    clusterEvent('peer.disconnected', ago - 1_300, { peers: [{ id: 'n2' }], message: 'n2 does not answer' }),
    clusterEvent('writes.resumed', ago - 400, {
      leaderId: 'n1',
      previousLeaderId: 'n2',
      waitedMs: 400,
      handedOver: false,
      message: 'n1 takes writes; they waited up to 0.40 s',
    }),
    clusterEvent('leadership.gained', ago - 380, { leaderId: 'n1', term: 7, message: 'n1 leads in term 7' }),
    changeEvent(17_000, entityOf('service', 'web'), ago + 20_000, 'updated'),
  ];
  const page = { events, more: false, keptSince: startAt - 30 * 86_400_000 };
  const answer = answerOf('history.list', { verb: 'history.list', params: {} }, page);
  return stateAfter(state, answer, ...keys('0'));
}

/** The dialog of a workflow with its plan. */
function planned(state: State, command: string, plan: OperationPlan): State {
  const asked = stateAfter(state, ...keys(':'), ...typing(command), ...keys('enter'));
  const number = dialogOf(asked)?.number ?? 0;
  return stateAfter(
    asked,
    answerOf('operation.plan', { verb: 'operation.plan', number, params: plan.parameters }, plan),
  );
}

function started(state: State, operation: Operation): State {
  const asked = stateAfter(planned(state, 'join n4', joinPlan), ...typing('join n4'), ...keys('enter'));
  const number = dialogOf(asked)?.number ?? 0;
  return stateAfter(
    asked,
    answerOf(
      'operation.start',
      { verb: 'operation.start', number, requestId: 'test-console-2', params: joinPlan.parameters },
      runningJoin,
    ),
    { type: 'operation', operation },
    tick(asked.now + 800),
  );
}

const cancelled: Operation = {
  ...runningJoin,
  state: 'rolling-back',
  cancellation: { by: 'bob', origin: 'bob@bastion-2', at: startAt + 1_400 },
};

/** The dialog that cancels a running operation, before its confirmation is fully typed. */
function cancelling(size: Size): State {
  return stateAfter(
    healthyState(size),
    { type: 'operation', operation: runningJoin },
    ...keys('6', 'a', 'enter'),
    ...typing('can'),
  );
}

const resumed: Operation = {
  ...failedJoin,
  resumptions: [
    {
      requestId: 'r',
      by: 'bob',
      origin: 'bob@bastion-2',
      at: startAt - 40_000,
      how: 'anew',
      after: { code: 'leadership-lost', message: 'leadership was lost', remedy: '' },
    },
  ],
};

/** A failed operation is about to be resumed. */
function resuming(size: Size): State {
  const asked = stateAfter(
    healthyState(size),
    { type: 'operation', operation: failedJoin },
    ...keys('6', 'a', 'enter'),
  );
  const number = dialogOf(asked)?.number ?? 0;
  return stateAfter(
    asked,
    answerOf(
      'operation.plan-resume',
      { verb: 'operation.plan-resume', number, params: { id: failedJoin.id } },
      { ...joinPlan, how: 'anew' },
    ),
  );
}

/** One member has a backup, one has a failed backup, and one has no schedule. */
function withBackups(size: Size): State {
  const plan = { directory: '/var/lib/quorate/backups', everyMs: 3_600_000, keep: 24, nextAt: startAt + 1_900_000 };
  const last = {
    at: startAt - 1_700_000,
    path: '/var/lib/quorate/backups/20261121-100351.db',
    sizeBytes: 4_311_040,
    position: at(18_102),
  };
  const failure = { at: startAt - 40_000, code: 'storage-full', message: 'no room on the disk of n2: 12 MiB are left' };
  return healthyState(size, [
    statusOf('n1', { backup: { ...plan, last, failure: null } }),
    statusOf('n2', { backup: { ...plan, last: null, failure } }),
    statusOf('n3'),
  ]);
}

/** Files on two controllers, one of them damaged. */
function withSnapshots(size: Size): State {
  const opened = stateAfter(withBackups(size), ...keys('9'), tick(startAt + 400));
  const file = (node: string, index: number, change: Partial<SnapshotView> = {}): SnapshotView => ({
    name: `${node}-${index}.snapshot`,
    path: `/var/lib/quorate/backups/${node}-${index}.snapshot`,
    sizeBytes: 4_311_040,
    position: at(index),
    createdAt: startAt - (18_204 - index) * 17_000,
    createdBy: node,
    origin: 'scheduled',
    problem: null,
    ...change,
  });
  const answers = {
    n1: [file('n1', 18_102), file('n1', 17_890, { origin: 'automatic' })],
    n2: [file('n2', 17_010, { name: 'before-upgrade.db', origin: 'manual', problem: 'its checksum is another one' })],
    n3: [],
  };
  return stateAfter(
    opened,
    ...Object.entries(answers).map(([node, snapshots]) =>
      answerOf('snapshot.list', { verb: 'snapshot.list', node, params: {} }, { snapshots }),
    ),
  );
}

const restorePlan: OperationPlan = {
  snapshotAt: startAt - 3 * 3_600_000,
  losses: { 'what-is-lost': '3' },
  parameters: { workflow: 'restore', sha256: 'ab'.repeat(32), sizeBytes: 4_311_040, name: 'n1-18102.snapshot' },
  findings: [
    { check: 'snapshot-is-whole', outcome: 'ok', sentence: 'The leader has read the whole file.', remedy: '' },
    {
      check: 'what-is-lost',
      outcome: 'warn',
      sentence: 'Restores 1 service; changes 1 service; deletes 1 service',
      remedy: 'A snapshot of the model as it is now is taken before it is replaced.',
    },
  ],
  before: { voters: 3, healthyVoters: 3, quorum: 2, failuresSurvived: 1 },
  after: { voters: 3, healthyVoters: 3, quorum: 2, failuresSurvived: 1 },
  steps: [{ step: 'restore', title: 'Replace the model by that of the file, on a new timeline' }],
  mayRun: true,
  confirmation: 'demo',
  entities: [
    { type: 'created', kind: 'service', name: 'wiki' },
    { type: 'deleted', kind: 'router', name: 'edge-9' },
  ],
};

function restorePlanned(size: Size): State {
  const taking = stateAfter(withSnapshots(size), ...keys('a', '2'));
  const number = preparingOf(taking)?.number ?? 0;
  const file = { sha256: 'ab'.repeat(32), sizeBytes: 4_311_040 };
  const requestId = 'test-console-9';
  const params = { name: 'n1-18102.snapshot' };
  const planning = stateAfter(
    taking,
    answerOf(
      'restore.take',
      { verb: 'restore.take', node: 'n1', number, requestId, params },
      { ...file, state: 'ready' },
    ),
    answerOf(
      'restore.stage',
      { verb: 'restore.stage', number, requestId, params: file },
      { node: 'n1', state: 'ready', receivedBytes: file.sizeBytes },
    ),
  );
  const dialog = dialogOf(planning)?.number ?? 0;
  return stateAfter(
    planning,
    answerOf('operation.plan', { verb: 'operation.plan', number: dialog, params: restorePlan.parameters }, restorePlan),
  );
}

/** One entity, opened from the list. */
function entityShown(size: Size): State {
  const opened = stateAfter(withModel(healthyState(size)), ...keys('enter'));
  const params = { kind: 'service', id: 'billing' };
  return stateAfter(
    opened,
    answerOf('model.get', { verb: 'model.get', params }, { entity: services[0], position: at(18_190) }),
  );
}

function changesShown(size: Size): State {
  const opened = stateAfter(healthyState(size), ...keys(':'), ...typing('changes'), ...keys('enter'));
  const result = { changes: [...pastChanges], position: at(18_190), forgotten: at(9_000), next: null };
  return stateAfter(opened, answerOf('model.history', { verb: 'model.history', params: { limit: 200 } }, result));
}

function undoing(size: Size, plan: UndoPlan): State {
  const asked = stateAfter(changesShown(size), ...keys('u'));
  const { overlay } = asked.view;
  const number = overlay?.kind === 'undo' ? overlay.number : 0;
  const params = { change: 'r18190@1' };
  return stateAfter(asked, answerOf('model.plan-undo', { verb: 'model.plan-undo', number, params }, plan));
}

const editedText = `kind: service
id: billing
name: billing
tags: { team: payments, tier: "1" }
spec: { address: "billing.internal:8443", roleAttributes: [internal, 請求] }
`;

/** The operator's edit, before the confirmation is typed. */
function edited(size: Size, text = editedText): State {
  const editing = stateAfter(entityShown(size), ...keys('e'));
  const number = changeOf(editing)?.number ?? 0;
  const saved = { type: 'edited', number, outcome: { ok: true, value: text } } as const;
  // After an error, the editor opens again.
  return validated(stateAfter(editing, saved, saved));
}

function refused(size: Size): State {
  const writing = stateAfter(edited(size), ...typing('update billing'), ...keys('enter'));
  const number = changeOf(writing)?.number ?? 0;
  const request = {
    verb: 'model.update' as const,
    number,
    requestId: 'test-console-9',
    params: { kind: 'service', id: 'billing', patch: {} },
  };
  const error = new QuorateError('version-mismatch', 'service billing has version 4, not 3').toWire();
  return stateAfter(writing, { type: 'answer', verb: 'model.update', request, outcome: { ok: false, error } });
}

/** Production is marked, and one cluster does not answer. */
function contextsShown(size: Size): State {
  const mark = { label: 'PRODUCTION', color: 'red' } as const;
  const state = { ...healthyState(size), origin: { from: 'context prod', context: 'prod', mark } };
  const shown = stateAfter(state, ...keys(':'), ...typing('context'), ...keys('enter'));
  const look = { level: 'bad', sentence: 'no NATS server answers', leader: null, isReached: false } as const;
  return stateAfter(
    shown,
    {
      type: 'contexts',
      views: [
        { name: 'prod', cluster: 'demo', servers: ['nats://a'], mark },
        { name: 'staging', cluster: 'staging', servers: ['nats://b'], mark: {} },
      ],
    },
    { type: 'looked', name: 'staging', look },
  );
}

/** n1 has died a moment ago, and n2 was elected. */
export function afterElection(size: Size): State {
  const won = { term: 6, leaderId: 'n2', event_src_id: 'n2' };
  const events = [
    clusterEvent('state.is_leaderless', 900, { message: 'n3 has had no leader for 3 s' }),
    clusterEvent('leadership.gained', 800, { ...won, message: 'n2 leads in term 6' }),
    clusterEvent('state.has_leader', 799, { ...won, message: 'the cluster has a leader: n2' }),
    clusterEvent('writes.resumed', 790, { ...won, waitedMs: 3_100, message: 'n2 accepts writes' }),
    clusterEvent('peer.connected', 780, { peers: [{ id: 'n3' }], message: 'n3 follows n2' }),
    clusterEvent('peer.disconnected', 100, { peers: [{ id: 'n1' }], message: 'n1 does not answer' }),
  ];
  return stateAfter(healthyState(size), { type: 'events', events });
}

/** Three deployed hosts. The NATS server of the second is down, and the certificate of the third expires soon. */
function deployedState(size: Size): State {
  const inDays = (days: number): number => startAt + days * 86_400_000;
  const servers = [412, 412, 12].map((days, index) => ({
    address: `10.0.0.${index + 1}:4222`,
    state: index === 1 ? ('down' as const) : ('up' as const),
    certificateExpiresAt: inDays(days),
    authorityExpiresAt: inDays(3_300),
  }));
  const last = { at: startAt - 1_700_000, path: '/backups/1.snapshot', sizeBytes: 4_311_040, position: at(18_102) };
  const backup = {
    directory: '/backups',
    everyMs: 3_600_000,
    keep: 24,
    nextAt: startAt + 1_900_000,
    last,
    failure: null,
  };
  const statuses = servers.map((own, index) =>
    statusOf(`n${index + 1}`, {
      host: { name: `10.0.0.${index + 1}`, platform: 'systemd', freeBytes: (41 - 9 * index) * 2 ** 30 },
      natsServers: [own, ...servers.filter((other) => other !== own)],
      backup,
    }),
  );
  return healthyState(size, statuses);
}

export function keyEntryOf(role: KeyEntry['role'], name: string, change: Partial<KeyEntry> = {}): KeyEntry {
  return {
    role,
    name,
    publicKey: 'U'.padEnd(56, 'BX7Q2'),
    kind: 'key',
    generation: 0,
    serial: 1,
    issuedAt: startAt - 86_400_000,
    ...change,
  };
}

/** The register arrives in two pages. */
function registerShown(size: Size): State {
  const pages = [
    [keyEntryOf('controller', 'n1'), keyEntryOf('operator', 'bob', { access: 'read-only' })],
    [
      keyEntryOf('router', 'edge-ams-1', { scope: 'own' }),
      keyEntryOf('router', 'edge-fra-1', { kind: 'token', expiresAt: startAt - 1 }),
      keyEntryOf('router', 'edge-fra-2', { revokedAt: startAt - 60_000 }),
    ],
  ];
  const answers = pages.map((entries, page) =>
    answerOf('key.list', { verb: 'key.list', params: {} }, { entries, more: page === 0 }),
  );
  return stateAfter(healthyState(size), ...keys(':'), ...typing('keys'), ...keys('enter'), ...answers);
}

function logShown(size: Size): State {
  const lines = [
    { sequence: 41, at: startAt - 9_000, level: 'info', text: 'became the leader term=5' },
    {
      sequence: 42,
      at: startAt - 2_000,
      level: 'warn',
      text: 'a backup has failed code=backup-failed remedy=Make room on the disk, or choose another folder.',
    },
  ];
  const answer = answerOf('log.tail', { verb: 'log.tail', node: 'n1', params: {} }, { run: 1, level: 'info', lines });
  return stateAfter(healthyState(size), ...keys('2', 'L'), answer);
}

export const scenes: Readonly<Record<string, (size: Size) => State>> = {
  'overview-healthy': (size) => healthyState(size),
  'overview-degraded': (size) => degradedState(size),
  'overview-no-quorum': (size) => noQuorumState(size),
  'overview-cut-off': (size) => cutOffState(size),
  'overview-insecure': (size) =>
    healthyState(
      size,
      ['n1', 'n2', 'n3'].map((id) => statusOf(id, { insecure: id === 'n3' ? ['tls'] : ['authentication', 'tls'] })),
    ),
  'overview-nobody': (size) => stateAfter(freshState(size), tick(startAt)),
  'seven-controllers': (size) => sevenState(size),
  'seven-with-alarms': (size) => sevenState(size, 12),
  'seven-attention': (size) => stateAfter(sevenState(size, 12), ...keys('7')),
  'seven-quick-fixes': (size) => stateAfter(sevenState(size, 12), ...keys('m')),
  'seven-backups': (size) => stateAfter(sevenState(size, 12), ...keys('9')),
  members: (size) => stateAfter(degradedState(size), ...keys('2')),
  'member-menu': (size) => stateAfter(degradedState(size), ...keys('2', 'G', 'a')),
  'member-leader': (size) => stateAfter(degradedState(size), ...keys('2', 'enter')),
  'member-silent': (size) => stateAfter(degradedState(size), ...keys('2', 'j', 'j', 'enter')),
  routers: (size) => stateAfter(degradedState(size), ...keys('3')),
  'routers-filtered': (size) =>
    stateAfter(degradedState(size), ...keys('3', 's', 's', '/'), ...typing('!offline'), ...keys('enter')),
  router: (size) => stateAfter(degradedState(size), ...keys('3', 'j', 'j', 'j', 'enter')),
  model: (size) => withModel(healthyState(size)),
  events: (size) => stateAfter(healthyState(size), ...keys('5', 'j', 'j')),
  'event-detail': (size) => stateAfter(healthyState(size), ...keys('5', 'j', 'enter')),
  'history-incident': (size) =>
    stateAfter(withHistory(healthyState(size)), ...keys('/'), ...typing('incident:'), ...keys('enter', 'enter')),
  incidents: (size) =>
    stateAfter(withHistory(healthyState(size)), ...keys(':'), ...typing('incidents'), ...keys('enter')),
  rollout: (size) => following(rejectingState(size)),
  'rollout-staged': (size) => watchingStages(rejectingState(size)),
  'rollout-failed': (size) => following(afterRollout({}, size), stagedView.progress?.routers),
  'overview-rejected': (size) => rejectingState(size),
  'router-rejecting': (size) => stateAfter(rejectingState(size), ...keys('3', 'G', 'enter')),
  'model-tag-column': (size) =>
    stateAfter(withModel(healthyState(size)), ...keys(':'), ...typing('column team'), ...keys('enter')),
  'member-menu-silent': (size) => stateAfter(degradedState(size), ...keys('2', 'j', 'j', 'a')),
  'new-controller': (size) =>
    stateAfter(degradedState(size), ...keys(':'), ...typing('add controller'), ...keys('enter')),
  'new-controller-replacing': (size) =>
    stateAfter(healthyState(size), ...keys(':'), ...typing('replace n3'), ...keys('enter')),
  'read-only': (size) =>
    stateAfter(degradedState(size), { type: 'access', access: 'read-only' }, ...keys('2', 'j', 'j', 'a')),
  operations: (size) =>
    stateAfter(
      healthyState(size),
      { type: 'operation', operation: doneJoin },
      {
        type: 'operation',
        operation: { ...failedJoin, id: 'op-18100', startedAt: startAt - 90_000, finishedAt: startAt - 28_000 },
      },
      ...keys('6'),
    ),
  operation: (size) =>
    stateAfter(healthyState(size), { type: 'operation', operation: failedJoin }, ...keys('6', 'enter')),
  'operation-cancelled': (size) =>
    stateAfter(healthyState(size), { type: 'operation', operation: cancelled }, ...keys('6', 'enter')),
  'operation-resumed': (size) =>
    stateAfter(healthyState(size), { type: 'operation', operation: resumed }, ...keys('6', 'enter')),
  'cancel-shown': cancelling,
  'resume-plan': resuming,
  attention: (size) => stateAfter(degradedState(size), ...keys('7')),
  'quick-fixes': (size) => stateAfter(degradedState(size), ...keys('m')),
  metrics: (size) => stateAfter(healthyState(size), ...keys('8', 't', 't', 't')),
  backups: (size) => withSnapshots(size),
  'restore-preparing': (size) => stateAfter(withSnapshots(size), ...keys('a', '2')),
  snapshot: (size) => stateAfter(withSnapshots(size), ...keys('enter')),
  contexts: (size) => contextsShown(size),
  'restore-plan': (size) => restorePlanned(size),
  'restore-listed': (size) => stateAfter(restorePlanned(size), ...keys('ctrl-l')),
  marked: (size) => stateAfter(degradedState(size), ...keys('3', 'space', 'j', 'space')),
  entity: (size) => entityShown(size),
  changes: (size) => changesShown(size),
  'change-past': (size) => stateAfter(changesShown(size), ...keys('enter')),
  'undo-shown': (size) => stateAfter(undoing(size, undoPlan), ...typing('un')),
  'undo-in-the-way': (size) => undoing(size, undoPlanThatFails),
  'change-shown': (size) => stateAfter(edited(size), ...typing('upd')),
  'change-refused': (size) => refused(size),
  'change-invalid': (size) => edited(size, 'name: [billing\n'),
  'delete-shown': (size) =>
    validated(
      stateAfter(withModel(healthyState(size)), ...keys(':'), ...typing('delete service billing'), ...keys('enter')),
    ),
  help: (size) => stateAfter(healthyState(size), ...keys('?')),
  palette: (size) => stateAfter(degradedState(size), ...keys(':'), ...typing('tra')),
  'join-plan': (size) => stateAfter(planned(degradedState(size), 'join n4', joinPlan), ...typing('join')),
  'remove-refused': (size) => planned(degradedState(size), 'remove n2', removePlanThatFails),
  'join-running': (size) => started(degradedState(size), runningJoin),
  'join-undone': (size) =>
    started(degradedState(size), {
      ...failedJoin,
      steps: failedJoin.steps.map((step, at) =>
        at === 0 ? { ...step, state: 'skipped', detail: 'undone: n4 is no longer a learner' } : step,
      ),
    }),
  'many-steps-past-cancelling': (size) =>
    started(degradedState(size), {
      ...runningJoin,
      cancellable: false,
      steps: [...Array.from({ length: 6 }, () => doneJoin.steps).flat(), ...runningJoin.steps],
    }),
  'join-done': (size) => started(degradedState(size), doneJoin),
  'join-failed': (size) => started(degradedState(size), failedJoin),
  'overview-election': afterElection,
  'overview-election-expanded': (size) => stateAfter(afterElection(size), ...keys('shift-tab', 'enter')),
  hosts: (size) => stateAfter(deployedState(size), ...keys('H')),
  'hosts-cut-off': (size) =>
    stateAfter(deployedState(size), ...keys('H'), { type: 'connection', up: false }, tick(startAt + 9_000)),
  register: registerShown,
  'register-entry': (size) => stateAfter(registerShown(size), ...keys('G', 'enter')),
  log: logShown,
  'log-line': (size) => stateAfter(logShown(size), ...keys('enter')),
};

export const sizes: readonly Size[] = [
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
  { columns: 200, rows: 60 },
];
