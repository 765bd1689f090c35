/** Proposes changes of entities, in the form that all members understand. */
import { QuorateError } from '../../../messaging/errors.js';
import { readBarrier } from '../../member/callers/requests.js';
import type { ProposalOutcome, Replica } from '../../member/replica.js';
import {
  commandIdOf,
  type EntityCommand,
  encodeCommand,
  encodeCommandAsJson,
  type GateCache,
  isAboutConfigs,
  type ModelStore,
} from '../../model/index.js';
import { Idempotency } from './idempotency.js';
import { needsSchemaCheck, SchemaChecks } from './schema-checks.js';

export class EntityWrites {
  readonly #gates: GateCache;
  readonly #model: Pick<ModelStore, 'meta' | 'get' | 'outcomeOf'>;
  readonly #inFlight = new Idempotency(0);
  readonly schemas = new SchemaChecks();

  constructor(gates: GateCache, model: Pick<ModelStore, 'meta' | 'get' | 'outcomeOf'>) {
    this.#gates = gates;
    this.#model = model;
  }

  /**
   * A request that is repeated while its change is in flight joins it, without another log entry.
   * @param isChecked the command has passed `schemas` already, and is proposed at once, which keeps the order of an undo
   * @throws QuorateError `invalid-request` | `gate-closed` | `invalid-entity` | `paused`
   */
  propose(replica: Replica, command: EntityCommand, isChecked = false): Promise<ProposalOutcome> {
    if (isAboutConfigs(command) && !this.#gates.isRaised('typed-config'))
      throw new QuorateError('gate-closed', 'configs need the feature typed-config, which is not enabled yet');
    // Each attempt has a time of its own.
    const contents = { ...command, at: 0, by: '' };
    return this.#inFlight.once('entity', command.requestId, contents, () =>
      isChecked || !needsSchemaCheck(command) ? this.#send(replica, command) : this.#checkAndSend(replica, command),
    );
  }

  async #checkAndSend(replica: Replica, command: EntityCommand): Promise<ProposalOutcome> {
    // A new leader may not have applied the config's type yet.
    await readBarrier(replica);
    try {
      return await this.#send(replica, await this.schemas.checked(this.#model, command));
    } catch (error) {
      // A repeated request gets its first outcome, although its type may have been replaced since.
      if (this.#model.outcomeOf(command.requestId) === undefined) throw error;
      return this.#send(replica, command);
    }
  }

  #send(replica: Replica, command: EntityCommand): Promise<ProposalOutcome> {
    // The model would refuse the change too, but with an entry. A migration fails if one is applied while it copies the model.
    if (this.#model.meta()?.writesPausedBy !== undefined) throw new QuorateError('paused');
    const data = this.#encode(command);
    return new Promise((resolve) => replica.propose(data, resolve));
  }

  #encode(command: EntityCommand): Uint8Array {
    if (!this.#gates.isRaised('json-commands')) return encodeCommand(command);
    if (this.#gates.isRaised('lasting-journal')) return encodeCommandAsJson(command);
    // Older members would ignore the optional fields, and reach another model.
    return encodeCommandAsJson(Object.assign({}, command, { partOf: undefined, createdAt: undefined }));
  }
}

/** The value for `Stamp.partOf`. @throws QuorateError `invalid-request` */
export function partOfStamp(requestId: string, partOf: string | undefined): string | undefined {
  if (partOf === undefined || commandIdOf({ requestId }) === partOf) return undefined;
  // The console of 0.2.0 sends an undo as `UUID-6`, which must begin a command of its own.
  if (requestId === partOf || requestId.startsWith(`${partOf}-`)) return partOf;
  throw new QuorateError(
    'invalid-request',
    `the request id ${requestId} does not begin with ${partOf}, its \`partOf\``,
    {
      remedy: `Number the later changes of a command: ${partOf}-2, ${partOf}-3, and so on.`,
    },
  );
}
