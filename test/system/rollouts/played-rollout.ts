/** Plays a rollout on injected time. The record's conditions, the judge and the choice of steps are the real ones. */

import { programOf } from '../../../messaging/rules/rollout/programs.js';
import { idsOf } from '../../../messaging/rules/rollout-policy/admission.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { RolloutPlan, StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import type { RouterVerdict } from '../../../node/server/fleet/rollouts/command-changes.js';
import { mayHaveHarmed, type Neighbour, withoutForeignHarm } from '../../../node/server/fleet/rollouts/foreign-harm.js';
import { nextStep } from '../../../node/server/fleet/rollouts/next-step.js';
import {
  earlyWith,
  type Participants,
  participantsOf,
  type Stage,
  withCanaries,
} from '../../../node/server/fleet/rollouts/participants.js';
import { conditionsWith } from '../../../node/server/fleet/rollouts/router-state.js';
import { judgeStage } from '../../../node/server/fleet/rollouts/stage-judge.js';
import { StageWatch } from '../../../node/server/fleet/rollouts/stage-watch.js';
import type { Progress } from '../../../node/server/fleet/routers/index.js';
import { firstStage, written } from '../../support/reports.js';

export const bakeMs = 60_000;
const timeoutMs = 120_000;
const lookEveryMs = 15_000;

/** Routers that are only their reports. A change is named by the config type of its program. Times count from 1970. */
export interface PlayedFleet {
  reports(nowMs: number): readonly Progress[];
  give(type: string, routers: readonly string[], nowMs: number): void;
  undo(type: string, nowMs: number): void;
}

export interface PlayedChange extends Omit<Stage, 'rollout'> {
  readonly type: string;
}

/** A model in which each config that is named like a router is that router's own. */
export function modelOf(all: readonly Entity[]): Stage['model'] {
  const entities = new Map(all.map((each) => [`${each.kind}/${each.id}`, each]));
  const routers = all.filter(({ kind }) => kind === 'router');
  return {
    get: (kind: string, id: string) => entities.get(`${kind}/${id}`),
    outcomeOf: () => undefined,
    referrers: (_kind: string, id: string, limit: number) =>
      entities.has(`router/${id}`) ? [entities.get(`router/${id}`)] : routers.slice(0, limit),
  } as unknown as Stage['model'];
}

export class PlayedRollout {
  readonly type: string;
  record: StagedRollout;
  plan: RolloutPlan;
  end: 'complete' | 'undo' | 'halt' | undefined;
  readonly #change: PlayedChange;
  readonly #fleet: PlayedFleet;
  #stage:
    | { readonly participants: Participants; readonly watch: StageWatch; readonly reached: Set<string> }
    | undefined;

  constructor(change: PlayedChange, fleet: PlayedFleet, record: Partial<StagedRollout>) {
    const { type, plan } = change;
    [this.type, this.plan, this.#change, this.#fleet] = [type, plan, change, fleet];
    this.record = {
      ...{ ...firstStage, id: type, title: type, bakeMs, drivers: ['ann'], drive: { timeoutMs, detach: true } },
      ...{ stage: 0, written: 0, stages: plan.stages.map(({ length }) => length) },
      reservation: { limit: plan.stages[0]?.length ?? 1, canaries: [], stopped: [] },
      ...record,
    };
  }

  /** The routers of the stages so far. */
  get reached(): ReadonlySet<string> {
    return this.#stage?.reached ?? new Set();
  }

  /** Forgets what is only in the memory of a leader. */
  changeLeader(nowMs: number): void {
    if (this.#stage !== undefined) this.#watch(nowMs);
  }

  /** Takes all steps that are due, and returns the time until the next look. */
  look(nowMs: number, all: readonly PlayedRollout[]): number {
    if (this.end !== undefined) return Infinity;
    if (nowMs < this.record.startedAt) return this.record.startedAt - nowMs;
    if (this.#stage === undefined) return this.#give(1, this.plan.stages[0] ?? [], nowMs, all);
    const { record: rollout, plan } = this;
    const { reports, harmed } = withoutForeignHarm(this.#fleet.reports(nowMs), this.#neighbours(nowMs, all));
    const { participants, watch } = this.#stage;
    const { judged, unheard } = judgeStage({ rollout, plan, model: this.#change.model }, participants, watch, {
      ...{ nowMs, at: nowMs, position: written, harmedByOthers: harmed, mayBeOnline: () => false },
      reports: new Map(reports.map((each) => [each.id, each])),
      verdictOf: (router) => verdictOf(router, this.type),
    });
    const step = nextStep(rollout, judged);
    switch (step.type) {
      case 'wait':
        // After the bake time, the leader prompts the routers, which answer at once.
        return unheard.length > 0 ? 1 : lookEveryMs;
      case 'write':
        return this.#give(step.stage, plan.stages[step.stage - 1] ?? [], nowMs, all);
      case 'add-canaries':
        this.record = { ...rollout, early: earlyWith(rollout, step.canaries) };
        this.plan = withCanaries(this.#change.plan, this.record.early);
        return this.#give(rollout.stage, idsOf(step.canaries), nowMs, all);
      case 'note-waiting':
        this.record = { ...rollout, waiting: step.waiting };
        return this.look(nowMs, all);
      case 'pass':
        this.record = { ...rollout, passed: rollout.stage, excused: step.progress.excused };
        return this.look(nowMs, all);
      default:
        this.end = step.type;
        this.record = { ...rollout, state: stateAfter[step.type], endedAt: nowMs };
        if (step.type === 'undo') this.#fleet.undo(this.type, nowMs);
        return Infinity;
    }
  }

  #give(stage: number, joining: readonly string[], nowMs: number, all: readonly PlayedRollout[]): number {
    const planned = this.plan.stages.flat();
    const conditions = conditionsWith(this.record, { planned, joining }, this.#fleet.reports(nowMs), []);
    this.record = { ...this.record, ...conditions, stage, written: stage, waiting: undefined };
    this.#watch(nowMs);
    this.#fleet.give(this.type, joining, nowMs);
    return this.look(nowMs, all);
  }

  #watch(nowMs: number): void {
    const { record: rollout, plan } = this;
    this.#stage = {
      participants: participantsOf({ rollout, plan, model: this.#change.model }, () => true),
      watch: new StageWatch('key', this.#fleet.reports(nowMs), { atMs: nowMs, position: written }),
      reached: new Set(plan.stages.slice(0, rollout.stage).flat()),
    };
  }

  #neighbours(nowMs: number, all: readonly PlayedRollout[]): readonly Neighbour[] {
    return all.flatMap(({ record, type, reached }) => {
      const types = new Set([type]);
      return type !== this.type && mayHaveHarmed(record, this.record, nowMs)
        ? { rollout: record, typesOn: (router: string) => (reached.has(router) ? types : undefined) }
        : [];
    });
  }
}

const stateAfter = { complete: 'completed', undo: 'undone', halt: 'running' } as const;

function verdictOf({ applied }: Progress, type: string): RouterVerdict {
  const [rejection, waiting] = [applied?.rejected[0], programOf(applied, type)?.waiting];
  if (applied?.position === null) return { state: 'pending' };
  if (rejection !== undefined) return { state: 'rejected', rejection, final: true };
  return waiting ? { state: 'waiting', until: waiting.until, types: [type] } : { state: 'applied' };
}
