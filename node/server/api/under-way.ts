/** Proposes changes of entities. A request that is repeated while its change is under way joins it, without another log entry. */
import type { ProposalOutcome, Replica } from '../../cluster/replica.js';
import { type EntityCommand, encodeCommand, encodeCommandAsJson, type GateCache } from '../../model/index.js';

type Caller = (outcome: ProposalOutcome) => void;

export class ChangesUnderWay {
  readonly #gates: GateCache;
  readonly #callers = new Map<string, Caller[]>();

  constructor(gates: GateCache) {
    this.#gates = gates;
  }

  propose(replica: Replica, command: EntityCommand): Promise<ProposalOutcome> {
    const { requestId } = command;
    const { promise, resolve } = Promise.withResolvers<ProposalOutcome>();
    const first = this.#callers.get(requestId);
    if (first !== undefined) {
      first.push(resolve);
      return promise;
    }
    const data = this.#gates.isRaised('json-commands') ? encodeCommandAsJson(command) : encodeCommand(command);
    const callers = [resolve];
    this.#callers.set(requestId, callers);
    replica.propose(data, (outcome) => {
      this.#callers.delete(requestId);
      // V8 keeps deleted values of a busy Map until its next full collection, and the callers hold the whole request.
      for (const caller of callers.splice(0)) caller(outcome);
    });
    return promise;
  }
}
