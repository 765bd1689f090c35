/** Checks that run before a controller's key is revoked or rotated. */

import { shellOperands } from '../../../messaging/util/shell-word.js';
import type { OperationParameters } from '../../../messaging/wire/schemas/operations.js';
import { isVoter } from '../../raft/index.js';
import { unableVoters, unhealthyVoters } from '../facts.js';
import { baselineCheck, blaming, type Check, fail, ok, quorumInWords } from './check.js';

/** Whether the operation leaves the controller without a valid key. */
export function cutsOff(parameters: OperationParameters): boolean {
  return parameters.workflow === 'rotate-key' ? parameters.cutsOff : parameters.workflow === 'revoke-key';
}

export const keyOperationsUnderstood = baselineCheck('key-operations-understood', 'all members support this operation');

export const quorumRemains: Check = {
  name: 'quorum-remains',
  remedy: ({ target }) => `First remove this controller: \`quorate members remove ${shellOperands(target)}\`.`,
  answer: (facts, { target, parameters, after }) => {
    if (!cutsOff(parameters)) return ok(`${target} stays connected`);
    if (!isVoter(facts.configuration, target)) return ok(`${target} has no vote`);
    const said = `without ${target}, ${quorumInWords(after)}${unableVoters(facts, target)}`;
    return after.healthyVoters < after.quorum ? blaming(unhealthyVoters(facts, target), fail(said)) : ok(said);
  },
};
