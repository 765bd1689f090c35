/**
 * Validates config types and configs on the leader, before they are proposed. A worker thread does the work, so that no
 * schema can delay a heartbeat or another write. The thread is started by the first check and exits when it is idle, so
 * it costs nothing while unused. Writes that arrive together are checked together, so that they also share one write of
 * the log.
 */

import { Worker } from 'node:worker_threads';
import { referencesIn } from '../../../messaging/contents/references.js';
import { invalidData, invalidSchema } from '../../../messaging/rules/model/config-refusal.js';
import type { SchemaProblem, SchemaQuestion } from '../../../messaging/rules/model/json-schema.js';
import { boundedCache } from '../../../messaging/util/caches.js';
import { SerialQueue } from '../../../messaging/util/serial-queue.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { dataHashOf, typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import {
  type ContentStore,
  type EntityCommand,
  type EntityStore,
  referenceRefusal,
  schemaSha256Of,
  subjectOf,
} from '../../model/index.js';
import { blocksToCheck } from './schema-blocks.js';

interface Check extends PromiseWithResolvers<SchemaProblem | null> {
  readonly question: SchemaQuestion;
}

const waitingMax = 2_048;
const idleMs = 30_000;
const heapMebibytesMax = 512;
const passedKeptMax = 16_384;
const noContents = { row: () => undefined, packed: () => undefined };

/** Whether the command sets a schema, or data that has to fit one. */
export function needsSchemaCheck(command: EntityCommand): boolean {
  const { kind, spec } = subjectOf(command);
  if (kind === 'config') return spec?.['data'] !== undefined;
  return kind === 'configType' && spec?.['schema'] !== undefined;
}

export class SchemaChecks {
  #worker: Worker | undefined;
  readonly #unsent: Check[] = [];
  /** The checks that the thread has yet to answer, each with whether it was sent in a message of its own. */
  #waiting: (Check & { readonly isAlone: boolean })[] = [];
  #idle: NodeJS.Timeout | undefined;
  readonly #contents: () => Pick<ContentStore, 'row' | 'packed'>;
  /** Checks of data with stored files run one at a time, which limits the memory used for the files. */
  readonly #withFiles = new SerialQueue();
  /** Caches the data with stored files that has passed its check, because a rollout writes the same data several times. */
  readonly #passed = boundedCache<string, true>(passedKeptMax);

  constructor(contents: () => Pick<ContentStore, 'row' | 'packed'> = () => noContents) {
    this.#contents = contents;
  }

  /**
   * Validates the command, and returns it in the form to propose. If the config or its type is missing, the command is
   * returned unchanged, and the state machine will refuse it.
   * @param wasStored the command brings back data that a cluster has held, as an import or an undo does
   * @throws QuorateError `invalid-entity` | `overloaded`
   */
  async checked(
    store: Pick<EntityStore, 'get'>,
    command: EntityCommand,
    wasStored = command.type === 'import',
  ): Promise<EntityCommand> {
    const { kind, id, spec = {} } = subjectOf(command);
    if (kind === 'configType' && isJsonMap(spec['schema'])) {
      const problem = await this.#ask({ schema: spec['schema'] });
      if (problem !== null) throw invalidSchema(problem);
      return command;
    }
    const config = command.type === 'update' ? store.get(kind, id) : { spec };
    const type = config === undefined ? undefined : store.get('configType', typeOfConfig(config));
    if (type === undefined || !isJsonMap(type.spec['schema'])) return command;
    // The spec also has the data that a rollout has staged.
    const held = command.type === 'update' ? config?.spec : undefined;
    const question = { schema: type.spec['schema'], data: spec['data'], stored: wasStored ? spec['data'] : held };
    const references = referencesIn(question.data);
    const missing = referenceRefusal(this.#contents(), references, id);
    if (missing !== undefined) throw new QuorateError(missing.code, missing.message);
    const problem = await (references.length === 0
      ? this.#ask(question)
      : this.#askWithFiles(question, schemaSha256Of(type)));
    if (problem !== null) throw invalidData(type.name, problem);
    return Object.assign({}, command, { schemaSha256: schemaSha256Of(type) });
  }

  #askWithFiles(question: SchemaQuestion, schemaSha256: string): Promise<SchemaProblem | null> {
    const key = `${schemaSha256} ${dataHashOf(question.data)}`;
    return this.#withFiles.run(async () => {
      if (this.#passed.has(key)) return null;
      const blocks = await blocksToCheck(this.#contents, question.schema, question.data);
      const problem = await this.#ask({ ...question, blocks });
      if (problem === null) this.#passed.set(key, true);
      return problem;
    });
  }

  #ask(question: SchemaQuestion): Promise<SchemaProblem | null> {
    if (this.#unsent.length + this.#waiting.length >= waitingMax)
      throw new QuorateError('overloaded', `${waitingMax} configs are waiting to be checked`);
    const check = { question, ...Promise.withResolvers<SchemaProblem | null>() };
    if (this.#unsent.push(check) === 1) queueMicrotask(() => this.#send(this.#unsent.splice(0)));
    return check.promise;
  }

  #send(checks: readonly Check[]): void {
    try {
      this.#worker ??= this.#start();
      this.#worker.postMessage(checks.map(({ question }) => question));
    } catch (error) {
      for (const check of checks) check.reject(error);
      return;
    }
    clearTimeout(this.#idle);
    this.#worker.ref();
    for (const check of checks) this.#waiting.push({ ...check, isAlone: checks.length === 1 });
  }

  #start(): Worker {
    const worker = new Worker(new URL('./schema-check-thread.js', import.meta.url), {
      resourceLimits: { maxOldGenerationSizeMb: heapMebibytesMax, maxYoungGenerationSizeMb: 8 },
    });
    worker.on('message', (problems: readonly (SchemaProblem | null)[]) => {
      if (worker !== this.#worker) return;
      for (const problem of problems) this.#waiting.shift()?.resolve(problem);
      if (this.#waiting.length > 0) return;
      worker.unref();
      this.#idle = setTimeout(() => this.#end(), idleMs).unref();
    });
    worker.on('error', (error: Error) => {
      if (worker === this.#worker) this.#onFailure(error);
    });
    return worker;
  }

  /** A check can exhaust the memory of the thread. The checks of a group are repeated singly to find out which one did. */
  #onFailure(error: Error): void {
    const waiting = this.#waiting;
    this.#end();
    const [first, ...others] = waiting;
    if (first?.isAlone !== true) {
      for (const check of waiting) this.#send([check]);
      return;
    }
    first.reject(new QuorateError('invalid-entity', `the schema could not be checked: ${error.message}`));
    // Clients retry after `overloaded`.
    for (const other of others) other.reject(new QuorateError('overloaded', 'the check of the config was interrupted'));
  }

  #end(): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
    this.#waiting = [];
  }
}
