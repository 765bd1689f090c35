/**
 * Plans how a change reaches the routers: at once or in stages, or not at all if the policy or an unfinished rollout forbids
 * it. It changes nothing, and prints nothing.
 */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import type { LostServices } from '../../../../messaging/rules/rollout/lost-services.js';
import { cutOffBy, lossText, lostServices } from '../../../../messaging/rules/rollout/lost-services.js';
import { overlapError } from '../../../../messaging/rules/rollout/report-verdict.js';
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { stageBeginnings } from '../../../../messaging/rules/rollout/windows.js';
import { idsOf, isWellIn } from '../../../../messaging/rules/rollout-policy/admission.js';
import { limitedRouters, routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import {
  repeatedChange,
  repetitionRefusal,
  skippedRouters,
} from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { configIdsOf } from '../../../../messaging/wire/kinds/config.js';
import { isDisabledRouter } from '../../../../messaging/wire/kinds/router.js';
import { windowsOf } from '../../../../messaging/wire/kinds/window.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { FailedChange } from '../../../../messaging/wire/schemas/stages.js';
import { settledRouters } from '../../../client/read-routers.js';
import { loadFiles } from '../../../contents/download.js';
import type { Step } from '../../reconcile/step.js';
import { blindSpotWarnings } from './blind-spots.js';
import { hasRouterToTestOn, impliedPolicy, stopRefusal } from './default-stages.js';
import { newRulesIn, withDeliveredRules } from './delivered-rules.js';
import type { Change } from './edit-plan.js';
import { lockRefusal, startRefusal } from './in-the-way.js';
import { atOnceRefusal, impactOf, mayServeManualFiles, planWithinPolicy, usesStages } from './policy.js';
import { firstConfigsError, nounOf } from './refusal-text.js';
import { planWithReturn } from './replace.js';
import type { RolloutState } from './rollout-state.js';
import { withoutRollouts } from './rollout-state.js';
import { type FleetChange, fleetOf } from './split-stages.js';
import type { Staging } from './stage-flags.js';
import type { StagePlan } from './stage-plan.js';
import { stageTypoRefusal } from './stage-selectors.js';

export interface DeliveryOptions {
  /** The stages that are asked for, if any. */
  readonly staging?: Staging | null;
  /**
   * Set if the writes come from a copy of a model. Its routers have run their configs before, so they may all get them at once.
   */
  readonly isCopy?: boolean | undefined;
  /** Whether an operator asks for another attempt at a change that has failed. */
  readonly retry?: boolean | undefined;
  /** The arguments of the command, which a remedy may quote. */
  readonly args?: readonly string[] | undefined;
}

export interface StagedWrite extends Staging {
  readonly steps: readonly Step[];
  readonly planned: StagePlan;
  readonly input: string;
  readonly retry: boolean;
  readonly allowRemoval?: readonly string[] | undefined;
  /** The id of the rollout that this write replaces. */
  readonly replaces?: string | undefined;
  /** When each stage can begin, if any has to wait for a window. */
  readonly beginsAt?: readonly number[] | undefined;
}

export interface Delivery {
  /** Absent if the change is written at once. */
  readonly staged?: StagedWrite;
  /** Why the change must not be written: the policy, an unfinished rollout, or required stages that cannot be planned. */
  readonly refusal?: QuorateError;
  /** The routers that a write without stages stops, if they are several. */
  readonly stopping?: readonly string[];
  readonly lostServices?: LostServices | undefined;
  /** Why stages that were asked for are not needed. */
  readonly note?: string;
  readonly warnings: readonly string[];
}

/**
 * Plans the delivery of a change. A refusal is returned in the plan instead of thrown, together with the warnings that explain
 * it.
 * @throws QuorateError if a request fails
 */
export async function planDelivery(
  state: RolloutState,
  change: Change,
  options: DeliveryOptions = {},
): Promise<Delivery> {
  const { client } = state;
  const { staging } = options;
  const { replacement } = change;
  const replaced = state.unfinished.find(({ rollout }) => rollout.id === replacement?.replaces);
  const { policy, unfinished } = withoutRollouts(state, replaced ? [replaced] : []);
  const locked = lockRefusal(unfinished, change);
  if (locked !== null) return refused(locked);
  const lost = lostServices(change);
  const withLoss = (plan: Delivery): Delivery =>
    lost === undefined ? plan : { ...plan, lostServices: lost, warnings: [lossText(lost), ...plan.warnings] };
  const isFlexible = staging?.isImplied === true && staging.isOptional === true && replacement === undefined;
  const isSmall = isFlexible && targetsOf(change).routers.length < 2;
  if (staging == null || change.steps.length === 0 || isSmall)
    return withLoss(await planAtOnce(state, change, options));

  const routers = withDisabledRefused(await expectedRouters(client, change), change);
  const blocked = startRefusal(unfinished, change, routers);
  const tested = new Set(
    unfinished.flatMap(({ rollout, details }) => details.stages[Math.max(1, rollout.stage) - 1] ?? []),
  );
  const fleet = { ...change, ...staging, routers, tested, at: staging.now ? undefined : state.leader.at };
  const input = {
    ...fleet,
    policy: staging.isImplied ? impliedPolicy(fleet, staging.bakeMs) : policy,
    retry: options.retry === true,
    mayWait: state.leader.gates.includes('leader-rollouts'),
  };
  const isWanted = isFlexible
    ? hasRouterToTestOn(fleet)
    : policy === null || replacement !== undefined || usesStages(input, { isBlocked: blocked !== null });
  if (!isWanted) return withLoss(await planAtOnce(state, change, options, routers));
  const slip = stageTypoRefusal({ ...fleet, policy });
  if (slip !== null) return refused(slip);
  const failures = replacement?.failures ?? (await readFailures(state));
  try {
    const holders = replacement && [...replacement.holders, ...replacement.inherited.map(({ router }) => router)];
    const attempt = { ...input, failures, holders };
    const planned = planWithReturn(attempt) ?? planWithinPolicy(attempt);
    if (planned === null && replaced) throw overlapError(replaced.rollout);
    if (planned !== null) {
      if (blocked !== null) throw blocked;
      const staged = {
        ...staging,
        steps: change.steps,
        input: change.input,
        retry: input.retry,
        allowRemoval: change.allowRemoval,
        planned,
        replaces: replacement?.replaces,
        beginsAt: stageStartTimes(planned, fleet),
      };
      const warnings = [
        ...(policy === null ? stageWarnings(planned, routers) : []),
        ...blindSpotWarnings(
          planned.plan.stages,
          { stages: planned.awaited ? 0 : staging.sizes.length, bakeMs: staging.bakeMs },
          routers,
        ),
      ];
      return withLoss({ staged, warnings });
    }
  } catch (error) {
    if (error instanceof QuorateError) return refused(error);
    throw error;
  }
  const note = 'No stages: the change concerns no router that has connected and stays in service.';
  return withLoss({ ...(await planAtOnce(state, change, options, routers)), note });
}

function stageStartTimes({ plan }: StagePlan, { after, routers, bakeMs, at }: FleetChange & Pick<Staging, 'bakeMs'>) {
  const [entities, { isOnline }] = [routersById(after), fleetOf(routers)];
  const windows = plan.stages.map((ids) => ids.filter(isOnline).map((id) => windowsOf(entities.get(id))));
  return at === undefined ? undefined : stageBeginnings(windows, bakeMs, at);
}

const refused = (refusal: QuorateError): Delivery => ({ refusal, warnings: [] });

/** Reads the routers as they will be with their new delivered rules, because one change may add both a rule and its config. */
async function expectedRouters(client: ApiClient, change: Change, only?: string): Promise<readonly RouterView[]> {
  await loadFiles(client, [...new Set(newRulesIn(change).values())]);
  return withDeliveredRules(await settledRouters(client, only), change);
}

/**
 * Marks disabled routers as refused, because they cannot come online to test a change. A new leader lists a disabled router as
 * merely offline until the router contacts it.
 */
function withDisabledRefused(routers: readonly RouterView[], { before }: Change): readonly RouterView[] {
  const held = routersById(before);
  const refused = new QuorateError('access-denied', 'the router is disabled').toWire();
  return routers.map((view) => (!view.online && isDisabledRouter(held.get(view.id)) ? { ...view, refused } : view));
}

async function readFailures({ client, leader, isOverride }: RolloutState): Promise<readonly FailedChange[]> {
  if (isOverride || (leader.lastRollout ?? leader.rollout) === undefined) return [];
  return (await client.request('rollout.get', {})).rollout?.failures ?? [];
}

/** For a cluster without a policy: warns about the risks in these stages that a policy would refuse. */
function stageWarnings({ plan, repeated, stopped }: StagePlan, routers: readonly RouterView[]): readonly string[] {
  const fleet = fleetOf(routers);
  const skipped = skippedRouters(repeated, plan.stages, isWellIn(fleet));
  const silent = stopped.filter((id) => !fleet.isOnline(id));
  return [
    ...naming(skipped, (names) => `this change failed on ${names}, now offline or unhealthy; it risks another router`),
    ...naming(silent, (names) => `this stops ${names}; an offline router may still serve, and no stage can notice`),
  ];
}

async function planAtOnce(
  state: RolloutState,
  change: Change,
  { retry, args, staging, isCopy }: DeliveryOptions,
  known?: readonly RouterView[],
): Promise<Delivery> {
  const { client, leader, policy, defaultStages: sizes } = state;
  const { before, after } = change;
  const failures = policy?.retry === 'manual' ? await readFailures(state) : [];
  const repetition = repetitionRefusal(repeatedChange(failures, change), { policy, retry });
  if (repetition !== null) return refused(repetition);
  const limit = policy?.allowance.limit ?? Infinity;
  const firsts = configuredRouters(after);
  for (const id of configuredRouters(before)) firsts.delete(id);
  const limited = [...limitedRouters(change), ...cutOffBy(change)];
  if (limited.length === 0 && firsts.size === 0) return { warnings: [] };
  // Stages apply to `create` and `import` too, but those commands have no steps that could be staged.
  const missed = change.steps.length === 0 && !isCopy ? staging : null;
  // A leader that is still finding out which routers are online delays only a write that depends on the answer.
  const isDecisive =
    policy === null ? limited.length > 1 || (missed && firsts.size > 1) : limited.length > 0 || firsts.size > limit;
  if (!isDecisive && (await client.request('routers.list', { limit: 1 })).provisional) return { warnings: [] };
  const [only, other] = new Set([...limited, ...firsts, ...targetsOf(change).routers]);
  const routers = known ?? (await expectedRouters(client, change, other === undefined ? only : undefined));
  const impact = impactOf({ ...change, policy, routers });
  const refusal = policy
    ? atOnceRefusal(impact, { ...change, policy, routers, args, cluster: leader.cluster })
    : sizes && stopRefusal({ ...change, routers, sizes });
  if (refusal) return refused(refusal);
  // The loss of services has a warning of its own.
  const stopped = [...new Set(impact.stopped).difference(new Set(cutOffBy(change)))];
  const stopping = stopped.length < 2 ? [] : stopped;
  const running = routers.flatMap((view) => (firsts.has(view.id) && mayServeManualFiles(view) ? view.id : []));
  if (missed && running.length > (policy ?? impliedPolicy({ ...change, ...missed, routers })).allowance.limit)
    return refused(firstConfigsError(running));
  const given = routers.filter(({ id }) => targetsOf(change).newDataOf(id).length > 0);
  const away = given.some(({ online }) => online) ? [] : idsOf(given);
  const stops = `this STOPS ${stopping.length} ${nounOf(stopping, routers)}s`;
  const gives = `this gives ${running.length} running routers`;
  const warnings = [
    ...naming(
      away,
      (names) => `no online router gets the new data; it stays untested until a router comes back online: ${names}`,
    ),
    ...naming(stopping, (names) => `${stops} (${names}): they are disabled, deleted or left without a config`),
    ...naming(
      running.length > limit ? running : [],
      (names) => `${gives} (${names}) their first config at once; \`quorate apply\` can do that in stages`,
    ),
  ];
  return { stopping, warnings };
}

const configuredRouters = (model: Change['after']): Set<string> =>
  new Set(model.flatMap((each) => (each.kind === 'router' && configIdsOf(each).length > 0 ? each.id : [])));

const naming = (ids: readonly string[], sentence: (names: string) => string): readonly string[] =>
  ids.length === 0 ? [] : [sentence(namesText(ids, ids.length))];
