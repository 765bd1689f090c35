/**
 * The handler of one rule. The guard says which data is wanted, which is good, and which it may return to. This class turns each
 * such call into a new set of files (change.ts), or into the return to a recorded one (program.ts), one call at a time.
 */

import { noConfig } from '../../messaging/clients/router/config/guard-state.js';
import type { RouterLogCodeName } from '../../messaging/clients/router/log-codes.js';
import { type Blocks, noBlocks } from '../../messaging/contents/read.js';
import { reasonOf } from '../../messaging/files/text-file.js';
import { SerialQueue } from '../../messaging/util/serial-queue.js';
import { systemFailureOf } from '../../messaging/util/system-errors.js';
import { tryOr } from '../../messaging/util/try-or.js';
import type { InspectedProgram } from '../../messaging/wire/schemas/inspection.js';
import type { ReportedRule } from '../../messaging/wire/schemas/rollout.js';
import { change, type RuleParts } from './change.js';
import { CommandError, RuleCommands, type RuleContext } from './commands/commands.js';
import { differingPaths, type FileVersion, sha256Of } from './files/file-version.js';
import { isFirstConfig, SiteFiles } from './files/site-files.js';
import { inspectFiles } from './inspection/inspect-files.js';
import { type Call, Program } from './program.js';
import { mapValues } from './record/record.js';
import { type ApplyRule, hashOfRule, scopeOf, typesOf } from './rules/rule.js';

/** The systemd unit makes a folder writable by mounting it, and the mount is lost if the folder is deleted. */
const readOnlyRemedy = '; if the folder is new, run `quorate deploy router` on the site';

export class ManagedFiles {
  readonly rule: ApplyRule;
  readonly types: ApplyRule['types'];
  readonly editsFolder: string;
  isDelivered = false;
  readonly #hash: string;
  readonly #context: RuleContext;
  readonly #parts: RuleParts;
  /** An aborted call may still be restoring the previous files. */
  readonly #queue = new SerialQueue();
  readonly #isReady: () => Promise<unknown>;
  #isOpen = false;
  #blocks: Blocks;

  /** @param isReady resolves when the record may be read. @throws QuorateError `invalid-config` */
  constructor(rule: ApplyRule, given: RuleContext, isReady: () => Promise<unknown> = async () => undefined) {
    this.#blocks = given.blocks ?? noBlocks;
    const context: RuleContext = { ...given, blocks: (hash) => this.#blocks(hash) };
    const commands = new RuleCommands(rule, context);
    const site = new SiteFiles(scopeOf(rule), context, commands);
    this.rule = rule;
    this.types = rule.types;
    this.#hash = hashOfRule(rule);
    this.editsFolder = site.keeper.folder;
    this.#context = context;
    this.#isReady = isReady;
    this.#parts = { rule, site, commands, program: new Program(site, commands, context) };
  }

  readFrom(blocks: Blocks): void {
    this.#blocks = blocks;
  }

  /** Reads the record. If the previous process was killed between two files, the set that was loaded last returns. */
  open(): Promise<void> {
    return this.#inTurn(async () => undefined);
  }

  runningKey(): Promise<string | undefined> {
    return this.#inTurn(async () => this.#parts.site.record.loaded ?? undefined).catch(() => undefined);
  }

  apply(data: unknown, call: Call): Promise<void> {
    const { site, program } = this.#parts;
    return this.#inTurn(async () => {
      call.signal.throwIfAborted();
      program.refuseReturn(call);
      if (data === undefined) return this.#release(call);
      const saved = call.passed.includes(call.key) ? site.saved(call.key, data) : undefined;
      return saved === undefined ? change(this.#parts, data, call) : program.restore(call.key, saved, call);
    });
  }

  get reportedRule(): ReportedRule {
    return { name: this.#context.name, hash: this.#hash, ...(this.isDelivered && { delivered: true }) };
  }

  /** Whether the rule's `reload` has run in this process, successfully or not. */
  get hasReloaded(): boolean {
    return this.#parts.commands.hasReloaded;
  }

  /** Makes the next call reload the program, also after a restart. */
  markReloadDue(): Promise<void> {
    const { site } = this.#parts;
    return this.#inTurn(async () => site.loaded && site.save({ ...site.record, isReloadDue: true })).catch(
      () => undefined,
    );
  }

  /** Reloads the program with the files that it already has, to test a changed `reload`. */
  async reload(signal: AbortSignal): Promise<void> {
    const { site, program } = this.#parts;
    await this.markReloadDue();
    return this.#inTurn(async () => program.load(site.record.loaded ?? noConfig.key, 'kept', signal));
  }

