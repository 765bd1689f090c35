/** Verbs about routers and rollouts. */

import { stagedSizeRefusal } from '../../../../messaging/rules/model/large-data.js';
import { parsePartId } from '../../../../messaging/wire/identifiers.js';
import type { ApiParsedParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { RolloutPlan } from '../../../../messaging/wire/schemas/stages.js';
import { type RequestContext, readBarrier } from '../../../member/callers/requests.js';
import { changesBack, firstOf } from '../../changes/past-changes.js';
import type { Context } from '../../context/index.js';
import type { BaselineBarrier } from '../../leader/baseline-barrier.js';
import { CompletedPartsReader } from '../../rollouts/completed-parts.js';
import { ConfigHistory } from '../../rollouts/config-history.js';
import type { ReportCounter } from '../../rollouts/report-counter.js';
import { RolloutTimer } from '../../rollouts/rollout-timer.js';
import { runningConfigs, withVerdicts } from '../../rollouts/running-configs.js';
import type { LeaderContext, StagedRollouts } from '../../rollouts/staged-rollouts.js';
import { missingView } from '../../routers/index.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';
import type { Writer } from './writer.js';

export function routerVerbs({ storage, clock }: Context, { replica, routerService }: Serving, counter: ReportCounter) {
  const history = new ConfigHistory(storage, () => clock.monotonicMs());

  /** Leaves out the routers of which the leader has no record, and that are disabled or not in the model. */
  function viewsOf(ids: readonly string[], after = '', limit = Infinity): readonly RouterView[] {
    const service = routerService();
    const missing = new Set(service.roster.missing());
    const viewOf = (id: string) =>
      missing.has(id) ? [missingView(id)] : service.routers(idBefore(id), 1).filter((view) => view.id === id);
    const later = ids.filter((id) => id > after).sort();
    return [...later.values().flatMap(viewOf).take(limit)];
  }

  async function listConfigs({ after, limit, configs = {} }: ApiParsedParams<'routers.list'>) {
    await readBarrier(replica());
    const { router, change, concerned } = configs;
    const command = change && (await counter.reachOf(change));
    const named = router === undefined ? concerned && command?.reach.now()?.routers : [router];
    const views = named ? viewsOf([...named], after, limit + 1) : routerService().routers(after, limit + 1, true);
    const { rows, last } = await runningConfigs(history, views.slice(0, limit), configs, command);
    const more = last !== views.at(-1)?.id;
    return { routers: [], more, configs: { rows, last } };
  }

  async function judged(page: ApiResult<'routers.list'>): Promise<ApiResult<'routers.list'>> {
    const routers = await withVerdicts(history, page.routers);
    return { ...page, routers, more: page.more || routers.length < page.routers.length };
  }

  return {
    'routers.list': (params) => {
      if (params.configs !== undefined) return listConfigs(params);
      const service = routerService();
      const { after, limit } = params;
      const page = () => {
        const routers = service.routers(after, limit + 1, params.missing);
        const provisional = !service.reports.presence.requests.isSettled || undefined;
        return { routers: routers.slice(0, limit), more: routers.length > limit, provisional };
      };
      return params.verdicts ? judged(page()) : page;
    },
    'routers.rollout': async (params) => {
      await readBarrier(replica());
      return counter.summarize(routerService().reports, params);
    },
    'routers.rejections': () => counter.rejections(routerService().reports),
    'routers.retry': ({ routers }) => ({ asked: routerService().reports.retry(routers) }),
  } satisfies Partial<ApiHandlers>;
}

/** A text that sorts just before this id, with no id in between. */
const idBefore = (id: string): string =>
  `${id.slice(0, -1)}${String.fromCharCode(id.charCodeAt(id.length - 1) - 1)}\x7f`;

/** The timer acts for the leader as these verbs do for a client. */
export function rolloutVerbs(
  context: Context,
  { replica, routerService }: Serving,
  { policy, schemas, deployGuard, currentGuard, messageOf, write }: Writer,
  counter: ReportCounter,
  { stagedRollouts, barrier }: { readonly stagedRollouts: StagedRollouts; readonly barrier: BaselineBarrier },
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

  const rolloutTimer = new RolloutTimer(context, async () => {
    if (barrier.isOpen) await stagedRollouts.attend((from) => leading({ from }));
  });

  function refuseLargeData(plan: RolloutPlan): void {
    const payloadBytesMax = context.connections.service.info?.max_payload ?? Infinity;
    const refusal = stagedSizeRefusal(plan, (id) => context.storage.model.get('config', id), payloadBytesMax);
    if (refusal !== undefined) throw refusal;
  }

  const completedParts = new CompletedPartsReader(context.storage);
  /** A later run continues a change in parts, and may have another message. */
  async function messageOfSeries(id: string): Promise<string | undefined> {
    const series = parsePartId(id)?.series;
    return series && (await firstOf(changesBack(context.storage.model, { requestText: series })))?.message;
  }

  const verbs = {
    'rollout.start': async (params, context) => {
      const plan = context.isDeployKey ? (await currentGuard()).plan(params.plan) : params.plan;
      const message = (await messageOfSeries(params.id)) ?? messageOf(context);
      refuseLargeData(plan);
      return stagedRollouts.start(leading(context), { ...params, plan, ...(message !== undefined && { message }) });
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
      return params.policy ? { ...view, policy: policy.view() } : view;
    },
    'rollout.set-policy': (params, context) => policy.set(replica(), params.policy, context),
  } satisfies Partial<ApiHandlers>;
  return { verbs, rolloutTimer };
}
