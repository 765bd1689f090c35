/** A fleet in which one change is applied, received, rejected, pending and missed. */

import type { State } from '../../../console/tui/state/state.js';
import { endOfRollout } from '../../../messaging/rules/rollout/events.js';
import type { Rejections, ReportSummary } from '../../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';
import type { RolloutView, StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import { answerOf, at, healthyState, keys, routerOf, type size, stateAfter, statusOf, tick } from './fixtures.js';

const change = at(18_190);
const entity = { kind: 'config', id: 'web-proxy' };
const reason = 'port 8443 is in use';
const clean = { position: change, rejected: [], rejectedCount: 0 };

export const fleet: readonly RouterView[] = [
  routerOf('edge-1', { position: change, applied: clean }),
  routerOf('edge-2', { position: change }),
  routerOf('edge-3', { position: change, applied: { ...clean, position: at(18_100) } }),
  routerOf('edge-4', {
    position: at(18_100),
    online: false,
    inSync: false,
    applied: { ...clean, position: at(18_100) },
  }),
  routerOf('edge-7', {
    position: change,
    applied: { position: change, rejected: [{ ...entity, version: 2, position: change, reason }], rejectedCount: 1 },
  }),
];

export const rollout: ReportSummary = {
  position: change,
  counts: { applied: 1, received: 1, rejected: 1, pending: 1, offline: 2 },
  rejections: [{ ...entity, router: 'edge-7', name: entity.id, reason }],
  pending: ['edge-3'],
  offline: ['edge-4', 'edge-9'],
};

export const rejected: Rejections['entities'][number] = {
  ...entity,
  name: entity.id,
  routers: 1,
  router: 'edge-7',
  reason,
  change,
  undo: { change, only: false, effect: 'updated' },
};

export function rejectingState(given?: typeof size, routers = fleet): State {
  const state = healthyState(given, [
    statusOf('n1', { routers: { online: 5, known: 5, rejecting: 1 } }),
    statusOf('n2'),
    statusOf('n3'),
  ]);
  return stateAfter(
    { ...state, routers: { ...state.routers, views: routers } },
    tick(state.now),
    answerOf('routers.rejections', { verb: 'routers.rejections', params: {} }, { routers: 1, entities: [rejected] }),
  );
}

export function following(state: State, value = rollout): State {
  return stateAfter(state, ...keys('f'), answerOf('routers.rollout', { verb: 'routers.rollout', params: {} }, value));
}

export const stagedRollout: StagedRollout = {
  id: '01900000-0000-7000-8000-000000000001',
  title: 'config web-proxy',
  input: '',
  bakeMs: 60_000,
  revision: 5,
  state: 'running',
  startedBy: 'alice',
  startedAt: 0,
  stages: [1, 1, 3],
  stage: 2,
  written: 2,
  position: rollout.position,
  offline: [],
};

export const stagedView: RolloutView = {
  rollout: stagedRollout,
  driven: true,
  progress: {
    state: 'baking',
    bakeLeftMs: 41_500,
    routers: {
      position: rollout.position,
      counts: { applied: 1, received: 1, rejected: 0, pending: 0, offline: 0 },
      rejections: [],
      pending: [],
      offline: [],
    },
  },
  details: { stages: [['edge-1'], ['edge-2'], ['edge-3', 'edge-4', 'edge-7']], entities: ['config/web-proxy'] },
};

/** A cluster whose last rollout ended before the console saw it. */
export function afterRollout(change: Partial<StagedRollout> = {}, given?: typeof size): State {
  const lastRollout = endOfRollout({ ...stagedRollout, state: 'undone', reason: `edge-2: ${reason}`, ...change });
  const state = healthyState(given, [statusOf('n1', { lastRollout }), statusOf('n2'), statusOf('n3')]);
  return { ...state, routers: { ...state.routers, views: fleet.slice(0, 2) } };
}

/** The Rollout screen while a staged rollout runs. */
export const watchingStages = (state: State, view = stagedView): State =>
  stateAfter(state, ...keys('f'), answerOf('rollout.get', { verb: 'rollout.get', params: {} }, view));
