/**
 * The agent applies a router's configs to any program, by writing files and running commands. `router.onConfig` decides
 * which data to apply and when to go back. The agent needs one rule for each program, from the local config file or from
 * a config that one of the site's signers has signed (delivered-rules.ts). Any other data from the model reaches a command
 * only on standard input or in the files, and never in a command line or a variable. It chooses a path only below a rule's
 * folder.
 *
 * managed-files.ts takes the calls of one rule. change.ts lists the steps of a change, and draft.ts has those that the dry run
 * shares. site-files.ts keeps the record of the sets of files, and disk.ts makes the disk equal to one of them.
 */
import { effectiveConfig } from '../../messaging/clients/router/config/effective-config.js';
import type { RouterClient } from '../../messaging/clients/router/index.js';
import type { RouterLogCodeName } from '../../messaging/clients/router/log-codes.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { rulesType } from '../../messaging/wire/kinds/config.js';
import type { Inspection } from '../../messaging/wire/schemas/inspection.js';
import { findNamespace } from './commands/real-paths.js';
import { DeliveredRules } from './delivered/delivered-rules.js';
import { localSetOf, type SiteRules, startingRules, type Verified } from './delivered/rules-record.js';
import { type AgentOptions, RunningRules } from './delivered/running-rules.js';
import { attributesWarning } from './files/attributes.js';
import { bounded, type RecentLog } from './inspection/inspection.js';
import { type ApplyRules, rulesNeedingRealPaths } from './rules/rule.js';

export class Agent {
  readonly #site: SiteRules;
  readonly #running: RunningRules;
  readonly #delivered: DeliveredRules;

  /** Starts with the delivered rules that ran last. If they fail verification, the local rules run, and the guard reports why. */
  static async open(site: SiteRules, options: AgentOptions): Promise<Agent> {
    const current = await startingRules(site, options.dataDirectory);
    // A delivered rule may name a user that no longer exists. Start with the local rules then, so that a correction can arrive.
    return tryOr(() => new Agent(site, options, current), undefined) ?? new Agent(site, options);
  }

  /** @throws QuorateError `invalid-config` if a rule cannot work on this machine. */
  constructor(site: SiteRules, options: AgentOptions, current: Verified = { set: localSetOf(site) }) {
    this.#site = site;
    this.#running = new RunningRules(current.set, options);
    this.#delivered = new DeliveredRules(site, this.#running, current, options);
    if (options.shell === undefined) warnOfMachine(current.set.rules, options);
  }

  attach(router: RouterClient): void {
    const { local, signers } = this.#site;
    const handleRules = () => router.onConfig(rulesType, this.#delivered.handlerOn(router));
    // Register the rules first, so that data which arrives together with its rule is not tried under the earlier rule.
    if (signers !== undefined) handleRules();
    this.#running.attach(router);
    if (signers !== undefined || Object.keys(local).length === 0) return;
    // Without signers, the handler is registered only once rules are delivered, in order to reject them.
    const look = (): void => {
      if (effectiveConfig(router.model, router.id, rulesType) === undefined) return;
      stopLooking();
      handleRules();
    };
    const stopLooking = router.on('change', look);
    look();
  }

  /** The log may quote any program, so it goes through the filters of all rules. */
  inspect(recent: RecentLog): Inspection {
    const { programs } = this.#running;
    const log = recent.lines((lines) => programs.reduce((filtered, each) => each.withoutSecrets(filtered), lines));
    return bounded({ programs: programs.map((each) => each.inspect()), log });
  }

  /** Resolves when no file is being changed. An attempt that was aborted first puts the previous files back. */
  idle(): Promise<void> {
    return this.#running.idle();
  }
}

function warnOfMachine(rules: ApplyRules, { env, log }: AgentOptions): void {
  const warning = attributesWarning();
  if (warning !== undefined) log('warn', warning, { code: 'router.file.attributes' satisfies RouterLogCodeName });
  const unchecked = rulesNeedingRealPaths(rules);
  const problem = unchecked.length > 0 ? findNamespace(env).problem : undefined;
  for (const type of problem === undefined ? [] : unchecked)
    log('warn', `new data will be rejected: ${problem}`, {
      code: 'router.check.namespace' satisfies RouterLogCodeName,
      type,
    });
}