  /**
   * Restores the originals, whatever `onRemove` says. A failing `reload` is only logged, because it may be why the rule is
   * removed.
   */
  async restoreOriginals(): Promise<void> {
    await this.#inTurn(() => this.#release({ reason: 'revert', passed: [] }, true)).catch((error: unknown) =>
      this.#context.log('info', reasonOf(error), { type: this.#context.name }),
    );
  }

  keepReady(keys: readonly string[]): Promise<void> {
    return this.#inTurn(async () => this.#parts.site.keepSpares(keys)).catch(() => undefined);
  }

  retry(): void {
    this.#parts.program.markInDoubt();
  }

  get hasOriginals(): boolean {
    return Object.values(this.#parts.site.record.originals).some(Boolean);
  }

  get hasFiles(): boolean {
    return this.#parts.program.hasFiles;
  }

  get unchanged(): readonly string[] {
    return [this.types].flat().filter((type) => this.#parts.site.loaded?.unchanged?.includes(type));
  }

  idle(): Promise<void> {
    return this.#queue.drained();
  }

  async checkHealth(signal: AbortSignal): Promise<void> {
    await this.open();
    await this.#parts.program.checkHealth(signal, (work) => this.#inTurn(work));
  }

  /** A hash of what the running data renders to now; undefined if that is what the program has. */
  fingerprint(data: unknown, signal: AbortSignal): Promise<string | undefined> {
    const { site, commands } = this.#parts;
    return this.#inTurn(async () => {
      const { revision = '', files: loaded = {} } = site.loaded ?? {};
      const present = site.read(tryOr(() => [...commands.deliveryOf(data).files.keys()], []));
      const files = await commands.render(data, [present, loaded], { signal, revision }).catch((error: unknown) => {
        const code = 'router.file.kept' satisfies RouterLogCodeName;
        this.#context.log('warn', `kept ${site.names}: ${reasonOf(error)}`, { code, type: this.#context.name });
        throw error;
      });
      const sets = [{ ...site.filesOf({ revision, files }), ...files }, site.filesOf(site.loaded)];
      const isTakeover = Object.keys(files).some((path) => !loaded[path] || site.record.dropped?.[path] !== undefined);
      if (
        !isTakeover &&
        !site.hasOtherFolders(site.loaded) &&
        sets.every((each) => differingPaths(each, present).length === 0)
      )
        return;
      // This hash is stored, so its input must keep this form. Otherwise, a rendering that was given up would be tried again.
      const encoded = ({ sha256, bytes, ...access }: FileVersion) => ({
        base64: access.root ? undefined : bytes?.toString('base64'),
        ...access,
      });
      return sha256Of(JSON.stringify([revision, mapValues(files, (version) => version && encoded(version))]));
    });
  }

  async drift(): Promise<readonly string[]> {
    return this.#parts.site.drift();
  }

  /** Neither runs a command nor waits for a running one. */
  inspect(): InspectedProgram {
    const { site, commands } = this.#parts;
    return {
      rule: this.#context.name,
      types: [...typesOf(this.rule)],
      healthForMs: commands.log.healthForMs,
      commands: commands.log.runs(),
      ...inspectFiles(site, this.rule.folder?.path, this.#context, (lines) => this.withoutSecrets(lines)),
    };
  }

  withoutSecrets(lines: readonly string[]): readonly string[] {
    return this.#parts.commands.withoutSecrets(lines);
  }

  takeKeptEdits(): readonly string[] {
    return this.#parts.site.keeper.takeCopies();
  }

  /** Restores the originals, and stops managing the files. */
  async #release({ reason, passed }: Pick<Call, 'reason' | 'passed'>, isFinal = false): Promise<void> {
    const { site, program } = this.#parts;
    const set = await site.originals(reason !== 'change');
    if (set === undefined) return;
    // A program that was down before its first config cannot reload the originals either. No later change could end that.
    const wasNeverRunning = reason === 'change' && isFirstConfig(passed) && !site.record.suspects?.length;
    await program.restore(noConfig.key, set, { reason }).catch((error: unknown) => {
      if (!(wasNeverRunning || isFinal) || !(error instanceof CommandError)) throw error;
      this.#context.log('info', `restored ${site.names}, but ${reasonOf(error)}`, { type: this.#context.name });
    });
    await site.forget(passed);
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const { site } = this.#parts;
    const opened = async (): Promise<Result> => {
      if (!this.#isOpen) await this.#isReady().then(() => site.readRecord());
      await site.followLinks();
      if (!this.#isOpen) await site.finishInterrupted();
      this.#isOpen = true;
      return work();
    };
    return this.#queue.run(opened).catch((error: unknown) => {
      const failure = systemFailureOf(error);
      if (failure === undefined) throw error;
      const remedy = failure.code === 'read-only-disk' && this.#context.env['INVOCATION_ID'] ? readOnlyRemedy : '';
      throw new Error(`cannot update ${site.names}: ${failure.message}${remedy}`);
    });
  }
}
