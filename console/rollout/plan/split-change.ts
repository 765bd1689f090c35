/**
 * Splits a change that is too large for one rollout into parts. Pure.
 *
 * - All that changes one router stays in one part.
 * - A new config goes with the first router that refers to it, and new config types go first.
 * - Deletions, services and all else that has no stage go last.
 * - Each part gets its share of the routers that can be a canary. If they are too few, the routers that need none go last.
 */

import type { StageSize } from '../../../messaging/rules/rollout/stage-sizes.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { jsonBytes } from '../../../messaging/util/json-size.js';
import { entityKey, nameKey } from '../../../messaging/wire/model/entity-key.js';
import { planBytesMax } from '../../../messaging/wire/schemas/stages.js';
import type { Change } from './edit-plan.js';
import { assignStages, type Placed, placeSteps } from './stage-plan.js';

/** Steps that cannot be parted. */
interface Unit {
  readonly placed: readonly Placed[];
  readonly routers: readonly string[];
  readonly bytes: number;
}

export interface SplitInput {
  readonly change: Change;
  readonly sizes: readonly StageSize[];
  readonly mayBeCanary: (router: string) => boolean;
  /** Whether the router's part must have a canary. Default: true. */
  readonly needsCanary?: (router: string) => boolean;
  /** Whether the router belongs in the first part, because it can be a canary without a wait. */
  readonly goesFirst?: (router: string) => boolean;
}

/** Leaves room for the brackets and the numbers of the stages. */
const partBytesMax = 0.98 * planBytesMax;

const routersOf = (placed: readonly Placed[]): readonly string[] => [
  ...new Set(placed.flatMap(({ placement, concerned }) => (placement.type === 'first' ? [] : [...concerned]))),
];
const bytesOf = (placed: readonly Placed[]): number => jsonBytes([routersOf(placed), assignStages(placed, [[]])]);
const totalOf = (units: readonly Unit[]): number => units.reduce((sum, { bytes }) => sum + bytes, 0);

/** Null if no such parts fit. */
export function splitChange({
  change,
  sizes,
  mayBeCanary,
  needsCanary = () => true,
  goesFirst = () => false,
}: SplitInput): readonly Change[] | null {
  const placed = placeSteps(change);
  if (bytesOf(placed) <= partBytesMax) return [change];
  const entities = routersById(change.after);
  const selectors = sizes.flatMap((size) => (size.type === 'selector' ? size.selects : []));
  const ringOf = ({ routers }: Unit): number =>
    [...selectors.map((selects) => routers.flatMap((id) => entities.get(id) ?? []).some(selects)), true].indexOf(true);
  const {
    early = [],
    last = [],
    able = [],
    unable = [],
  } = Object.groupBy(
    unitsOf(placed).sort(
      (one, other) =>
        ringOf(one) - ringOf(other) || Number(other.routers.some(goesFirst)) - Number(one.routers.some(goesFirst)),
    ),
    (unit) => {
      if (unit.placed.some(({ placement }) => placement.type === 'last')) return 'last';
      if (unit.placed.some(isCommon)) return 'early';
      return unit.routers.some(mayBeCanary) ? 'able' : 'unable';
    },
  );
  const { watched = [], free = [] } = Object.groupBy(unable, ({ routers }) =>
    routers.some(needsCanary) ? 'watched' : 'free',
  );
  if (able.length === 0 && watched.length > 0) return null;
  const fewest = Math.max(1, Math.ceil(totalOf([...able, ...unable]) / partBytesMax));
  const isLastAlone = bytesOf(last.flatMap((unit) => unit.placed)) > partBytesMax / 2;
  for (let count = fewest; count <= 4 * fewest; count += 1) {
    const numbers = new Map<Placed, number>();
    const put = (unit: Unit, number: number): void => {
      for (const each of unit.placed) numbers.set(each, number);
    };
    const spread = (units: readonly Unit[], from: number, to: number): void => {
      const share = totalOf(units) / Math.max(1, to - from);
      let bytes = 0;
      for (const unit of units) {
        put(unit, from + Math.floor(bytes / share));
        bytes += unit.bytes;
      }
    };
    const tried = Math.min(count, able.length);
    spread(able, 0, tried);
    spread(tried === count ? unable : watched, 0, tried);
    if (tried < count) spread(free, tried, count);
    for (const unit of last) put(unit, isLastAlone ? count : count - 1);
    const partOfRouter = new Map(
      [...numbers].flatMap(([{ step }, number]) => (step.kind === 'router' ? [[step.entity.id, number]] : [])),
    );
    for (const unit of early) {
      const [only, other] = unit.placed;
      const users = only?.step.kind === 'config' && other === undefined ? [...only.concerned] : [];
      put(unit, users.length === 0 ? 0 : Math.min(...users.map((id) => partOfRouter.get(id) ?? 0)));
    }
    const parts = [...Map.groupBy(placed, (each) => numbers.get(each) ?? 0)]
      .sort(([one], [other]) => one - other)
      .map(([, part]) => part);
    if (parts.every((part) => bytesOf(part) <= partBytesMax)) return inSequence(change, parts);
  }
  return null;
}

/** Whether a new entity may be needed in several parts. */
const isCommon = ({ placement, concerned, step }: Placed): boolean =>
  placement.type === 'first' && (step.kind === 'configType' || concerned.size > 1);

/** Joins the steps that share a router, an entity, or a name that one gives up and the other takes. */
function unitsOf(placed: readonly Placed[]): Unit[] {
  // A new entity that has to wait for its name holds back the routers that refer to it.
  const freed = new Set(placed.flatMap(({ step }) => (step.before === null ? [] : nameKey(step.before))));
  const tiesOf = (each: Placed): readonly string[] => {
    const { entity, before } = each.step;
    const isLoose = each.placement.type === 'last' || (isCommon(each) && !freed.has(nameKey(entity)));
    const routers = isLoose ? [] : [...each.concerned].map((id) => entityKey({ kind: 'router', id }));
    return [entityKey(entity), `name ${nameKey(entity)}`, `name ${nameKey(before ?? entity)}`, ...routers];
  };
  const tied = Map.groupBy(
    placed.flatMap((each) => tiesOf(each).map((tie) => ({ tie, each }))),
    ({ tie }) => tie,
  );
  const open = new Set(placed);
  return placed.flatMap((first) => {
    if (!open.delete(first)) return [];
    const members = [first];
    for (const member of members)
      for (const tie of tiesOf(member)) {
        for (const { each } of tied.get(tie) ?? []) if (open.delete(each)) members.push(each);
        tied.delete(tie);
      }
    return { placed: members, routers: routersOf(members), bytes: bytesOf(members) };
  });
}

/** Gives each part the model that the earlier parts leave. */
function inSequence({ before, input }: Change, parts: readonly (readonly Placed[])[]): readonly Change[] {
  const model = new Map(before.map((entity) => [entityKey(entity), entity]));
  return parts.map((part) => {
    const steps = part.map(({ step }) => step);
    const earlier = [...model.values()];
    for (const { type, entity } of steps)
      if (type === 'deleted') model.delete(entityKey(entity));
      else model.set(entityKey(entity), entity);
    return { steps, before: earlier, after: [...model.values()], input };
  });
}
