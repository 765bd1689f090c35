/**
 * The file in which a router keeps its last good configs, and what it was trying when it stopped. A file that cannot be
 * read or written raises an alarm, but never keeps the router from applying a config.
 */

import { hash } from 'node:crypto';
import { readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { hasReferences } from '../../../contents/references.js';
import { isNotFound, replaceFile } from '../../../files/atomic-file.js';
import { SerialQueue } from '../../../util/serial-queue.js';
import { parseOrUndefined } from '../../../util/try-or.js';
import { rulesType } from '../../../wire/kinds/config.js';
import { isJsonMap, type JsonMap } from '../../../wire/kinds/document.js';
import { canonicalJson } from '../../../wire/model/entity-hash.js';
import { positionSchema } from '../../../wire/position.js';
import { applyStepSchema } from '../../../wire/schemas/rollout.js';
import type { NewAlarm } from '../alerts.js';
import { reasonOf } from '../apply/verdicts.js';
import type { ConfigTypes } from './effective-config.js';

export const configFileName = 'quorate-configs.json';
const ignoredFileName = 'quorate-configs.ignored.json';

const contentSchema = z.object({
  /** Hash of the data. Configs are compared by it, and not by their versions. */
  key: z.string(),
  /** Null means that the router has no config. */
  data: z.custom<JsonMap>(isJsonMap).nullable(),
});
export type Content = Readonly<z.infer<typeof contentSchema>>;

const failureSchema = z.object({
  key: z.string(),
  cause: z.enum(['threw', 'timeout', 'unhealthy', 'cut-off', 'died']),
  reason: z.string(),
  causeId: z.string().optional(),
  step: applyStepSchema.optional(),
  attempts: z.int(),
  final: z.boolean(),
});
export type Failure = Readonly<z.infer<typeof failureSchema>>;

const recordSchema = z.object({
  /** The config type, or the types of a list, each followed by a space. */
  type: z.string(),
  /** Whether the program has ever run a config. */
  hasRun: z.boolean().optional(),
  /** Whether the health check has ever passed with hand-written files: see originals.ts. */
  wereOriginalsHealthy: z.boolean().optional(),
  /** The newest data that has passed its probation. */
  good: contentSchema.nullable(),
  /** Newer data that is in place, but is still on probation. */
  latest: contentSchema.nullable(),
  /** The key of `latest`, if it is in place but has never passed a health check. */
  unverified: z.string().optional(),
  /** The keys of data, and of its changed configs, that an agent has tried on a healthy program, and that has not passed. */
  triedWhileHealthy: z.array(z.string()).optional(),
  /** The key of the data that the model asked for last, and the model's position at that time. */
  wanted: z.object({ key: z.string(), position: positionSchema }).nullable(),
  /** Set if the wanted data does not wait for the window: see window-rule.ts. */
  isUrgent: z.boolean().optional(),
  /** When the last change was made, in milliseconds since 1970, and the keys of the data before it. */
  changed: z.object({ at: z.number(), from: z.array(z.string()) }).optional(),
  /** The keys of recently rejected data, each with the data that the router ran instead. */
  fallbacks: z.array(z.object({ rejected: z.string(), ran: contentSchema })).optional(),
  /** The data that worked before the newest change, until that has passed its probation: see withdrawn.ts. */
  withdrawn: contentSchema.optional(),
  failures: z.array(failureSchema),
  /** The data to blame if the process dies now. */
  suspect: z.object({ key: z.string(), isApplying: z.boolean() }).nullable(),
  /** The key of the suspect at each recent death. */
  deaths: z.array(z.string()),
});
export type ConfigRecord = z.infer<typeof recordSchema>;

const stateSchema = z.object({
  cluster: z.string(),
  router: z.string(),
  disabled: z.boolean(),
  records: z.array(recordSchema),
});
/** Format 2 marks a file with references, which an earlier release must not read, because it would apply them as data. */
const fileSchema = z.object({ format: z.literal([1, 2]), sha256: z.string(), state: z.unknown() });

export function contentOf(data: JsonMap | null): Content {
  return { key: sha256Of(data), data };
}

export interface ConfigStoreOptions {
  readonly cluster: string;
  readonly router: string;
  readonly directory: string;
  readonly raise: (alarm: NewAlarm) => void;
}

export class ConfigStore {
  /** Whether the router was disabled when it last heard from a controller. */
  disabled = false;
  readonly #options: ConfigStoreOptions;
  readonly #path: string;
  #records: ConfigRecord[] = [];
  #written: string;
  readonly #writes = new SerialQueue();

  constructor(options: ConfigStoreOptions) {
    this.#options = options;
    this.#path = join(options.directory, configFileName);
    this.#written = this.#text();
  }

  /** Reads the file, and counts a death if the previous process left a suspect in it. Never rejects. */
  async load(): Promise<void> {
    try {
      this.#parse(await readFile(this.#path, 'utf8'));
    } catch (error) {
      if (isNotFound(error)) return;
      await rename(this.#path, join(this.#options.directory, ignoredFileName)).catch(() => {});
      return this.#raise('router.configs.ignored', `the last good configs in ${this.#path} are ignored`, error);
    }
    this.#written = this.#text();
    // A config that was being applied is a likelier cause than those of other types that were on probation.
    const wasApplying = this.#records.some(({ suspect }) => suspect?.isApplying);
    for (const record of this.#records) {
      if (record.suspect?.isApplying === wasApplying) record.deaths.push(record.suspect.key);
      record.suspect = null;
    }
  }

  /** Whether the router has never applied a config. Delivered rules do not count, because they configure no program. */
  get hasNeverRun(): boolean {
    return this.#records.every(
      ({ type, hasRun, good, latest }) => type === rulesType || (!hasRun && good?.data == null && latest?.data == null),
    );
  }

  /** The caller changes the record in place, and then calls {@link save}. */
  recordOf(types: ConfigTypes): ConfigRecord {
    const isList = typeof types !== 'string';
    const type = nameOf(types);
    // A list keeps its last good data when a type is added to it or dropped.
    const overlaps = (record: ConfigRecord): boolean =>
      isList &&
      record.type
        .split(' ')
        .slice(0, -1)
        .some((each) => types.includes(each));
    const found = this.#records.find((record) => record.type === type) ?? this.#records.find(overlaps);
    if (found !== undefined) return Object.assign(found, { type });
    const record = { type, good: null, latest: null, wanted: null, failures: [], suspect: null, deaths: [] };
    this.#records.push(record);
    return record;
  }

  /**
   * Gives a handler whose types have all changed the record of the data that its program still runs.
   * @param handled the types of all handlers, whose records stay their own
   */
  inherit(types: ConfigTypes, runningKey: string, handled: readonly string[]): void {
    const names = (record: ConfigRecord, any: readonly string[]) =>
      record.type.split(' ').some((each) => any.includes(each));
    const isEmpty = ({ good, latest }: ConfigRecord) => good?.data == null && latest?.data == null;
    const own = this.#records.filter((record) => names(record, [types].flat()));
    const former = this.#records.find(
      (record) =>
        !names(record, handled) && [record.good, record.latest].some((each) => each?.data && each.key === runningKey),
    );
    if (former === undefined || !own.every(isEmpty)) return;
    this.#records = this.#records.filter((record) => !own.includes(record));
    former.type = nameOf(types);
  }

  /** Writes the file if anything has changed since the last successful write. Never rejects. */
  save(): Promise<void> {
    return this.#writes
      .run(async () => {
        const text = this.#text();
        if (text === this.#written) return;
        const format = hasReferences(this.#records) ? 2 : 1;
        await replaceFile(
          this.#path,
          `{"format":${format},"sha256":"${sha256Of(JSON.parse(text))}","state":${text}}\n`,
        );
        this.#written = text;
      })
      .catch((error: unknown) =>
        this.#raise('router.configs.unsaved', 'the last good configs could not be written to disk', error),
      );
  }

  #text(): string {
    const { cluster, router } = this.#options;
    return JSON.stringify({ cluster, router, disabled: this.disabled, records: this.#records });
  }

  #parse(text: string): void {
    const { data: file } = fileSchema.safeParse(parseOrUndefined(text));
    const { data: state } = stateSchema.safeParse(file?.state);
    if (state === undefined || file?.sha256 !== sha256Of(file?.state))
      throw new Error('the file is damaged, or was written by a newer version');
    if (state.cluster !== this.#options.cluster || state.router !== this.#options.router)
      throw new Error(`the file belongs to the router ${state.router} of the cluster ${state.cluster}`);
    this.disabled = state.disabled;
    this.#records = state.records;
  }

  #raise(code: NewAlarm['code'], message: string, error: unknown): void {
    this.#options.raise({ code, kind: '', severity: 'warning', message, details: [reasonOf(error)] });
  }
}

function sha256Of(value: unknown): string {
  return hash('sha256', canonicalJson(value));
}

function nameOf(types: ConfigTypes): string {
  return typeof types === 'string' ? types : types.map((each) => `${each} `).join('');
}
