/**
 * Judges a rollout once, when its last stage has passed, by the same rules as any other write. The stages leave some routers out,
 * and excuse faults that the change did not cause. So a rollout can be complete although a router does not run the change.
 */

import { judgeCommand, routerConfigsOf } from '../../../../messaging/rules/rollout/command-verdict.js';
import type { Position } from '../../../../messaging/wire/position.js';
import { comparable } from '../../../../messaging/wire/position.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { RunningConfig } from '../../../../messaging/wire/schemas/running-configs.js';
import { isCurrent, mergedRows } from '../../../../messaging/wire/schemas/running-configs.js';
import type { RolloutVerdict, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { RouterReports } from '../routers/reports.js';
import type { ConfigHistory } from './config-history.js';
import { runningConfigs } from './configs-answer.js';
import type { Participant } from './participants.js';
import type { ReportCounter } from './report-counter.js';

export interface VerdictSources {
  readonly reports: RouterReports;
  readonly counter: ReportCounter;
  readonly history: ConfigHistory;
  readonly viewsOf: (routers: readonly string[]) => Iterable<RouterView>;
}

const rowsKeptMax = 20;
const routersKeptMax = 200;

/** `isOpen` is true while a pending router may still confirm the change. */
export async function finalVerdict(
  { reports, counter, history, viewsOf }: VerdictSources,
  { position, tolerate, excused }: StagedRollout,
  participants: readonly Participant[],
  newest: Position,
): Promise<{ readonly verdict: RolloutVerdict; readonly isOpen: boolean }> {
  const ids = participants.map(({ id }) => id).sort();
  // After a migration, the position of the last write belongs to another timeline. The rows still compare the data.
  const scope = position !== null && comparable(position, newest) ? { position, concerned: true } : { routers: ids };
  const summary = await counter.summarize(reports, { ...scope, allRejections: false, prompt: true, knownOnly: true });
  const byId = new Map(participants.map((each) => [each.id, each]));
  const isChanged = (router: string, type: string, mayBeRemoved: boolean): boolean => {
    const { configs = [], types } = byId.get(router) ?? {};
    if (configs.some((each) => each.type === type)) return true;
    const held = mayBeRemoved ? types?.() : undefined;
    return held?.before.includes(type) === true && !held.after.includes(type);
  };
  const rows: RunningConfig[] = [];
  for (let rest = ids; rest.length > 0;) {
    const { rows: page, last = '' } = await runningConfigs(history, viewsOf(rest), { causes: true });
    for (const { probation: _probation, ...row } of page.filter(({ offline }) => !offline))
      for (const router of row.routers)
        rows.push({ ...row, routers: [router], changed: isChanged(router, row.type, !isCurrent(row)) });
    rest = last === '' ? [] : rest.filter((id) => id > last);
  }
  const evidence = { summary, configs: routerConfigsOf(rows), tolerate, excused: excused?.map(({ router }) => router) };
  const { outcome, faulty, isOpen } = judgeCommand(evidence);
  const configs = mergedRows(rows.filter(({ changed, cause }) => changed || cause))
    .sort((one, other) => rankOf(other) - rankOf(one))
    .slice(0, rowsKeptMax)
    .map((row) => ({ ...row, routers: row.routers.slice(0, row.cause ? routersKeptMax : 1) }));
  return { verdict: { outcome, faulty, routers: summary, configs }, isOpen };
}

/** The faults of the rollout's own configs are kept first. */
const rankOf = ({ changed, cause }: RunningConfig): number => (changed ? (cause ? 2 : 1) : 0);
