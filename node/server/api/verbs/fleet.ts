/** Verbs about routers and rollouts. */

import { stagedSizeRefusal } from '../../../../messaging/rules/model/large-data.js';
import { jsonBytes, upTo } from '../../../../messaging/util/json-size.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiParsedParams } from '../../../../messaging/wire/schemas/api.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { RolloutPlan } from '../../../../messaging/wire/schemas/stages.js';
import { type RequestContext, readBarrier } from '../../../member/callers/requests.js';
import { storedPlanOf } from '../../../model/index.js';
import type { BaselineBarrier } from '../../cluster/leader/baseline-barrier.js';
import type { Context } from '../../context/index.js';
import type { ConfigHistory } from '../../fleet/rollouts/config-history.js';
import { runningConfigs, withVerdicts } from '../../fleet/rollouts/configs-answer.js';
import { givenPlan } from '../../fleet/rollouts/read-plan.js';
import type { ReportCounter } from '../../fleet/rollouts/report-counter.js';
import type { LeaderContext } from '../../fleet/rollouts/rollout-steps.js';
import { lookEveryMs, RolloutTimer } from '../../fleet/rollouts/rollout-timer.js';
import type { StagedRollouts } from '../../fleet/rollouts/staged-rollouts.js';
import { whyNotInspectable } from '../../fleet/routers/index.js';
import { pageBytesMax } from '../../limits/answers.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';
import type { Writer } from './writer.js';

export function routerVerbs({ replica, routerService }: Serving, counter: ReportCounter, history: ConfigHistory) {
  async function listConfigs({ after = '', limit, configs = {} }: ApiParsedParams<'routers.list'>) {
    await readBarrier(replica());
    const { router, change, concerned } = configs;
    const command = change && (await counter.reachOf(change));
    const named = router === undefined ? concerned && command?.reach.now()?.routers : [router];
    const service = routerService();
    const later = named && [...named].filter((id) => id > after && service.has(id));
    const ids = later ? later.sort() : service.idsAfter(after, limit + 1, true);
    const { rows, last } = await runningConfigs(history, service.viewsOf(ids.slice(0, limit)), configs, command);
    return { routers: [], more: last !== ids.at(-1), configs: { rows, last } };
  }

  function listRouters({ after = '', limit, missing = false, verdicts }: ApiParsedParams<'routers.list'>) {
    const service = routerService();
    const ids = service.idsAfter(after, limit + 1, missing);
    const provisional = !service.reports.presence.requests.isSettled || undefined;
    const pageOf = (routers: RouterView[]) => ({ routers, more: routers.at(-1)?.id !== ids.at(-1), provisional });
    const views = service.viewsOf(ids.slice(0, limit));
    return verdicts ? withVerdicts(history, views).then(pageOf) : () => pageOf(upTo(pageBytesMax, views, jsonBytes));
  }

  return {
    'routers.list': (params) => (params.configs === undefined ? listRouters(params) : listConfigs(params)),
    'routers.rollout': async (params) => {
      await readBarrier(replica());
      return counter.summarize(routerService().reports, params);
    },
    'routers.rejections': () => counter.rejections(routerService().reports),
    'routers.inspect': async ({ router: id }, { from }) => {
      await readBarrier(replica());
      const viewOf = (): RouterView => {
        const [view] = routerService().viewsOf([id]);
        if (view !== undefined) return view;
        throw new QuorateError(
          'not-found',
          `the router ${id} has never connected, and is not enabled in the model`,
          'See `quorate routers`.',
        );
      };
      const obstacle = whyNotInspectable(viewOf());
      const inspection = obstacle ? undefined : await routerService().inspections.ask(id, from);
      const router = viewOf();
      const { rows } = await runningConfigs(history, [router], { router: id }, undefined);
      return { router, configs: rows, inspection, unanswered: inspection ? undefined : (obstacle ?? 'timeout') };
    },
    'routers.retry': ({ routers }) => ({ asked: routerService().reports.retry(routers) }),
  } satisfies Partial<ApiHandlers>;
}

