/** A stage of a rollout on a fleet in memory, judged on injected time. Each letter is a router. */
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import type { Applied, Rejection } from '../../../../../../messaging/wire/schemas/rollout.js';
import type { PlannedWrite, StagedRollout } from '../../../../../../messaging/wire/schemas/stages.js';
import { type RouterVerdict, stateAt } from '../../../../../../node/server/fleet/rollouts/command-changes.js';
import { nextStep } from '../../../../../../node/server/fleet/rollouts/next-step.js';
import { participantsOf, type Stage } from '../../../../../../node/server/fleet/rollouts/participants.js';
import { conditionsWith } from '../../../../../../node/server/fleet/rollouts/router-state.js';
import { judgeStage } from '../../../../../../node/server/fleet/rollouts/stage-judge.js';
import { StageWatch } from '../../../../../../node/server/fleet/rollouts/stage-watch.js';
import type { Progress } from '../../../../../../node/server/fleet/routers/index.js';
import { firstStage, written } from '../../../../../support/reports.js';

export const timeoutMs = 10_000;

/**
 * The routers that are in each state. `same`: its files stay the same. `retrying`: it does not say if it gives up.
 * `silent`: it is offline without a goodbye. `unchecked`: an agent whose rules have no `health`. `older`: an agent of 0.12.0
 * that reports no health.
 */
export type Fleet = Partial<
  Record<
    | 'sick'
    | 'unverified'
    | 'reverts'
    | 'offline'
    | 'silent'
    | 'unheard'
    | 'pending'
    | 'restarted'
    | 'rejects'
    | 'retrying'
    | 'same'
    | 'unhandled'
    | 'unchecked'
    | 'uncheckedSite'
    | 'older'
    | 'mute',
    string
  >
>;

export interface Given
  extends Partial<Record<'stages' | 'staged' | 'sites' | 'retired' | 'disables' | 'failedOn' | 'allowed', string>> {
  /** The fleet when the rollout starts, and when its current stage begins. */
  readonly start?: Fleet;
  readonly atStage?: Fleet;
  readonly rollout?: Partial<StagedRollout>;
}

const restart = { cause: 'restarted' } as Progress['ended'][number];

function reportsOf(ids: readonly string[], fleet: Fleet, sites: string, nowMs = 0): Progress[] {
  return ids.flatMap((id) => {
    const is = (state: keyof Fleet): boolean => fleet[state]?.includes(id) === true;
    const [state] = (['rejects', 'retrying', 'reverts', 'unverified'] as const).filter(is);
    const reason = state === 'reverts' ? 'down' : `bad at ${nowMs}`;
    const outcome = {
      reason,
      final: state === 'rejects' || state === 'unverified',
      reverted: state === 'reverts',
      unverified: state === 'unverified',
    };
    const rejected: Rejection[] = state === undefined ? [] : [{ kind: 'config', id: 'web', version: 2, ...outcome }];
    const applied: Applied = {
      ...{ position: is('pending') ? null : written, rejected, rejectedCount: rejected.length },
      configTypes: is('unhandled') ? [] : ['web', 'site'],
      unchanged: is('same') ? [sites === '' ? 'web' : 'site'] : [],
      health: is('unchecked') || is('older') ? undefined : { healthy: !is('sick'), reason: 'down' },
      ignoresOtherTypes: is('unchecked') || is('uncheckedSite') || is('older'),
      uncheckedTypes: is('unchecked') ? ['web', 'site'] : undefined,
      ...(is('uncheckedSite') && {
        programs: [
          { types: ['web'], health: { healthy: true } },
          { types: ['site'], unchecked: true },
        ],
      }),
    };
    const [presence, ended] = [
      is('offline') || is('silent') ? 'offline' : 'online',
      is('restarted') ? [restart] : [],
    ] as const;
    return is('unheard')
      ? []
      : {
          id,
          position: written,
          applied: readReport(applied),
          presence,
          isSilent: is('silent'),
          ended,
          heardAt: is('mute') ? 0 : nowMs,
        };
  });
}

function verdictOf(router: Progress): RouterVerdict {
  const [state, rejection] = [stateAt(written, router), router.applied?.rejected[0]];
  return rejection && state === 'applied'
    ? { state: 'rejected', rejection, final: rejection.final || undefined }
    : { state };
}

/** All routers get the shared config `web`, and those in `sites` a config of their own too. `z` gets nothing. */
export function stageOf(given: Given = {}) {
  const { stages: layout = 'a bc de', sites = '', retired = '', disables = '', failedOn = '', start = {} } = given;
  const stages = layout.split(' ').map((stage) => [...stage]);
  const planned = stages.flat();
  const [ids, current] = [[...planned, 'z'], given.rollout?.stage ?? 1];
  const write = (kind: string, id: string, spec: Record<string, unknown>): PlannedWrite =>
    ({
      stage: stages.length,
      type: 'updated',
      kind,
      id,
      patch: { spec, tags: id === given.allowed ? { 'allow-unchecked': 'true' } : {} },
      shared: id === 'web',
    }) as PlannedWrite;
  const writes = [
    ...['web', ...sites].map((id) => write('config', id, { data: {} })),
    ...[...disables].map((id) => write('router', id, { disabled: true })),
  ];
  const model = {
    get: (kind: string, id: string) => ({
      ...{ kind, id, name: id, tags: retired.includes(id) ? { 'quorate.retired': '' } : {} },
      spec: {
        type: id === 'web' ? 'web' : 'site',
        configs: ['web', id],
        next: given.staged && { data: {}, routers: [...given.staged] },
      },
    }),
    outcomeOf: () => undefined,
    referrers: () => [],
  } as unknown as Stage['model'];
  let rollout: StagedRollout = {
    ...firstStage,
    ...{ drivers: ['ann'], drive: { timeoutMs, detach: true }, reservation: { limit: 1, canaries: [], stopped: [] } },
    repeats: { hashes: [], message: '', failedOn: [...failedOn], reached: [] },
    ...given.rollout,
    ...{ stages: stages.map(({ length }) => length), stage: 0 },
  };
  for (const [at, joining] of stages.slice(0, current).entries()) {
    const reports = reportsOf(ids, at > 0 && at + 1 === current ? (given.atStage ?? start) : start, sites);
    rollout = {
      ...rollout,
      ...conditionsWith(rollout, { planned, joining }, reports, [...failedOn]),
      stage: at + 1,
      written: at + 1,
    };
  }
  const stage = { rollout, plan: { stages, writes }, model };
  const watch = new StageWatch('key', reportsOf(ids, start, sites), { atMs: 0, position: written });
  const participants = participantsOf(stage, () => true);
  /** Routers are as they were at the start, unless `now` says otherwise. */
  return (nowMs: number, now: Fleet = {}) => {
    const fleet = { ...start, ...now };
    const reports = new Map(reportsOf(ids, fleet, sites, nowMs).map((each) => [each.id, each]));
    const mayBeOnline = (id: string): boolean => fleet.unheard?.includes(id) === true;
    const seen = { reports, verdictOf, mayBeOnline, nowMs, position: written };
    const { judged, unheard } = judgeStage(stage, participants, watch, seen);
    return { ...judged.progress, unheard, failedOn: judged.failedOn, step: nextStep(rollout, judged) };
  };
}
