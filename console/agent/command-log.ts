/** The last run of each command of a rule, for an inspection. */
import { type CommandName, type CommandRun, commandNames } from '../../messaging/wire/schemas/inspection.js';
import { type Ending, endingText } from './shell.js';

interface Run {
  readonly beganAtMs: number;
  readonly ended?: {
    readonly atMs: number;
    readonly ending: Ending;
    /** Filtering reads the site's files, so the output of a command that succeeds is filtered only on request. */
    readonly output: () => string;
  };
}

export class CommandLog {
  readonly #runs = new Map<CommandName, Run>();
  #health: { readonly isOk: boolean; readonly sinceMs: number } | undefined;

  /** Returns a function that records the end. A health check runs every few seconds, so its last result stays until then. */
  begin(command: CommandName): (ending: Ending | undefined, output: () => string) => void {
    const beganAtMs = performance.now();
    if (command !== 'health' || !this.#runs.has(command)) this.#runs.set(command, { beganAtMs });
    return (failure, output) => {
      const [atMs, isOk] = [performance.now(), failure === undefined];
      this.#runs.set(command, { beganAtMs, ended: { atMs, ending: failure ?? { type: 'exit', code: 0 }, output } });
      if (command === 'health' && this.#health?.isOk !== isOk) this.#health = { isOk, sinceMs: beganAtMs };
    };
  }

  get healthForMs(): number | undefined {
    return this.#health && Math.round(performance.now() - this.#health.sinceMs);
  }

  runs(): CommandRun[] {
    return commandNames.flatMap((command) => {
      const run = this.#runs.get(command);
      if (run === undefined) return [];
      const begun = { command, beganAgoMs: Math.round(performance.now() - run.beganAtMs) };
      if (run.ended === undefined) return { ...begun, output: '' };
      const { atMs, ending, output } = run.ended;
      const how =
        ending.type === 'exit' && ending.code !== null ? { exitCode: ending.code } : { ending: endingText(ending) };
      return { ...begun, ...how, tookMs: Math.round(atMs - run.beganAtMs), output: output() };
    });
  }
}
