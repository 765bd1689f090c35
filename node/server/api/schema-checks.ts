/**
 * Validates config types and configs on the leader, before they are proposed. A worker thread does the work, so that no
 * schema can delay a heartbeat or another write. The thread is started by the first check and exits when it is idle, so
 * it costs nothing while unused.
 */
import { Worker } from 'node:worker_threads';
import { QuorateError } from '../../../messaging/errors.js';
import { typeOfConfig } from '../../../messaging/kinds/config.js';
import { invalidData, invalidSchema } from '../../../messaging/kinds/config-refusal.js';
import { isJsonMap, type JsonMap } from '../../../messaging/kinds/document.js';
import type { SchemaProblem } from '../../../messaging/kinds/json-schema.js';
import { type EntityCommand, type EntityStore, schemaSha256Of, subjectOf } from '../../model/index.js';

/**
 * A request to the worker thread to validate `data` against `schema`. Without `data`, the schema itself is validated.
 */
export interface SchemaQuestion {
  readonly schema: JsonMap;
  readonly data?: unknown;
}

const waitingMax = 2_048;
const idleMs = 30_000;
const heapMebibytesMax = 256;

/** Whether the command sets a schema, or data that has to fit one. */
export function needsSchemaCheck(command: EntityCommand): boolean {
  const { kind, spec } = subjectOf(command);
  if (kind === 'config') return spec?.['data'] !== undefined;
  return kind === 'configType' && spec?.['schema'] !== undefined;
}

export class SchemaChecks {
  #worker: Worker | undefined;
  #waiting: PromiseWithResolvers<SchemaProblem | null>[] = [];
  #idle: NodeJS.Timeout | undefined;

  /**
   * Validates the command, and returns it in the form to propose. If the config or its type is missing, the command is
   * returned unchanged, and the state machine will refuse it.
   * @throws QuorateError `invalid-entity` | `overloaded`
   */
  async checked(store: Pick<EntityStore, 'get'>, command: EntityCommand): Promise<EntityCommand> {
    const { kind, id, spec = {} } = subjectOf(command);
    if (kind === 'configType' && isJsonMap(spec['schema'])) {
      const problem = await this.#ask({ schema: spec['schema'] });
      if (problem !== null) throw invalidSchema(problem);
      return command;
    }
    const config = command.type === 'update' ? store.get(kind, id) : { spec };
    const type = config === undefined ? undefined : store.get('configType', typeOfConfig(config));
    if (type === undefined || !isJsonMap(type.spec['schema'])) return command;
    const problem = await this.#ask({ schema: type.spec['schema'], data: spec['data'] });
    if (problem !== null) throw invalidData(type.name, problem);
    return Object.assign({}, command, { schemaSha256: schemaSha256Of(type) });
  }

  #ask(question: SchemaQuestion): Promise<SchemaProblem | null> {
    if (this.#waiting.length >= waitingMax)
      throw new QuorateError('overloaded', `${waitingMax} configs are waiting to be checked`);
    clearTimeout(this.#idle);
    this.#worker ??= this.#start();
    this.#worker.ref();
    this.#worker.postMessage(question);
    const answer = Promise.withResolvers<SchemaProblem | null>();
    this.#waiting.push(answer);
    return answer.promise;
  }

  #start(): Worker {
    const worker = new Worker(new URL('./schema-check-thread.js', import.meta.url), {
      resourceLimits: { maxOldGenerationSizeMb: heapMebibytesMax, maxYoungGenerationSizeMb: 8 },
    });
    worker.on('message', (problem: SchemaProblem | null) => {
      this.#waiting.shift()?.resolve(problem);
      if (this.#waiting.length > 0) return;
      worker.unref();
      this.#idle = setTimeout(() => this.#end(), idleMs).unref();
    });
    worker.on('error', (error: Error) => {
      if (worker !== this.#worker) return;
      // The first waiting check caused the failure. The others are refused as `overloaded`, so that they can be
      // retried.
      const [first, ...others] = this.#waiting;
      first?.reject(new QuorateError('invalid-entity', `the schema could not be checked: ${error.message}`));
      for (const other of others)
        other.reject(new QuorateError('overloaded', 'the check of the config was interrupted'));
      this.#end();
    });
    return worker;
  }

  #end(): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
    this.#waiting = [];
  }
}