/** The timer acts for the leader as these verbs do for a client. */
export function rolloutVerbs(
  context: Context,
  { replica, routerService }: Serving,
  { policy, changeGuard, references, schemas, deployGuard, currentGuard, messageOf, write }: Writer,
  { counter, history }: Pick<LeaderContext, 'counter' | 'history'>,
  { stagedRollouts, barrier }: { readonly stagedRollouts: StagedRollouts; readonly barrier: BaselineBarrier },
) {
  const leading = (
    request: Pick<RequestContext, 'from' | 'overridePolicy' | 'isDeployKey' | 'now'>,
  ): LeaderContext => ({
    replica: replica(),
    reports: routerService().reports,
    counter,
    history,
    viewsOf: (ids) => routerService().viewsOf(ids),
    schemas,
    write: async (command) => write(request.isDeployKey ? deployGuard.command(command) : command, true),
    by: request.from,
    policy,
    overridesPolicy: policy.isOverridden(request),
    isNow: request.now === true,
  });

  const rolloutTimer = new RolloutTimer(context, () =>
    barrier.isOpen
      ? [
          ...stagedRollouts.timerJobs((from) => leading({ from })),
          ['policy', () => policy.noteApplied(replica()).then(() => lookEveryMs)] as const,
        ]
      : [],
  );

  function refuseUndeliverable(plan: RolloutPlan): void {
    const payloadBytesMax = context.connections.service.info?.max_payload ?? Infinity;
    const refusal =
      references.refusalOf(plan.writes) ??
      stagedSizeRefusal(plan, (id) => context.storage.model.get('config', id), payloadBytesMax);
    if (refusal !== undefined) throw refusal;
  }

  async function planOf(given: Parameters<typeof givenPlan>[1], isDeployKey = false): Promise<RolloutPlan> {
    if (given.storedPlan !== undefined) await readBarrier(replica());
    const plan = await givenPlan(context.storage.model, given);
    const guarded = isDeployKey ? (await currentGuard()).plan(plan) : plan;
    // The guard normally drops the tags that only an administrator may write. It cannot edit a stored plan, so check that plan
    // instead.
    if (given.storedPlan !== undefined && isDeployKey) deployGuard.checkDriving(plan.writes, true);
    return guarded;
  }

  const verbs = {
    'rollout.start': async ({ plan: inline, storedPlan, ...params }, context) => {
      const plan = await planOf({ plan: inline, storedPlan }, context.isDeployKey);
      const message = messageOf(context);
      refuseUndeliverable(plan);
      if (!stagedRollouts.has(params.id)) await changeGuard.checkPlan(context, plan, params.allowRemoval);
      return stagedRollouts.start(
        leading(context),
        { ...params, plan, ...(message !== undefined && { message }) },
        storedPlan,
      );
    },
    'rollout.advance': async (params, context) => {
      if (context.isDeployKey)
        (await currentGuard()).checkDriving(await stagedRollouts.plannedWrites(params.id), false);
      return stagedRollouts.advance(leading(context), params).finally(() => rolloutTimer.wake(params.id));
    },
    'rollout.pause': async (params, context) => {
      if (context.isDeployKey)
        (await currentGuard()).checkDriving(await stagedRollouts.plannedWrites(params.id), false);
      return stagedRollouts.pause(leading(context), params);
    },
    'rollout.end': async (params, context) => {
      if (context.isDeployKey)
        (await currentGuard()).checkDriving(await stagedRollouts.plannedWrites(params.id), params.as === 'undone');
      return stagedRollouts.end(leading(context), params);
    },
    'rollout.get': async (params, context) => {
      const view = await stagedRollouts.view(leading(context), params);
      return params.policy ? { ...view, policy: policy.view() } : view;
    },
    'rollout.plan': async ({ id }) => {
      await readBarrier(replica());
      return () => ({ plan: storedPlanOf(context.storage.model, id) ?? null });
    },
    'rollout.set-policy': (params, context) => policy.set(replica(), params.policy, context),
  } satisfies Partial<ApiHandlers>;
  return { verbs, rolloutTimer };
}
