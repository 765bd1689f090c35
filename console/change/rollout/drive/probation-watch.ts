/** Keeps a command waiting while a router can still take its new config back. Pure. */

import type { RouterConfig } from '../../../../messaging/rules/rollout/command-verdict.js';
import { watchedForMs } from '../../../../messaging/rules/rollout/probation.js';
import type { ReportSummary } from '../../../../messaging/wire/schemas/rollout.js';
import { rolloutListedMax } from '../../../../messaging/wire/schemas/rollout.js';

export class ProbationWatch {
  readonly #hasWritten: boolean;
  #sinceMs: number | undefined;
  /** The routers that were on probation at the last look. */
  #routers: readonly string[] = [];
  #isEnding = false;

  /** @param hasWritten if false, an assumed probation has begun with the change that the router runs, and not just now */
  constructor(hasWritten: boolean) {
    this.#hasWritten = hasWritten;
  }

  get hasBegun(): boolean {
    return this.#sinceMs !== undefined;
  }

  /** Counts a router that has gone offline during its probation as lost. A new leader cannot know that. */
  withLost(summary: ReportSummary): ReportSummary {
    const { counts, offline, lost = [] } = summary;
    const gone = this.#routers.filter((id) => offline.includes(id));
    if (gone.length === 0) return summary;
    return {
      ...summary,
      counts: { ...counts, offline: counts.offline - gone.length, lost: (counts.lost ?? 0) + gone.length },
      offline: offline.filter((id) => !gone.includes(id)),
      lost: [...lost, ...gone.map((router) => ({ router, cause: 'offline' as const }))],
    };
  }

  /** `onProbation` names the routers that are awaited or, once the wait `isOver`, those whose probation goes on. */
  look(configs: readonly RouterConfig[], nowMs: number): Pick<ReportSummary, 'onProbation'> & { isOver: boolean } {
    const probing = configs.filter(({ isOwn, row }) => isOwn && row.cause === undefined && row.probation !== undefined);
    const watched = probing.filter(({ row: { probation, change } }) => {
      const changedAt = typeof change === 'object' ? change.at : 0;
      const isOld = !this.#hasWritten && probation === 'unknown';
      return (isOld ? Date.now() - changedAt : nowMs - (this.#sinceMs ?? nowMs)) < watchedForMs(probation);
    });
    // A router also drops out of the rows by going offline, so the summary is read once more after the last has done so.
    const isOver = watched.length === 0 && (this.#routers.length === 0 || this.#isEnding);
    this.#isEnding = watched.length === 0;
    if (watched.length > 0) [this.#sinceMs, this.#routers] = [this.#sinceMs ?? nowMs, routersOf(watched)];
    const named =
      watched.length > 0 ? this.#routers : routersOf(probing.filter(({ row }) => row.probation === 'running'));
    const onProbation = { count: named.length, routers: named.slice(0, rolloutListedMax) };
    return { isOver, ...(named.length > 0 && { onProbation }) };
  }
}

const routersOf = (configs: readonly RouterConfig[]): string[] => [...new Set(configs.map(({ router }) => router))];
