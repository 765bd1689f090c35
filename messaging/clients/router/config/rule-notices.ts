/** Logs the state of the program of one agent rule, and raises alarms about drift in its files. */
import { someNames } from '../../../util/words.js';
import type { NewAlarm } from '../alerts.js';
import type { RouterLogCodeName } from '../log-codes.js';
import type { RouterLog } from '../options.js';
import type { ConfigGuard } from './config-guard.js';
import type { RenderingHandler } from './config-handler.js';

type Rendering = NonNullable<RenderingHandler['rendering']>;

interface Outlets {
  readonly log: RouterLog;
  readonly raise: (alarm: NewAlarm) => void;
}

const namedMax = 4;
const named = (paths: readonly string[]): string => someNames(paths, namedMax);

const sentences = {
  running: 'the program runs',
  unhealthy: 'the program is unhealthy',
  refused: 'the program keeps its files, because the rule no longer gives usable ones',
};

export class RuleNotices {
  readonly #types: readonly string[];
  readonly #rendering: Rendering;
  readonly #outlets: Outlets;
  #state: string | undefined;
  /** Part of each alarm's `kind`. Alarms of one kind are raised only once a minute, and every saved copy must be named in one. */
  #lastCopy = '';

  constructor(types: readonly string[], rendering: Rendering, outlets: Outlets) {
    this.#types = types;
    this.#rendering = rendering;
    this.#outlets = outlets;
  }

  /**
   * Logs a change of the program's state. Call this when no work is due. `quorate deploy router` reads these lines to judge new
   * rules.
   */
  noteStanding(standing: ConfigGuard['standing']): void {
    if (standing === undefined || standing.state === this.#state) return;
    this.#state = standing.state;
    const code = 'router.program.state' satisfies RouterLogCodeName;
    const level = standing.state === 'running' ? 'info' : 'warn';
    this.#outlets.log(level, sentences[standing.state], { code, type: this.#types[0], ...standing });
  }

  /** Raises an alarm when drift begins or ends. If an edit is replaced before any check has found it, only the end is raised. */
  noteDrift(known: readonly string[], found: readonly string[]): void {
    const copies = this.#rendering.takeKeptEdits?.() ?? [];
    const [before, now] = [new Set(known), new Set(found)];
    const [begun, ended] = [found.filter((path) => !before.has(path)), known.filter((path) => !now.has(path))];
    this.#lastCopy = copies.at(-1) ?? this.#lastCopy;
    if (copies.length > 0)
      this.#raise(
        'router.drift.ended',
        'warning',
        `an edit by hand was replaced, and is kept as ${named(copies)}`,
        copies,
      );
    else if (ended.length > 0)
      this.#raise('router.drift.ended', 'info', `the drift of ${named(ended)} has ended`, ended);
    if (begun.length === 0) return;
    const keeping = `The next change overwrites the edit, and saves a copy of each edited file in ${this.#rendering.editsFolder}`;
    this.#raise('router.drift.began', 'warning', `somebody has changed or deleted ${named(begun)}. ${keeping}`, begun);
  }

  #raise(code: NewAlarm['code'], severity: NewAlarm['severity'], message: string, details: readonly string[]): void {
    this.#outlets.raise({ code, kind: `${details[0]} ${this.#lastCopy}`, severity, message, details: [...details] });
  }
}
