/** Plans a change that is too large for one rollout as a series of rollouts, each with its own canary. */

import { isTroubled } from '../../messaging/rules/rollout/reports.js';
import type { StageSize } from '../../messaging/rules/rollout/stage-sizes.js';
import { routersById } from '../../messaging/rules/rollout-policy/allowance.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { newSeries, parsePartId, seriesPrefix } from '../../messaging/wire/identifiers.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { settledRouters } from '../model-files/cluster/read-routers.js';
import type { Change } from './edit-plan.js';
import { lostServices } from './lost-services.js';
import { planWrite, type RolloutState, type StagedWrite, type WriteOptions, type WritePlan } from './plan-write.js';
import { splitChange } from './split-change.js';
import { fleetOf } from './split-stages.js';
import { placeSteps, stagedRouters } from './stage-plan.js';

export interface Part {
  readonly change: Change;
  readonly staged: StagedWrite;
}

export interface SeriesPlan extends WritePlan {
  /** If present, `staged` is that of the first part. */
  readonly series?: { readonly id: string; readonly isContinued: boolean; readonly parts: readonly Part[] };
}

/**
 * Like {@link planWrite}. Every part is judged before the first is written.
 * @param input the same for each run of one command
 */
export async function planInParts(
  state: RolloutState,
  change: Change,
  options: WriteOptions,
  input: string,
): Promise<SeriesPlan> {
  const { staging } = options;
  const whole = await planWrite(state, change, options);
  if (change.replacement && whole.refusal?.code === 'too-large') {
    const remedy =
      'A change in parts cannot replace a rollout. Run `quorate rollout abort`, and then this command again.';
    return { ...whole, refusal: new QuorateError('too-large', whole.refusal.message, remedy) };
  }
  if (
    !staging ||
    staging.detach ||
    staging.untilStage !== undefined ||
    change.replacement ||
    !(whole.staged ?? whole.refusal)
  )
    return whole;
  const begun = await unfinishedSeries(state, input, change.steps.length);
  const earlier = begun === undefined && !input.startsWith('undo ') ? await abandonedSeries(state) : [];
  if (begun === undefined && whole.refusal?.code !== 'too-large')
    return { ...whole, warnings: [...whole.warnings, ...earlier] };

  const { isOnline, appliedOf } = fleetOf(await settledRouters(state.client));
  const mayBeCanary = (id: string): boolean =>
    isOnline(id) && appliedOf(id) !== undefined && !isTroubled(appliedOf(id));
  const changes = splitChange({ change, sizes: staging.sizes, mayBeCanary });
  if (changes === null)
    return whole.refusal?.code === 'too-large' ? { ...whole, refusal: unsplittable(whole.refusal) } : whole;
  const lost = lostServices(change.before, change.after);
  const parts: Part[] = [];
  const warnings = new Set(earlier);
  for (const [at, part] of changes.entries()) {
    const sizes = at === 0 && begun === undefined ? staging.sizes : withOwnCanary(staging.sizes, part, isOnline);
    const plan = await planWrite(state, part, { ...options, staging: { ...staging, sizes, isOptional: false } });
    if (plan.refusal !== undefined) return plan;
    if (plan.staged === undefined) return whole;
    parts.push({ change: part, staged: plan.staged });
    for (const warning of plan.warnings) warnings.add(warning);
  }
  if (/^0\.\d\./.test(state.leader.version)) warnings.add('a leader before 0.10.0 undoes only one part at a time');
  const series = { id: begun ?? newSeries(input), isContinued: begun !== undefined, parts };
  return { staged: parts[0]?.staged, series, lostServices: lost, warnings: [...warnings] };
}

/** The series of this input that has stopped with as many writes left. */
async function unfinishedSeries(
  { client, leader }: RolloutState,
  input: string,
  writes: number,
): Promise<string | undefined> {
  if (leader.lastRollout === undefined) return undefined;
  const { changes } = await client.request('model.history', {
    requestIdPrefix: seriesPrefix(input),
    limit: 1,
    trimmed: true,
  });
  const part = parsePartId(changes[0]?.requestId ?? '');
  return part !== undefined && [part.before, part.after].includes(writes) ? part.series : undefined;
}

/** Other files are another change, although they may only correct the one that has stopped. Returns a warning of that. */
async function abandonedSeries({ client, leader }: RolloutState): Promise<readonly string[]> {
  if (leader.lastRollout === undefined) return [];
  const { rollout } = await client.request('rollout.get', {});
  const last = parsePartId(rollout?.id ?? '');
  const left = rollout?.state === 'completed' ? last?.after : last?.before;
  if (last === undefined || left === 0) return [];
  const { changes } = await client.request('model.history', { requestIdPrefix: last.series, trimmed: true });
  const completed = changes.find(({ requestId }) => parsePartId(requestId)?.after === left);
  if (completed === undefined) return [];
  return [
    `an earlier change in parts has stopped, and this is another change. Its undo will not cover the parts that stayed; for those, also run \`quorate model undo ${formatPosition(completed.position)}\`.`,
  ];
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

function unsplittable({ message, remedy }: QuorateError): QuorateError {
  return new QuorateError(
    'too-large',
    message,
    `It cannot be split by router: each part needs a healthy online router, and a changed shared config holds all its routers together. ${remedy}`,
  );
}
