/** Verbs about routers and rollouts. */

import { parsePartId } from '../../../../messaging/wire/identifiers.js';
import { type RequestContext, readBarrier } from '../../../member/callers/requests.js';
import type { Context } from '../../context/index.js';
import { CompletedPartsReader } from '../../rollouts/completed-parts.js';
import type { ReportCounter } from '../../rollouts/report-counter.js';
import { RolloutTimer } from '../../rollouts/rollout-timer.js';
import type { LeaderContext, StagedRollouts } from '../../rollouts/staged-rollouts.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';
import type { Writer } from './writer.js';

export function routerVerbs({ replica, routerService }: Serving, counter: ReportCounter) {
  return {
    'routers.list': (params) => {
      const service = routerService();
      const { after, limit } = params;
      return () => {
        const routers = service.routers(after, limit + 1, params.missing);
        const provisional = !service.reports.presence.requests.isSettled || undefined;
        return { routers: routers.slice(0, limit), more: routers.length > limit, provisional };
      };
    },
    'routers.rollout': async (params) => {
      await readBarrier(replica());
      return counter.summarize(routerService().reports, params);
    },
    'routers.rejections': () => counter.rejections(routerService().reports),
    'routers.retry': ({ routers }) => ({ asked: routerService().reports.retry(routers) }),
  } satisfies Partial<ApiHandlers>;
}

/** The timer acts for the leader as these verbs do for a client. */
export function rolloutVerbs(
  context: Context,
  { replica, routerService }: Serving,
  { gates, policy, schemas, deployGuard, currentGuard, write }: Writer,
  counter: ReportCounter,
  stagedRollouts: StagedRollouts,
) {
  const leading = (request: Pick<RequestContext, 'from' | 'overridePolicy' | 'isDeployKey'>): LeaderContext => ({
    replica: replica(),
    reports: routerService().reports,
    counter,
    schemas,
    write: async (command) => write(request.isDeployKey ? deployGuard.command(command) : command, true),
    by: request.from,
    policy,
    overridesPolicy: policy.isOverridden(request),
  });

  const rolloutTimer = new RolloutTimer(context, () => stagedRollouts.attend((from) => leading({ from })));

  const completedParts = new CompletedPartsReader(context.storage);
  const verbs = {
    'rollout.start': async (params, context) => {
      const plan = context.isDeployKey ? (await currentGuard()).plan(params.plan) : params.plan;
      return stagedRollouts.start(leading(context), { ...params, plan });
    },
    'rollout.advance': async (params, context) => {
      if (context.isDeployKey) (await currentGuard()).checkDriving(stagedRollouts.plannedWrites(), false);
      return stagedRollouts.advance(leading(context), params);
    },
    'rollout.end': async (params, context) => {
      if (context.isDeployKey)
        (await currentGuard()).checkDriving(stagedRollouts.plannedWrites(), params.as === 'undone');
      return stagedRollouts.end(leading(context), params);
    },
    'rollout.get': async (params, context) => {
      const found = await stagedRollouts.view(leading(context), params);
      const series = params.series ?? (params.details ? parsePartId(found.rollout?.id ?? '')?.series : undefined);
      const view = series === undefined ? found : { ...found, completedParts: await completedParts.of(series) };
      return params.policy && gates.isRaised('rollout-policy') ? { ...view, policy: policy.view() } : view;
    },
    'rollout.set-policy': (params, context) => policy.set(replica(), params.policy, context),
  } satisfies Partial<ApiHandlers>;
  return { verbs, rolloutTimer };
}
