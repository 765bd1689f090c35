/** The rules and the state machine do not know the name of their cluster, so their remedies have a placeholder. */

import { shellOption } from '../../util/shell-word.js';
import { QuorateError } from '../../wire/errors.js';

const placeholder = '--i-understand CLUSTER';

/** Puts the name of the cluster into a remedy that offers an override. Returns other errors unchanged. */
export function withClusterName(error: unknown, cluster: string): unknown {
  if (!(error instanceof QuorateError) || !error.remedy.includes(placeholder)) return error;
  const remedy = error.remedy.replaceAll(placeholder, shellOption('i-understand', cluster));
  return QuorateError.fromWire({ ...error.toWire(), remedy });
}
