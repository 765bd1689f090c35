/** Chooses the routers that test a change best, and orders them as canaries (rule 3). Pure. */

import { ownValue } from '../../../../messaging/rules/model/patch.js';
import type { AppliedReport } from '../../../../messaging/rules/rollout/programs.js';
import { handlesType, isTroubled, isTroubledIn } from '../../../../messaging/rules/rollout/reports.js';
import { type Models, targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { type Trial, uncheckedRouters } from '../../../../messaging/rules/rollout/unchecked.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { exposedTo, type RepeatedChange } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { configIdsOf } from '../../../../messaging/wire/kinds/config.js';
import { nextChances, windowsOf } from '../../../../messaging/wire/kinds/window.js';
import type { Step } from '../../reconcile/step.js';
import type { FleetChange } from './split-stages.js';

interface History {
  readonly repeated?: RepeatedChange | undefined;
  /** The routers that the replaced rollout has reached. */
  readonly replacement?: { readonly reached: readonly string[] };
}

interface RouterFacts {
  readonly trials: readonly Trial[];
  /** The trials of delivered rules, a subset of `trials`. */
  readonly ruleTrials: readonly Trial[];
  readonly appliedOf: (id: string) => AppliedReport | undefined;
  /** Returns a key that identifies the shared configs whose new data the router gets. */
  readonly sharedOf: (id: string) => string;
}

/** Orders the routers as canaries: first those that test most of the change, then those whose failure costs least. */
export function bestFirst(
  ids: readonly string[],
  { before, after, policy, spread = '', repeated, replacement, tested = new Set(), at }: FleetChange & History,
  { trials, ruleTrials, appliedOf, sharedOf }: RouterFacts,
): readonly string[] {
  const targets = targetsOf({ before, after });
  const entities = routersById(after);
  // A router that already counts against the policy can be the canary again without a wait.
  const counted = new Set(policy?.allowance.used.flatMap(({ router, rollout }) => (rollout ? [] : router)));
  const preferred = ids.toSorted((one, other) => Number(counted.has(other)) - Number(counted.has(one)));
  const lacksHandler = (id: string): boolean =>
    policy != null && !targets.changedTypesOf(id).every((type) => handlesType(appliedOf(id), type));
  const troubleOf = (id: string): number =>
    Number(isTroubled(appliedOf(id))) + Number(isTroubledIn(appliedOf(id), targets.changedTypesOf(id)));
  const testsNothing = uncheckedRouters(trials);
  const testsPart = new Set(trials.flatMap(({ router, evidence }) => (evidence === 'counts' ? [] : router)));
  const groupOf = (id: string): string => ownValue(entities.get(id)?.tags ?? {}, spread) ?? '';
  const testedGroups = new Set(tested.values().map(groupOf).filter(Boolean));
  // Avoid a router if another rollout is testing the rest of its group, because the stage would have to wait.
  const sharingOf = (id: string): number => (tested.has(id) ? 1 : 2 * Number(testedGroups.has(groupOf(id))));
  const nextChance = nextChances(at ?? 0);
  const held = routersById(before);
  const isFirstConfig = (id: string): boolean => configIdsOf(held.get(id) ?? { spec: {} }).length === 0;
  const opensAt = (id: string): number =>
    at === undefined || counted.has(id) || isFirstConfig(id) ? 0 : nextChance(windowsOf(entities.get(id))) - at;
  const rulesOf = Map.groupBy(ruleTrials, ({ router }) => router);
  // In order of priority, highest first.
  const criteria = [
    (id: string) => testsNothing.has(id),
    (id: string) => !rulesOf.has(id),
    troubleOf,
    opensAt,
    (id: string) => -(rulesOf.get(id)?.length ?? 0),
    (id: string) => testsPart.has(id),
    lacksHandler,
    sharingOf,
  ];
  const ranked = (group: readonly string[], [criterion, ...lesser]: typeof criteria): readonly string[] =>
    criterion === undefined
      ? interleaved(group, sharedOf)
      : [...Map.groupBy(group, (id) => Number(criterion(id)))]
          .sort(([one], [other]) => one - other)
          .flatMap(([, same]) => ranked(same, lesser));
  const best = ranked(interleaved(preferred, groupOf), criteria);
  const exposed = exposedTo(repeated).filter((id) => ids.includes(id));
  const reached = new Set(replacement?.reached);
  return [...new Set([...exposed, ...best.filter((id) => reached.has(id)), ...best])];
}

/**
 * Returns the routers whose reports say most about the change: those that get new config data, or else those that keep
 * serving with another spec. Without any of these there is nothing to test.
 */
export function canariesAmong(
  ids: readonly string[],
  change: Models & { readonly steps: readonly Step[] },
  stops: (router: string) => boolean,
): ReadonlySet<string> {
  const { steps } = change;
  const changesSpec = ({ kind, fields }: Step): boolean =>
    kind === 'router' && fields.some(({ field }) => field.startsWith('spec.'));
  const withNewSpec = new Set(steps.filter(changesSpec).map(({ entity }) => entity.id));
  const choices = [
    ids.filter((id) => targetsOf(change).newDataOf(id).length > 0),
    ids.filter((id) => withNewSpec.has(id) && !stops(id)),
  ];
  return new Set(choices.find((choice) => choice.length > 0) ?? ids);
}

/** Takes one router of each group in turn, so that even a small stage tries as many different changes as it can. */
function interleaved(ids: readonly string[], groupOf: (id: string) => string): readonly string[] {
  return [...Map.groupBy(ids, groupOf).values()]
    .flatMap((group) => group.map((id, turn) => ({ id, turn })))
    .sort((one, other) => one.turn - other.turn)
    .map(({ id }) => id);
}
