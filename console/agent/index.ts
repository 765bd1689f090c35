/**
 * The agent applies a router's configs to any program, by writing a file and running commands. `router.onConfig` decides
 * which data to apply and when to go back. The agent needs one rule for each config type, from the local config file.
 * Data from the model reaches a command only on standard input or in the file, and never in a command line, a variable
 * or a path.
 */
import { resolve } from 'node:path';
import type { RouterClient, RouterLog } from '../../messaging/router/index.js';
import { ManagedFile } from './managed-file.js';
import type { ApplyRules } from './rule.js';

export interface AgentOptions {
  readonly routerId: string;
  readonly dataDirectory: string;
  readonly env: NodeJS.ProcessEnv;
  readonly log: RouterLog;
}

/** One attempt runs at most render, check, reload, and a second reload for the previous file. */
const commandsPerAttemptMax = 4;
/** Time for writing the files of one attempt, and for ending a command that has exceeded its limit. */
const overheadMs = 15_000;

export class Agent {
  readonly #files: ReadonlyMap<string, ManagedFile>;

  /** @throws QuorateError `invalid-config` if a rule cannot work on this machine. */
  constructor(rules: ApplyRules, { routerId, dataDirectory, env, log }: AgentOptions) {
    const shared = { ...withoutOwnSettings(env), QUORATE_ROUTER_ID: routerId };
    this.#files = new Map(
      Object.entries(rules).map(([type, rule]) => {
        const folder = resolve(dataDirectory, 'agent', type);
        return [type, new ManagedFile(rule, { type, folder, env: shared, log })];
      }),
    );
  }

  attach(router: RouterClient): void {
    for (const [type, file] of this.#files) {
      const { health, timeout, healthDelay, healthInterval, probation, contactTimeout } = file.rule;
      router.onConfig(type, {
        apply: (data, { signal }) => file.apply(data, signal),
        ...(health === undefined ? {} : { health: ({ signal }) => file.checkHealth(signal) }),
        applyTimeoutMs: commandsPerAttemptMax * timeout + healthDelay + overheadMs,
        healthTimeoutMs: timeout + overheadMs,
        ...(contactTimeout === undefined ? {} : { contactTimeoutMs: contactTimeout }),
        ...(healthInterval === undefined ? {} : { healthIntervalMs: healthInterval }),
        ...(probation === undefined ? {} : { probationMs: probation }),
      });
    }
  }

  /** Resolves when no file is being changed. An attempt that was aborted first puts the previous file back. */
  async idle(): Promise<void> {
    for (const file of this.#files.values()) await file.idle();
  }
}

/** These variables can hold the router's credentials, and the output of a command is sent to the controllers. */
function withoutOwnSettings(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !/^(QUORATE|NATS)_/.test(name)));
}
