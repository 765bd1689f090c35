/** The checks of a write that concern windows and `--now`. */

import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { targetsOf } from '../../../messaging/rules/rollout/targets.js';
import { ignoredWindowError, ignoresWindow } from '../../../messaging/rules/rollout/windows.js';
import { routersById } from '../../../messaging/rules/rollout-policy/allowance.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { windowsOf } from '../../../messaging/wire/kinds/window.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { allOfKind, allRouters } from '../../client/read-routers.js';
import { sharedPart } from '../rollout/plan/in-the-way.js';
import type { Facts, Findings, IntendedWrite } from './intent.js';

export const hasWindow = ({ kind, type, patch }: IntendedWrite): boolean =>
  kind === 'router' && type !== 'deleted' && patch.spec?.['window'] != null;

export async function windowFindings(facts: Facts): Promise<Findings> {
  const checks = [newWindows, ignoredWindows, nowReplacesWaitingRollout, nowReleasesWaitingData];
  return (await Promise.all(checks.map((check) => check(facts)))).flat();
}

/** Refuses a window that the router does not support. The leader would refuse only after part of the change was written. */
async function newWindows({ state: { client }, intent }: Facts): Promise<Findings> {
  const ids = new Set(intent.writes.filter(hasWindow).map(({ id }) => id));
  if (ids.size === 0) return [];
  const suspects = (await allRouters(client)).filter((view) => ids.has(view.id) && ignoresWindow(view));
  const held = routersById(suspects.length > 0 ? await allOfKind(client, 'router') : []);
  const ignoring = suspects.flatMap(({ id }) => (windowsOf(held.get(id)) ? [] : id));
  return ignoring.length > 0 ? [ignoredWindowError(ignoring)] : [];
}

/** Warns if `--now` also releases the data of a waiting rollout. A program always loads all of its newest data together. */
async function nowReleasesWaitingData({ state, intent, change, author }: Facts): Promise<Findings> {
  const waiting = state.unfinished.filter((each) => each.rollout.waiting && each !== intent.files?.replaced);
  const routers = author.isNow && waiting.length > 0 ? await allRouters(state.client) : undefined;
  return waiting.flatMap((each) => {
    const reached = each.details.stages.slice(0, each.rollout.stage).flat();
    const shared = routers && reached.some((id) => targetsOf(change).has(id)) && sharedPart(each, change, routers);
    return shared
      ? `with --now, ${shared} also takes what the rollout of ${each.rollout.title} has written for it, without waiting for the window`
      : [];
  });
}

/** Warns about routers that ignore their window. A window may have been set before the router was known to ignore it. */
async function ignoredWindows({
  state: { client, leader },
  change: { before, after },
  author,
}: Facts): Promise<Findings> {
  if (leader.routers.offWindow === undefined || author.isNow) return [];
  const [entities, targets] = [routersById(after), targetsOf({ before, after })];
  const ids = (await allRouters(client)).flatMap((view) =>
    targets.has(view.id) && windowsOf(entities.get(view.id)) && ignoresWindow(view) ? view.id : [],
  );
  return ids.length > 0
    ? [
        `${namesText(ids, ids.length)} will take this change also outside the window: only the agent and \`onConfig\` of 0.13.0 or later keep one`,
      ]
    : [];
}

/**
 * Refuses `--now` if the change replaces a waiting rollout and takes over some of its values, which may belong to another team.
 */
async function nowReplacesWaitingRollout({ intent: { files }, change, author }: Facts): Promise<Findings> {
  const comparison = files?.comparisons.find(({ unfinished }) => unfinished === files.replaced);
  if (!author.isNow || !comparison?.unfinished.rollout.waiting) return [];
  const taken = change.steps.find(({ entity }) => comparison.delivered.has(entityKey(entity)));
  if (taken === undefined) return [];
  return [
    new QuorateError(
      'rollout-running',
      `--now would also hurry the ${taken.kind} ${taken.entity.name}, which waits for its windows in the rollout of ${comparison.unfinished.rollout.title}`,
      'Nothing was changed. To hurry only the rest, run `quorate rollout abort`, and apply that with `--only` or from its own files. To hurry all of it, apply without --now, and run `quorate rollout resume --now`.',
    ),
  ];
}
