/** Plans a change that is too large for one rollout as a series of rollouts, each with its own canary. */

import { isTroubled } from '../../../messaging/rules/rollout/reports.js';
import type { StageSize } from '../../../messaging/rules/rollout/stage-sizes.js';
import { trialsIn, uncheckedRouters } from '../../../messaging/rules/rollout/unchecked.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { byText } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { newPartId, newSeries } from '../../../messaging/wire/identifiers.js';
import { settledRouters } from '../../model-access/read-routers.js';
import { startRollout } from '../drive/start.js';
import type { Change } from './edit-plan.js';
import { lostServices } from './lost-services.js';
import {
  type Delivery,
  type DeliveryOptions,
  planDelivery,
  type RolloutState,
  type StagedWrite,
  type Staging,
} from './plan-delivery.js';
import { abandonedSeries, type BegunSeries, seriesContinuedBy, stoppedSeries } from './series.js';
import { splitChange } from './split-change.js';
import { fleetOf } from './split-stages.js';
import { assignStages, placeSteps, stagedRouters } from './stage-plan.js';

export interface Part {
  readonly change: Change;
  readonly staged: StagedWrite;
}

export interface Series extends BegunSeries {
  /** The parts that are left. */
  readonly parts: readonly Part[];
}

export interface SeriesPlan extends Delivery {
  /** If present, `staged` is that of the first part. */
  readonly series?: Series;
}

/**
 * Like {@link planDelivery}. Every part is judged before the first is written.
 * @param input the same for each run of one command
 */
export async function planInParts(
  state: RolloutState,
  change: Change,
  options: DeliveryOptions,
  input: string,
): Promise<SeriesPlan> {
  const { staging } = options;
  const whole = await planDelivery(state, change, options);
  if (change.replacement && whole.refusal?.code === 'too-large') {
    const remedy =
      'A change in parts cannot replace a rollout. Run `quorate rollout abort`, and then this command again.';
    const warnings = [...whole.warnings, ...(await abandonedSeries(state))];
    return { ...whole, warnings, refusal: new QuorateError('too-large', whole.refusal.message, remedy) };
  }
  if (!staging || change.steps.length === 0) return whole;
  const maySplit = !staging.detach && staging.untilStage === undefined && !change.replacement;
  const begun = maySplit ? await seriesContinuedBy(state, input, change.steps) : undefined;
  const isTooLarge = maySplit && whole.refusal?.code === 'too-large';
  const isOtherChange = begun === undefined && !input.startsWith('undo ') && (whole.staged || isTooLarge);
  const earlier = isOtherChange ? await abandonedSeries(state) : [];
  const inParts =
    begun !== undefined || isTooLarge
      ? await planSeries(state, change, { ...options, staging }, begun ?? { id: newSeries(input), done: 0 })
      : null;
  const plan =
    inParts ?? (isTooLarge && whole.refusal ? { ...whole, refusal: unsplittable(whole.refusal, change) } : whole);
  const staying = plan.refusal && begun ? await stoppedSeries(state, begun) : [];
  return { ...plan, warnings: [...plan.warnings, ...earlier, ...staying] };
}

/** Null if the change cannot be split. */
async function planSeries(
  state: RolloutState,
  change: Change,
  options: DeliveryOptions & { readonly staging: Staging },
  begun: BegunSeries,
): Promise<SeriesPlan | null> {
  const { staging } = options;
  const { policy } = state;
  const fleet = fleetOf(await settledRouters(state.client));
  const { isOnline, isInService, appliedOf } = fleet;
  const unchecked = uncheckedRouters(trialsIn(change, fleet));
  const counted = new Set(policy?.allowance.used.map(({ router }) => router));
  const changes = splitChange({
    change,
    sizes: staging.sizes,
    mayBeCanary: (id) =>
      isOnline(id) && appliedOf(id) !== undefined && !isTroubled(appliedOf(id)) && !unchecked.has(id),
    needsCanary: policy ? isInService : isOnline,
    goesFirst: (id) => counted.has(id),
  });
  if (changes === null) return null;
  // Each part waits for the bake time, so the allowance is free again when the next part starts.
  const later = { ...state, policy: policy && { ...policy, allowance: { ...policy.allowance, used: [] } } };
  const parts: Part[] = [];
  const warnings = new Set<string>();
  for (const [at, part] of changes.entries()) {
    const isFirst = begun.done + at === 0;
    const sizes = isFirst ? staging.sizes : withOwnCanary(staging.sizes, part, isOnline);
    const plan = await planPart(
      at === 0 ? state : later,
      part,
      { ...options, staging: { ...staging, sizes, isOptional: false } },
      isFirst,
    );
    if (plan.staged === undefined) return plan;
    parts.push({ change: part, staged: plan.staged });
    for (const warning of plan.warnings) warnings.add(warning);
  }
  const lost = lostServices(change.before, change.after);
  return { staged: parts[0]?.staged, series: { ...begun, parts }, lostServices: lost, warnings: [...warnings] };
}

