/** A program under the guard of `onConfig`, on injected time and without a disk. Its data says how it behaves. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ConfigGuard } from '../../../../../../messaging/clients/router/config/config-guard.js';
import {
  HandlerCalls,
  type RenderingHandler,
  StepError,
} from '../../../../../../messaging/clients/router/config/config-handler.js';
import { type ConfigRecord, contentOf } from '../../../../../../messaging/clients/router/config/config-store.js';
import type { Outcome } from '../../../../../../messaging/clients/router/config/config-versions.js';
import type { JsonMap } from '../../../../../../messaging/wire/kinds/document.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 1 } as const;
/** `a+b` is the data `a` together with a second config. */
function contentNamed(name: string) {
  const [is, other] = name.split('+');
  return contentOf(is === 'none' ? null : { is, ...(other && { other }) });
}
const stepMs = 250;
const reloadLimitMs = 15_000;

interface Options extends Pick<RenderingHandler, 'onRemove'> {
  readonly renders?: boolean;
  readonly hasOriginals?: boolean;
}

export class GuardedProgram {
  /** The data of each call of `apply`. */
  readonly calls: string[] = [];
  readonly reasons: (string | undefined)[] = [];
  /** Data with which the health check fails, `apply` throws, `apply` hangs, or no controller is reachable. */
  readonly sick = new Set(['sick']);
  readonly throws = new Set(['throws']);
  readonly hangs = new Set(['hangs']);
  readonly blocks = new Set(['blocks']);
  readonly clock = new ManualClock();
  saved: ConfigRecord = { type: 't', good: null, latest: null, wanted: null, failures: [], suspect: null, deaths: [] };
  /** Ends the last call that hangs. */
  release = (): void => {};
  /** If set, all data is rendered as this. */
  template: string | undefined;
  /** The data `fatal` kills the program during `apply`, and `exits` just after it. It is down for this long. */
  restartMs = 8_000;
  /** What the last call with `fatal` or `exits` was told. */
  mayHaveHarmed: boolean | undefined;
  /** If set, each `apply` restarts the program, which takes this long, and runs out of time after `reloadLimitMs`. */
  startMs: number | undefined;
  isStaged = false;
  /** What the controllers say about the newest change. */
  isUndoAutomatic: boolean | undefined = false;
  /** Whether the newest change has `--now`. */
  isNow = false;
  /** The time of day at which the router's window opens. Null if it cannot tell. */
  opensAt: number | null = 0;
  #upAtMs = -Infinity;
  guard: ConfigGuard;
  readonly #outcomes = new Map<string, Outcome>();
  #runs = 'none';
  #isDisabled = false;
  #work: Promise<unknown> | undefined;

  readonly #handler: Partial<RenderingHandler>;
  readonly #rendered = new Map<string, string>();

  constructor({ renders = false, onRemove, hasOriginals }: Options = {}) {
    const fingerprint = async (data: JsonMap) => (this.#render(data) === this.#runs ? undefined : this.#render(data));
    this.#handler = {
      onRemove,
      rendering: renders
        ? { types: ['is', 'other'], hasOriginals, hasFiles: hasOriginals, fingerprint, drift: async () => [] }
        : undefined,
    };
    this.guard = this.#start();
  }

  /** Null if the data was reported as applied. */
  outcomeOf(is: string): Outcome | undefined {
    return this.#outcomes.get(contentNamed(is).key);
  }

  async want(is: string, forMs = 5_000, router: 'enabled' | 'disabled' | 'absent' = 'enabled'): Promise<void> {
    this.#isDisabled = router === 'disabled';
    this.guard.want(contentNamed(is), position, router, this.isStaged);
    await this.pass(forMs);
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += stepMs) {
      const work = this.#work === undefined ? this.guard.next() : undefined;
      if (work !== undefined && work.atMs <= this.clock.now())
        this.#work = work
          .run()
          .catch(() => undefined)
          .finally(() => (this.#work = undefined));
      await nextTurn();
      this.clock.advance(stepMs);
    }
  }

  /** Kills the process, and starts another on what was saved. */
  async crash(needsModel = false): Promise<void> {
    const { suspect, deaths } = this.saved;
    this.guard.stop();
    await this.#work;
    this.saved = { ...this.saved, suspect: null, deaths: suspect === null ? deaths : [...deaths, suspect.key] };
    this.#runs = 'none';
    this.guard = this.#start(needsModel);
  }

  #render(data: JsonMap | undefined): string {
    return data === undefined ? 'none' : (this.template ?? String(data['is']));
  }

  #start(needsModel = false): ConfigGuard {
    const record = structuredClone(this.saved);
    const isDisabled = (): boolean => this.#isDisabled;
    const calls = new HandlerCalls(
      {
        ...this.#handler,
        apply: async (data, { reason, key, passed, mayHaveHarmed }) => {
          const is = (passed.includes(key) ? this.#rendered.get(key) : undefined) ?? this.#render(data);
          this.#rendered.set(key, is);
          this.calls.push(is);
          this.reasons.push(reason);
          if (this.startMs !== undefined) {
            [this.#upAtMs, this.#runs] = [this.clock.now() + this.startMs, is];
            await new Promise<void>((resolve) => this.clock.after(reloadLimitMs, resolve));
            throw new StepError('reload timed out', 'reload', reloadLimitMs);
          }
          const [isDown, kills] = [this.clock.now() < this.#upAtMs, is === 'fatal' || is === 'exits'];
          if (kills) this.mayHaveHarmed = mayHaveHarmed;
          if (kills && !isDown) this.#upAtMs = this.clock.now() + this.restartMs;
          if (isDown || is === 'fatal') throw new Error('down');
          if (this.throws.has(is)) throw new Error('refused');
          if (this.hangs.has(is)) await new Promise<void>((resolve) => (this.release = resolve));
          this.#runs = is;
        },
        health: () => this.clock.now() >= this.#upAtMs && !this.sick.has(this.#runs),
      },
      this.clock,
    );
    return new ConfigGuard({
      record,
      store: {
        get disabled() {
          return isDisabled();
        },
        save: async () => {
          this.saved = structuredClone(record);
        },
      },
      calls,
      clock: this.clock,
      needsModel,
      probe: async () => !this.blocks.has(this.#runs),
      askAboutUndo: async () => ({ automatic: this.isUndoAutomatic, now: this.isNow }),
      window: {
        opensAt: () => (this.opensAt === null || this.opensAt > this.clock.wallMs() ? this.opensAt : undefined),
      },
      settle: (key, outcome) => this.#outcomes.set(key, outcome),
      onChange: () => {},
    });
  }
}

/** A program whose data `good` has passed its probation. */
export async function settledProgram(options?: Options): Promise<GuardedProgram> {
  const program = new GuardedProgram(options);
  await program.want('good', 70_000);
  program.calls.length = 0;
  return program;
}
