/** Tracks whether the router's window is open, from the model and the clock. */

import { knowsZones, type Opening, openingAt, type Windows, windowsOf } from '../../../wire/kinds/window.js';
import type { WindowReport } from '../../../wire/schemas/rollout.js';
import type { RouterClock } from '../clock.js';
import type { ModelView } from '../model-view.js';

const clockErrorMaxMs = 5 * 60_000;

interface Options {
  readonly router: string;
  readonly model: Pick<ModelView, 'get'>;
  readonly clock: RouterClock;
}

export class WindowKeeper {
  readonly #options: Options;
  #known: { windows: Windows; at: number; opening: Opening | undefined; knowsZones: boolean } | undefined;
  /** A controller's wall time minus the local monotonic time. It also reveals a later change of the local wall clock. */
  #offsetMs: number | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  noteControllerTime(at: number): void {
    this.#offsetMs = at - this.#options.clock.now();
  }

  /** When the window opens next: undefined if the router may take a change now, and null if it cannot tell. */
  opensAt(): number | null | undefined {
    const known = this.#look();
    if (known?.opening === undefined) return known && null;
    return known.opening.opensAt > this.#options.clock.wallMs() ? known.opening.opensAt : undefined;
  }

  report(): WindowReport {
    const { clock } = this.#options;
    const known = this.#look();
    const aheadMs = known && this.#offsetMs !== undefined ? clock.wallMs() - clock.now() - this.#offsetMs : 0;
    return {
      ...(known?.knowsZones === false && { lacksZone: true }),
      ...(Math.abs(aheadMs) > clockErrorMaxMs && { clockAheadMs: Math.round(aheadMs / 60_000) * 60_000 }),
    };
  }

  #look() {
    const { model, router, clock } = this.#options;
    const windows = windowsOf(model.get('router', router));
    if (windows === undefined) return undefined;
    const at = clock.wallMs();
    const known = this.#known;
    if (known?.windows === windows && known.at <= at && at < (known.opening?.closesAt ?? Infinity)) return known;
    this.#known = { windows, at, opening: openingAt(windows, at), knowsZones: knowsZones(windows) };
    return this.#known;
  }
}
