/**
 * Applies the configs of one type: render, check, replace, reload.
 *
 * A record in the data directory is written before each replacement. It holds the file that is replaced, so that going
 * back depends on neither `render` nor `check`, which the bad config may have broken. It also notes that a reload is
 * due, because after a kill the file alone would look as if the program had loaded it.
 */
import { createHash } from 'node:crypto';
import { existsSync, promises } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import type { RouterLog } from '../../messaging/router/index.js';
import type { RouterLogCodeName } from '../../messaging/router/log-codes.js';
import { isNotFound, parseOrUndefined, replaceFile } from '../../messaging/util/atomic-file.js';
import { makeDirectory } from '../../messaging/util/make-directory.js';
import { SerialQueue } from '../../messaging/util/serial-queue.js';
import { systemFailureOf } from '../../messaging/util/system-errors.js';
import { reasonOf } from '../../messaging/util/text-file.js';
import { type FileVersion, fileVersionSchema, readVersion, writeVersion } from './file-version.js';
import { checkRule, type Owner } from './machine-check.js';
import type { ApplyRule } from './rule.js';
import { runShell, type ShellOptions } from './shell.js';

export interface Surroundings {
  readonly type: string;
  /** A private folder for the record, and for the file that `check` sees. */
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly log: RouterLog;
}

/** A version of the file, and the hash of the data that it belongs to. The hash is null if there was no config. */
const stepSchema = z.object({ hash: z.string().nullable(), file: fileVersionSchema.nullable() });
type Step = z.infer<typeof stepSchema>;

const recordSchema = z.object({
  path: z.string(),
  /** The file before the agent first changed it. It returns when the router has no config of this type. */
  original: fileVersionSchema.nullable(),
  hash: stepSchema.shape.hash,
  previous: stepSchema.nullable(),
  isReloadDue: z.boolean(),
});
type FileRecord = Readonly<z.infer<typeof recordSchema>>;

const newFileMode = 0o644;
/** Leaves room for the words around the output, within the 256 characters of a reason. */
const saidCharactersMax = 170;

export class ManagedFile {
  readonly rule: ApplyRule;
  readonly #at: Surroundings;
  readonly #owner: Owner;
  readonly #recordPath: string;
  /** Null while the agent has not changed the file, and undefined until the record is read. */
  #record: FileRecord | null | undefined;
  readonly #queue = new SerialQueue();

  /** @throws QuorateError `invalid-config` */
  constructor(rule: ApplyRule, surroundings: Surroundings) {
    this.rule = rule;
    this.#at = surroundings;
    this.#owner = checkRule(surroundings.type, rule);
    this.#recordPath = join(surroundings.folder, 'record.json');
  }

  /** Calls run one after the other, because an aborted call may still be restoring the previous file. */
  apply(data: unknown, signal: AbortSignal): Promise<void> {
    return this.#queue
      .run(() => this.#apply(data, signal))
      .catch((error: unknown) => {
        const failure = systemFailureOf(error);
        throw failure === undefined ? error : new Error(`cannot update ${this.rule.file}: ${failure.message}`);
      });
  }

  async idle(): Promise<void> {
    await this.#queue.drained();
  }

  /** Passes if there is neither a config nor a file, because the program then has nothing to serve. */
  async checkHealth(signal: AbortSignal): Promise<void> {
    const { health, file, timeout } = this.rule;
    if (health === undefined || ((await this.#load()) === null && !existsSync(file))) return;
    const result = await runShell(health, { env: this.#envFor(file), timeoutMs: timeout, signal });
    if (!result.isOk) throw new Error(endOf(result.said) || result.ending);
  }

  async #apply(data: unknown, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const record = await this.#load();
    if (data === undefined)
      return record === null ? undefined : this.#goBack(record, { hash: null, file: record.original });
    const hash = createHash('sha256').update(JSON.stringify(data)).digest('hex');
    if (record?.previous?.hash === hash) return this.#goBack(record, record.previous);

    const present = await readVersion(this.rule.file);
    const isLoaded = record?.hash === hash && !record.isReloadDue;
    const base64 = await this.#prepare(data, present, signal).catch((error: unknown) => {
      // The program already runs this data, so the failure is no reason to go back to an earlier file.
      if (!isLoaded || present === null || signal.aborted) throw error;
      const code = 'router.file.kept' satisfies RouterLogCodeName;
      this.#at.log('warn', `kept ${this.rule.file}: ${reasonOf(error)}`, { code, type: this.#at.type });
      return present.base64;
    });
    signal.throwIfAborted();
    const wanted = this.#versionOf(base64, present);
    const isChanged = base64 !== present?.base64;
    const before: Step = { hash: record?.hash ?? null, file: present };
    const wasReloadDue = record?.isReloadDue ?? false;
    const next: FileRecord = {
      path: this.rule.file,
      original: record === null ? present : record.original,
      hash,
      // After an interrupted attempt, it is unknown which data the present file belongs to.
      previous: hash === before.hash || wasReloadDue ? null : before,
      isReloadDue: isChanged || wasReloadDue,
    };
    await this.#save(next);
    try {
      if (!isDeepStrictEqual(wanted, present)) await writeVersion(this.rule.file, wanted);
    } catch (error) {
      await this.#saveIfPossible(record);
      throw error;
    }
    if (!next.isReloadDue) return;
    try {
      await this.#reload(signal);
    } catch (error) {
      // If this reload fails too, it stays due, and the next call repeats it.
      await this.#goBack(next, before).catch(() => undefined);
      throw error;
    }
    this.#at.log('info', `wrote ${this.rule.file} and reloaded`, { type: this.#at.type });
    await this.#saveIfPossible({ ...next, isReloadDue: false });
  }

  /** Puts an earlier file back. This cannot be aborted, so that a stopping agent leaves a file that has worked. */
  async #goBack(record: FileRecord, { hash, file }: Step): Promise<void> {
    const present = await readVersion(this.rule.file);
    const isReloadDue = record.isReloadDue || present?.base64 !== file?.base64;
    await this.#saveIfPossible({ ...record, isReloadDue });
    if (!isDeepStrictEqual(file, present)) await writeVersion(this.rule.file, file);
    if (isReloadDue) {
      await this.#reload(undefined);
      const verb = file === null ? 'removed' : 'restored';
      this.#at.log('info', `${verb} ${this.rule.file} and reloaded`, { type: this.#at.type });
    }
    await this.#saveIfPossible(hash === null ? null : { ...record, hash, previous: null, isReloadDue: false });
  }

  #versionOf(base64: string, present: FileVersion | null): FileVersion {
    return {
      base64,
      mode: this.rule.mode ?? present?.mode ?? newFileMode,
      uid: this.#owner.uid ?? present?.uid ?? -1,
      gid: this.#owner.gid ?? present?.gid ?? -1,
    };
  }

  /** Returns the new contents as base64, after checking them unless the file already has them. */
  async #prepare(data: unknown, present: FileVersion | null, signal: AbortSignal): Promise<string> {
    const base64 = (await this.#render(data, signal)).toString('base64');
    if (base64 !== present?.base64) await this.#check(base64, signal);
    return base64;
  }

  async #render(data: unknown, signal: AbortSignal): Promise<Buffer> {
    const { render, file } = this.rule;
    if (render === undefined) return Buffer.from(`${JSON.stringify(data, null, 2)}\n`);
    const output = await this.#run('render', render, file, { signal, input: `${JSON.stringify(data)}\n` });
    // A pipeline whose first command fails still exits with 0, and most programs accept an empty file.
    if (!/\S/.test(output.toString('latin1'))) throw new Error('render printed nothing');
    return output;
  }

