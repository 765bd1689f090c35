/** Proposes changes of entities. */

import { jsonBytes } from '../../../messaging/util/json-size.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { unlessPaused } from '../../member/callers/pause.js';
import { readBarrier } from '../../member/callers/requests.js';
import type { ProposalOutcome, Replica } from '../../member/replica.js';
import { commandIdOf, type EntityCommand, encodeCommand, type ModelStore, subjectOf } from '../../model/index.js';
import { Idempotency } from './idempotency.js';
import type { ReferenceGuard } from './reference-guard.js';
import { needsSchemaCheck, SchemaChecks } from './schema-checks.js';

type Store = Pick<ModelStore, 'meta' | 'get' | 'outcomeOf' | 'contents'>;

/** Maximum size of the configs and config types that are being written, with their previous versions. */
export const configBytesInFlightMax = 16 * 1024 * 1024;

export class EntityWrites {
  readonly #model: Store;
  readonly #leadershipId: (term: number) => string;
  readonly #withFleet: (command: EntityCommand) => EntityCommand;
  readonly #inFlight = new Idempotency(0);
  #configBytes = 0;
  readonly #references: Pick<ReferenceGuard, 'guarded'>;
  readonly schemas = new SchemaChecks(() => this.#model.contents);

  constructor(
    model: Store,
    leadershipId: (term: number) => string,
    withFleet = (command: EntityCommand) => command,
    references: Pick<ReferenceGuard, 'guarded'> = { guarded: (_command, propose) => propose() },
  ) {
    this.#references = references;
    this.#withFleet = withFleet;
    this.#leadershipId = leadershipId;
    this.#model = model;
  }

  /**
   * Proposes a command. A retry that arrives while the change is in flight shares its result, and adds no log entry.
   * @param isChecked the command has already passed `schemas`, and is proposed immediately, which preserves the order
   * of the commands of an undo
   * @throws QuorateError `invalid-request` | `invalid-entity` | `paused` | `overloaded`
   */
  propose(replica: Replica, command: EntityCommand, isChecked = false): Promise<ProposalOutcome> {
    // Ignore the time, the author and the message when comparing a retry with the first request. Each attempt has its own timestamp.
    const contents = { ...command, at: 0, by: '', message: undefined, undoes: undefined };
    const { kind } = subjectOf(command);
    const isConfig = kind === 'config' || kind === 'configType';
    return this.#inFlight.once('entity', command.requestId, contents, () =>
      isChecked || !isConfig ? this.#send(replica, command) : this.#writeConfig(replica, command),
    );
  }

  /** The stored entity counts too, because even a change of one tag carries all of it in its answer and its event. */
  async #writeConfig(replica: Replica, command: EntityCommand): Promise<ProposalOutcome> {
    if (this.#configBytes >= configBytesInFlightMax)
      throw new QuorateError('overloaded', 'too many large configs are being written at once', {
        details: { retryAfterMs: 250 },
      });
    const { kind, id } = subjectOf(command);
    const bytes = jsonBytes(command) + jsonBytes(this.#model.get(kind, id));
    this.#configBytes += bytes;
    try {
      return await (needsSchemaCheck(command) ? this.#checkAndSend(replica, command) : this.#send(replica, command));
    } finally {
      this.#configBytes -= bytes;
    }
  }

  async #checkAndSend(replica: Replica, command: EntityCommand): Promise<ProposalOutcome> {
    // A new leader may not have applied the config's type yet.
    await readBarrier(replica);
    try {
      return await this.#send(replica, await this.schemas.checked(this.#model, command));
    } catch (error) {
      // A retry must get the outcome of the first request, even if the config's type has been replaced since.
      if (this.#model.outcomeOf(command.requestId) === undefined) throw error;
      return this.#send(replica, command);
    }
  }

  #send(replica: Replica, command: EntityCommand): Promise<ProposalOutcome> {
    const data = encodeCommand(this.#withLeadership(replica, this.#withFleet(command)));
    return this.#references.guarded(
      command,
      () => new Promise((resolve) => unlessPaused(replica, this.#model).propose(data, resolve)),
    );
  }

  /** Adds the id of this leadership, until a change has opened its range of the history. */
  #withLeadership(replica: Replica, command: EntityCommand): EntityCommand {
    const leadership = this.#leadershipId(replica.leadership().term);
    return this.#model.meta()?.history?.leadership === leadership ? command : { ...command, leadership };
  }
}

/** The value for `Stamp.partOf`. @throws QuorateError `invalid-request` */
export function partOfStamp(requestId: string, partOf: string | undefined): string | undefined {
  if (partOf === undefined || commandIdOf({ requestId }) === partOf) return undefined;
  // A request id may equal `partOf`: an id such as `UUID-6` looks like a later part of a command, but can start one.
  if (requestId === partOf || requestId.startsWith(`${partOf}-`)) return partOf;
  throw new QuorateError(
    'invalid-request',
    `the request id ${requestId} does not begin with ${partOf}, its \`partOf\``,
    `Number the later changes of a command: ${partOf}-2, ${partOf}-3, and so on.`,
  );
}