/** Returns stages or a refusal. Unless it `needsCanary`, a part without an online router is judged as a write without stages. */
async function planPart(
  state: RolloutState,
  part: Change,
  options: DeliveryOptions & { readonly staging: Staging },
  needsCanary: boolean,
): Promise<Delivery> {
  const placed = placeSteps(part);
  const routers = [...new Set(placed.flatMap(({ concerned }) => [...concerned]))].sort(byText);
  const isAway = !routers.some(fleetOf(await settledRouters(state.client)).isOnline);
  const atOnce = isAway && !needsCanary ? await planDelivery(state, part, { ...options, staging: null }) : undefined;
  const plan = atOnce && !atOnce.refusal ? atOnce : await planDelivery(state, part, options);
  if (plan.staged ?? plan.refusal) return plan;
  const stages = [routers];
  const planned = {
    plan: { stages, writes: assignStages(placed, stages) },
    unstaged: [],
    unable: [],
    unhealthy: [],
    stopped: [],
  };
  const { steps, input } = part;
  return {
    ...plan,
    staged: { ...options.staging, steps, input, planned, retry: options.retry === true, isUnwatched: true },
  };
}

/** For example `part 2 of 3`. @param at counts only the parts that are left */
export const partName = ({ done, parts }: Series, at: number): string =>
  `part ${done + at + 1} of ${done + parts.length}`;

export const writesFrom = ({ parts }: Series, at: number): number =>
  parts.slice(at).reduce((sum, { change }) => sum + change.steps.length, 0);

/** Plans the part again before it starts, because its canary may have gone while the earlier parts were running. */
export async function startPart(state: RolloutState, series: Series, part: Part) {
  const { client } = state;
  const at = series.parts.indexOf(part);
  const { isUnwatched, ...staging } = part.staged;
  // Routers that have all gone offline since the plan may have been cut off by an earlier part.
  const needsCanary = series.done + at === 0 || !isUnwatched;
  const { staged, refusal } = await planPart(state, part.change, { staging, retry: staging.retry }, needsCanary);
  if (staged === undefined) throw refusal;
  const id = newPartId(series.id, writesFrom(series, at), writesFrom(series, at + 1));
  const begun = await startRollout(client, staged, { part: { id, name: partName(series, at) } });
  const rollout = staged.isUnwatched ? await client.request('rollout.end', { id, as: 'completed' }) : begun;
  return { rollout, staged };
}

/** The routers that the first stage selects are in the first parts. A later part begins with one router of its own. */
function withOwnCanary(
  sizes: readonly StageSize[],
  part: Change,
  isOnline: (id: string) => boolean,
): readonly StageSize[] {
  const [first, ...later] = sizes;
  if (first?.type !== 'selector') return sizes;
  const own = new Set(placeSteps(part).flatMap(({ placement }) => stagedRouters(placement)));
  const isMatched = routersById(part.after)
    .values()
    .some((router) => own.has(router.id) && isOnline(router.id) && first.selects(router));
  return isMatched ? sizes : [{ type: 'count', amount: 1, text: '1' }, ...later];
}

function unsplittable({ message, remedy }: QuorateError, change: Change): QuorateError {
  const shared = placeSteps(change).filter(({ step, concerned }) => step.kind === 'config' && concerned.size > 1);
  const commits = shared.length > 1 ? ` Change these ${shared.length} shared configs in two commits, or more.` : '';
  return new QuorateError(
    'too-large',
    message,
    `It cannot be split by router: each part with a router in service needs a healthy online one, and a changed shared config holds all its routers together.${commits} ${remedy}`,
  );
}