  /** The unchecked file stays out of the program's folder, where a pattern such as `conf.d/*` could include it. */
  async #check(base64: string, signal: AbortSignal): Promise<void> {
    const { check, file } = this.rule;
    if (check === undefined) return;
    const candidate = join(this.#at.folder, 'new', basename(file));
    makeDirectory(dirname(candidate), 0o700);
    try {
      await promises.writeFile(candidate, base64, { encoding: 'base64', mode: 0o600 });
      await this.#run('check', check, candidate, { signal });
    } finally {
      await promises.rm(candidate, { force: true });
    }
  }

  async #reload(signal: AbortSignal | undefined): Promise<void> {
    const { reload, file, health, healthDelay } = this.rule;
    await this.#run('reload', reload, file, { signal, mayStartDaemon: true });
    // Most reload commands only send a signal, so an immediate health check would still test the old config.
    if (health !== undefined) await sleep(healthDelay, undefined, { signal }).catch(() => undefined);
  }

  /** Returns the command's output. @throws Error with the reason for the rejection. */
  async #run(
    name: string,
    line: string,
    file: string,
    options: Omit<ShellOptions, 'env' | 'timeoutMs'>,
  ): Promise<Buffer> {
    const result = await runShell(line, { ...options, env: this.#envFor(file), timeoutMs: this.rule.timeout });
    if (result.isOk) return result.output;
    const failure = `${name} failed (${result.ending})`;
    this.#at.log('info', failure, { type: this.#at.type, output: result.said });
    const said = endOf(result.said.replaceAll(file, () => basename(file)));
    throw new Error(said === '' ? failure : `${failure}: ${said}`);
  }

  #envFor(file: string): NodeJS.ProcessEnv {
    return { ...this.#at.env, QUORATE_FILE: file };
  }

  async #load(): Promise<FileRecord | null> {
    if (this.#record !== undefined) return this.#record;
    const text = await promises.readFile(this.#recordPath, 'utf8').catch((error: unknown) => {
      if (!isNotFound(error)) throw error;
    });
    const path = this.rule.file;
    // A damaged record may have said that a reload is due. The present file is then the only one to return to.
    const stored: FileRecord | null =
      text === undefined
        ? null
        : (recordSchema.safeParse(parseOrUndefined(text)).data ?? {
            path,
            original: await readVersion(path),
            hash: null,
            previous: null,
            isReloadDue: true,
          });
    this.#record ??= stored?.path === path ? stored : null;
    return this.#record;
  }

  async #save(record: FileRecord | null): Promise<void> {
    if (isDeepStrictEqual(record, this.#record)) return;
    makeDirectory(this.#at.folder, 0o700);
    if (record === null) await promises.rm(this.#recordPath, { force: true });
    else await replaceFile(this.#recordPath, JSON.stringify(record));
    this.#record = record;
  }

  /** A full disk must neither prevent the return to a good file, nor reject a file that is already loaded. */
  async #saveIfPossible(record: FileRecord | null): Promise<void> {
    await this.#save(record).catch((error: unknown) => {
      this.#at.log('info', `cannot write ${this.#recordPath}: ${reasonOf(error)}`, { type: this.#at.type });
    });
    this.#record = record;
  }
}

function endOf(text: string): string {
  return text.length <= saidCharactersMax ? text : `…${text.slice(-saidCharactersMax).toWellFormed()}`;
}
