/** Proposes changes of entities, in the form that all members understand. */
import { QuorateError } from '../../../messaging/errors.js';
import type { ProposalOutcome, Replica } from '../../member/replica.js';
import {
  commandIdOf,
  type EntityCommand,
  encodeCommand,
  encodeCommandAsJson,
  type GateCache,
} from '../../model/index.js';
import { Idempotency } from './idempotency.js';

export class EntityWrites {
  readonly #gates: GateCache;
  readonly #inFlight = new Idempotency(0);

  constructor(gates: GateCache) {
    this.#gates = gates;
  }

  /**
   * A request that is repeated while its change is in flight joins it, without another log entry.
   * @throws QuorateError `invalid-request`
   */
  propose(replica: Replica, command: EntityCommand): Promise<ProposalOutcome> {
    // Each attempt has a time of its own.
    const contents = { ...command, at: 0, by: '' };
    return this.#inFlight.once('entity', command.requestId, contents, () => {
      const data = this.#encode(command);
      return new Promise((resolve) => replica.propose(data, resolve));
    });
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
  if (requestId.startsWith(`${partOf}-`)) return partOf;
  throw new QuorateError(
    'invalid-request',
    `the request id ${requestId} does not begin with ${partOf}, its \`partOf\``,
    {
      remedy: `Number the later changes of a command: ${partOf}-2, ${partOf}-3, and so on.`,
    },
  );
}
