/**
 * An agent's rule without `health` is *unchecked*: its reload succeeds even if the config kills the program, so it is no evidence
 * for a stage. The planner and the leader both use this definition. Pure.
 */

import { someNames } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import { byIdOfKind } from '../../wire/model/entity-key.js';
import { isSetIn } from '../model/labels.js';
import { subjectsAmong } from '../rollout-policy/untried.js';
import { type AppliedReport, programOf } from './programs.js';
import { namesText, textsWithRouters } from './reports.js';
import { type Models, targetsOf } from './targets.js';

const allowUncheckedTag = 'allow-unchecked';

/** Whether the tags of a config state that a successful reload is evidence enough. */
export function allowsUnchecked(tags: Readonly<Record<string, string>>): boolean {
  return isSetIn(tags, allowUncheckedTag);
}

/** Whether it counts as evidence that a router has accepted a config. `none` is for a router that cannot try the config. */
export type Evidence = 'counts' | 'unchecked' | 'unknown' | 'none';

/**
 * @param runsConfig whether the router is known to run a config of the type. An agent before 0.13.0 may not report whether a rule
 * has a check. But if the rule runs a config and has a check, the report has a health result.
 */
export function evidenceOf(
  report: AppliedReport | undefined,
  { type, allowsUnchecked }: { readonly type: string; readonly allowsUnchecked?: boolean },
  runsConfig: boolean,
): Evidence {
  if (!report?.isAgent) return 'counts';
  const rule = programOf(report, type);
  if (rule === undefined) return 'none';
  if (rule.check === 'present' || allowsUnchecked) return 'counts';
  return rule.check === 'absent' || (runsConfig && rule.health === undefined) ? 'unchecked' : 'unknown';
}

export interface ReportingFleet {
  readonly isOnline: (router: string) => boolean;
  readonly appliedOf: (router: string) => AppliedReport | undefined;
  /** Whether the router is known to run the model's current config of this type. */
  readonly isCurrent: (router: string, type: string) => boolean;
}

/** A router that gets new data of a config. */
export interface Trial {
  readonly router: string;
  readonly isOnline: boolean;
  readonly type: string;
  readonly config: string;
  /** The unit that needs a canary: the config if it is shared, and otherwise all site configs of its type. */
  readonly subject: string;
  readonly evidence: Evidence;
}

/** Lists the trials of a change. It uses the tags from after the change, so that the change itself can add `allow-unchecked`. */
export function trialsIn(change: Models, { isOnline, appliedOf, isCurrent }: ReportingFleet): readonly Trial[] {
  const targets = targetsOf(change);
  const newConfigs = byIdOfKind(change.after, 'config');
  const recipients = targets.routers.map((router) => ({ configs: targets.newDataOf(router) }));
  const subjectsOf = subjectsAmong(recipients);
  return recipients.flatMap(({ configs }) =>
    configs.map((row) => {
      const { router, type } = row;
      const { isSite, sort, config } = subjectsOf(row);
      const { name = row.config, tags = {} } = newConfigs.get(row.config) ?? {};
      const report = appliedOf(router);
      const takesPart = programOf(report, type) !== undefined || (isSite && report !== undefined);
      const runsConfig = row.from !== null && isCurrent(router, type);
      return {
        router,
        isOnline: isOnline(router),
        type,
        config: name,
        subject: isSite ? sort : config,
        evidence: takesPart ? evidenceOf(report, { type, allowsUnchecked: allowsUnchecked(tags) }, runsConfig) : 'none',
      };
    }),
  );
}

const isUnchecked = ({ isOnline, evidence }: Omit<Trial, 'subject'>): boolean => isOnline && evidence === 'unchecked';
export const mayCount = ({ evidence }: Pick<Trial, 'evidence'>): boolean =>
  evidence === 'counts' || evidence === 'unknown';

export function hasOnlyUnchecked(trials: readonly Trial[]): boolean {
  return trials.some(isUnchecked) && !trials.some((each) => each.isOnline && mayCount(each));
}

/** The routers that would test nothing, because they take all their new data through unchecked rules. */
export function uncheckedRouters(trials: readonly Trial[]): ReadonlySet<string> {
  const byRouter = [...Map.groupBy(trials, ({ router }) => router)];
  return new Set(byRouter.flatMap(([router, own]) => (hasOnlyUnchecked(own) ? router : [])));
}

/**
 * Refuses a change if only unchecked rules could test it, or could test one of its parts that reaches several routers. A part
 * that reaches only one router has no canary in any case.
 * @param withoutStages the advice on how to write the change at once
 */
export function uncheckedRefusal(trials: readonly Trial[], withoutStages: string): QuorateError | null {
  const parts = [...Map.groupBy(trials, ({ subject }) => subject).values()].filter(({ length }) => length > 1);
  const untestable = hasOnlyUnchecked(trials) ? trials : parts.filter(hasOnlyUnchecked).flat();
  return untestable.length === 0
    ? null
    : uncheckedError('no router can confirm this change', untestable, withoutStages);
}

/** @param trials trials for which {@link hasOnlyUnchecked} is true */
export function uncheckedError(
  what: string,
  trials: readonly Omit<Trial, 'subject'>[],
  otherWay: string,
): QuorateError {
  const unchecked = trials.filter(isUnchecked);
  const configs = [...new Set(unchecked.map(({ config }) => config))];
  const away = [...new Set(trials.flatMap((each) => (each.evidence === 'counts' ? each.router : [])))];
  const remedies = [
    'Nothing was changed.',
    ...(away.length > 0 ? [`${away[0]} could confirm it, but is offline.`] : []),
    'Add `health` to the rule, and restart the agent unless the rule is delivered; `health: "true"` states that the reload suffices.',
    `The tag \`${allowUncheckedTag}: "true"\` on ${configs.length > 1 ? 'the configs' : 'the config'} ${namesText(configs, configs.length)} does the same without a login to the site, and can be part of this change.`,
    otherWay,
  ];
  return new QuorateError('check-failed', `${what}: ${uncheckedText(unchecked)}`, { remedy: remedies.join(' ') });
}

/** Names the rules, each with its routers. */
export function uncheckedText(unchecked: readonly Pick<Trial, 'router' | 'type'>[]): string {
  const rules = textsWithRouters(unchecked, ({ type }) => type);
  const named = someNames(rules, 3);
  return `${rules.length > 1 ? `the rules for ${named} have` : `the rule for ${named} has`} no \`health\`, so a dead program would go unnoticed`;
}
