/** Reports of routers and the record of a rollout, for tests without a cluster. */
import type { Position } from '../../messaging/wire/position.js';
import type { ReportSummary } from '../../messaging/wire/schemas/rollout.js';
import type { StagedRollout } from '../../messaging/wire/schemas/stages.js';

export const written: Position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 10 };
export const unhealthy = { count: 1, routers: [{ router: 'a', reason: 'down' }] };

export const firstStage: StagedRollout = {
  id: 'r',
  title: 'config web',
  input: '',
  bakeMs: 1_000,
  revision: 1,
  state: 'running',
  startedBy: 'ann',
  startedAt: 0,
  stages: [1, 1],
  stage: 1,
  written: 1,
  position: written,
  offline: [],
};

export function summaryOf(counts: Partial<ReportSummary['counts']>, more: Partial<ReportSummary> = {}): ReportSummary {
  const none = { applied: 0, received: 0, rejected: 0, pending: 0, offline: 0 };
  return { position: written, counts: { ...none, ...counts }, rejections: [], pending: [], offline: [], ...more };
}

export function rejecting(given: Partial<ReportSummary['rejections'][number]>, pending = 0): ReportSummary {
  const rejection = { router: 'a', kind: 'config', id: 'web', name: 'web', reason: 'bad', ...given };
  return summaryOf({ rejected: 1, pending }, { rejections: [rejection] });
}

/** A clock on which each wait is over at once. */
export const steppingClock = (time: { nowMs: number }) => ({
  monotonicMs: () => time.nowMs,
  after(delayMs: number, call: () => void) {
    time.nowMs += delayMs;
    call();
    return () => {};
  },
});
