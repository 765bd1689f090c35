/**
 * The agent applies a router's configs to any program, by writing files and running commands. `router.onConfig` decides
 * which data to apply and when to go back. The agent needs one rule for each program, from the local config file.
 * Data from the model reaches a command only on standard input or in the files, and never in a command line or a
 * variable. It chooses a path only below a rule's folder.
 *
 * managed-files.ts takes the calls of one rule. change.ts lists the steps of a change, and draft.ts has those that the dry run
 * shares. site-files.ts keeps the record of the sets of files, and disk.ts makes the disk equal to one of them.
 */
import { readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import type { RenderingHandler } from '../../messaging/clients/router/config/config-handler.js';
import type { RouterClient } from '../../messaging/clients/router/index.js';
import type { RouterLogCodeName } from '../../messaging/clients/router/log-codes.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { type ApplyRules, claimsOf, rulesNeedingRealPaths, scopeOf } from '../agent-rules/rule.js';
import { attributesWarning } from './attributes.js';
import type { RuleContext } from './commands.js';
import { followRename } from './handover.js';
import { leftBehind } from './left-behind.js';
import { ManagedFiles } from './managed-files.js';
import { findNamespace } from './real-paths.js';
import { readRecord } from './record.js';
import { SiteFiles } from './site-files.js';

export interface AgentOptions extends Omit<RuleContext, 'name' | 'folder'> {
  readonly dataDirectory: string;
}

/** One attempt reloads at most the previous files, the new ones twice, and the previous ones again. */
const reloadsMax = 4;
/** It renders the new data up to three times, and the previous data twice. The comparison with earlier data counts once. */
const rendersMax = 6;
/** Besides the renders and the reloads, it runs `check` at most twice and `health` at most twice. */
const otherCommandsMax = 4;
/** Time for writing the files of one attempt, and for ending a command that has exceeded its limit. */
const overheadMs = 15_000;

export class Agent {
  readonly #managed: readonly ManagedFiles[];
  /** Rules that have a record, but are no longer in the config file. */
  readonly #former: readonly RuleContext[];
  readonly #nameLeftBehind: () => Promise<void>;
  readonly #followRenames: () => Promise<void>;
  #keeping: Promise<unknown> = Promise.resolve();

  /** @throws QuorateError `invalid-config` if a rule cannot work on this machine. */
  constructor(rules: ApplyRules, { dataDirectory, ...shared }: AgentOptions) {
    const warning = shared.shell === undefined ? attributesWarning() : undefined;
    if (warning !== undefined)
      shared.log('warn', warning, { code: 'router.file.attributes' satisfies RouterLogCodeName });
    const unchecked = shared.shell === undefined ? rulesNeedingRealPaths(rules) : [];
    const problem = unchecked.length > 0 ? findNamespace(shared.env).problem : undefined;
    for (const type of problem === undefined ? [] : unchecked)
      shared.log('warn', `new data will be rejected: ${problem}`, {
        code: 'router.check.namespace' satisfies RouterLogCodeName,
        type,
      });
    this.#nameLeftBehind = async () => {
      for (const sentence of (await leftBehind(rules, dataDirectory)).sentences)
        shared.log('warn', sentence, { code: 'router.file.left' satisfies RouterLogCodeName });
    };
    const [folder, claims] = [resolve(dataDirectory, 'agent'), claimsOf(rules)];
    const contextOf = (name: string): RuleContext => ({ ...shared, ...claims, name, folder: resolve(folder, name) });
    this.#managed = Object.entries(rules).map(
      ([name, rule]) => new ManagedFiles(rule, contextOf(name), () => this.#keeping),
    );
    const recorded = tryOr(() => readdirSync(folder), []);
    this.#former = recorded.filter((name) => !Object.hasOwn(rules, name)).map(contextOf);
    const former = this.#former.map((each) => each.folder);
    this.#followRenames = async () => {
      for (const [name, rule] of Object.entries(rules))
        await followRename(resolve(folder, name), scopeOf(rule), former);
    };
  }

  attach(router: RouterClient): void {
    this.#keeping = this.#tidyFormerRules();
    for (const files of this.#managed) {
      const { types } = files.rule;
      if (typeof types === 'string') router.onConfig(types, handlerFor(files));
      else router.onConfig(types, handlerFor(files));
      // A failure recurs in the first call of the handler, which reports it.
      files.open().catch(() => undefined);
    }
  }

  /** The originals of a rule that is gone become ordinary files, which the log names. Its other files stay. Never rejects. */
  async #tidyFormerRules(): Promise<void> {
    await Promise.allSettled(this.#former.map(async (each) => (await filesOf(each)).keepSpares([])));
    await Promise.allSettled([this.#followRenames()]);
    const keepOriginals = async (context: RuleContext): Promise<void> => {
      const { keeper, record } = await filesOf(context);
      await keeper.keepOriginals(record.originals, { onlyNew: true });
    };
    await Promise.allSettled([...this.#former.map(keepOriginals), this.#nameLeftBehind()]);
  }

  /** Resolves when no file is being changed. An attempt that was aborted first puts the previous files back. */
  async idle(): Promise<void> {
    await this.#keeping;
    for (const files of this.#managed) await files.idle();
  }
}

async function filesOf(context: RuleContext): Promise<SiteFiles> {
  const { scope = { files: [] } } = await readRecord(context.folder, []);
  const site = new SiteFiles(scope, context);
  await site.readRecord();
  return site;
}

export function handlerFor(managed: ManagedFiles): RenderingHandler {
  const { files, health, timeout, healthDelay, healthInterval, probation, contactTimeout, onRemove } = managed.rule;
  return {
    apply: (data, call) => managed.apply(data, call),
    health: health === undefined ? undefined : ({ signal }) => managed.checkHealth(signal),
    rendering: managed,
    onRemove,
    applyTimeoutMs:
      (rendersMax * files.length + otherCommandsMax) * timeout + reloadsMax * (timeout + healthDelay) + overheadMs,
    healthTimeoutMs: (files.length + otherCommandsMax) * timeout + healthDelay + overheadMs,
    contactTimeoutMs: contactTimeout,
    healthIntervalMs: healthInterval,
    probationMs: probation,
  };
}
