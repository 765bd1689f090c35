/** Finds the routers that miss their windows or cannot keep them, for the leader's status. */

import { windowTrouble } from '../../../../messaging/rules/rollout/windows.js';
import { windowsOf } from '../../../../messaging/wire/kinds/window.js';
import type { RouterModelReader } from './model-reader.js';
import type { FleetViews } from './presence/fleet-views.js';

/** The status is built every second, so verdicts are cached, and each status recomputes at most `renewedMax` of them. */
const keptMs = 5_000;
const renewedMax = 100;

export class WindowWatch {
  readonly #verdicts = new Map<string, { readonly reason: string | undefined; readonly atMs: number }>();

  troubles(views: Pick<FleetViews, 'windowSuspects'>, model: Pick<RouterModelReader, 'entity'>, nowMs: number) {
    const ageOf = ({ id }: { readonly id: string }): number => nowMs - (this.#verdicts.get(id)?.atMs ?? -keptMs);
    const suspects = [...views.windowSuspects(nowMs)];
    const due = suspects.filter((each) => ageOf(each) >= keptMs).sort((one, other) => ageOf(other) - ageOf(one));
    for (const router of due.slice(0, renewedMax)) {
      const entity = model.entity('router', router.id);
      const windows = entity?.spec['disabled'] === true ? undefined : windowsOf(entity);
      this.#verdicts.set(router.id, { reason: windows && windowTrouble(windows, router, Date.now()), atMs: nowMs });
    }
    const ids = new Set(suspects.map(({ id }) => id));
    for (const id of this.#verdicts.keys()) if (!ids.has(id)) this.#verdicts.delete(id);
    return [...this.#verdicts].flatMap(([router, { reason }]) => (reason === undefined ? [] : { router, reason }));
  }
}
