/**
 * Fills in the commands of a remedy whose author cannot know an argument: the table of errors, the state machine, or
 * another controller. Only commands are matched, so the words around them may change.
 */

import { shellOperands, shellOption } from '../util/shell-word.js';
import type { WireError } from '../wire/errors.js';
import { QuorateError } from '../wire/errors.js';

const placeholder = '--i-understand CLUSTER';

/** Puts the name of the cluster into a remedy that offers an override. Returns other errors unchanged. */
export function withClusterName(error: unknown, cluster: string): unknown {
  if (!(error instanceof QuorateError) || !error.remedy.includes(placeholder)) return error;
  const remedy = error.remedy.replaceAll(placeholder, shellOption('i-understand', cluster));
  return QuorateError.fromWire({ ...error.toWire(), remedy });
}

/** Puts the id of the operation into the commands of a remedy. */
export function withOperationId(id: string, error: QuorateError): WireError {
  return {
    ...error.toWire(),
    remedy: error.remedy.replaceAll(/(?<=quorate operations (?:show|resume) )ID\b/gu, shellOperands(id)),
  };
}
