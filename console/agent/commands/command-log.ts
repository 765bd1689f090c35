/**
 * The last run of each command of a rule, for an inspection. The output is filtered when the command ends, because a private
 * file that it quotes may be changed or deleted afterwards.
 */
import { type CommandName, type CommandRun, commandNames } from '../../../messaging/wire/schemas/inspection.js';
import { type Ending, endingText, type ShellResult } from './shell.js';

interface Run {
  readonly beganAtMs: number;
  readonly ended?: { readonly atMs: number; readonly ending: Ending; readonly output: string };
}

/** Filtering reads all files of the rule, so the output of passed health checks may take at most this share of the time. */
const filterShareMax = 0.01;

export class CommandLog {
  readonly #filter: (said: string) => string;
  readonly #now: () => number;
  readonly #runs = new Map<CommandName, Run>();
  /** The last filtered output of each command. Most commands print the same text on every success, so it can be reused. */
  readonly #filtered = new Map<CommandName, { readonly said: string; readonly output: string }>();
  #health: { readonly isOk: boolean; readonly sinceMs: number } | undefined;
  #filtersHealthAtMs = 0;

  /** @param filter removes private text */
  constructor(filter: (said: string) => string, now = () => performance.now()) {
    this.#filter = filter;
    this.#now = now;
  }

  /**
   * Runs a command, and returns its result with the output filtered.
   * @param command undefined for a run that an inspection does not show
   */
  async record(command: CommandName | undefined, run: () => Promise<ShellResult>): Promise<ShellResult> {
    const beganAtMs = this.#now();
    // Health checks run every few seconds, so the last result stays visible while the next check is running.
    if (command !== undefined && (command !== 'health' || !this.#runs.has(command)))
      this.#runs.set(command, { beganAtMs });
    const result = await run();
    const atMs = this.#now();
    const { isOk, said = '' } = result;
    const output = said && (isOk ? this.#outputOfSuccess(command, said) : this.#filter(said));
    const ending: Ending = result.isOk ? { type: 'exit', code: 0 } : result.ending;
    if (command !== undefined) this.#runs.set(command, { beganAtMs, ended: { atMs, ending, output } });
    if (command === 'health' && this.#health?.isOk !== isOk) this.#health = { isOk, sinceMs: beganAtMs };
    return { ...result, said: output };
  }

  #outputOfSuccess(command: CommandName | undefined, said: string): string {
    if (command === undefined) return '';
    const [earlier, beganAtMs] = [this.#filtered.get(command), this.#now()];
    if (earlier?.said === said) return earlier.output;
    if (command === 'health' && beganAtMs < this.#filtersHealthAtMs) return '[output not kept]';
    const output = this.#filter(said);
    this.#filtered.set(command, { said, output });
    if (command === 'health') this.#filtersHealthAtMs = beganAtMs + (this.#now() - beganAtMs) / filterShareMax;
    return output;
  }

  get healthForMs(): number | undefined {
    return this.#health && Math.round(this.#now() - this.#health.sinceMs);
  }

  runs(): CommandRun[] {
    return commandNames.flatMap((command) => {
      const run = this.#runs.get(command);
      if (run === undefined) return [];
      const begun = { command, beganAgoMs: Math.round(this.#now() - run.beganAtMs) };
      if (run.ended === undefined) return { ...begun, output: '' };
      const { atMs, ending, output } = run.ended;
      const how =
        ending.type === 'exit' && ending.code !== null ? { exitCode: ending.code } : { ending: endingText(ending) };
      return { ...begun, ...how, tookMs: Math.round(atMs - run.beganAtMs), output };
    });
  }
}
