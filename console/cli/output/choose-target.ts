/** Asks the operator to choose a cluster when the config file and the context in use name different ones. */

import { shellOption } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Rivals, Target } from '../config/target.js';
import { ask } from './confirm.js';
import type { Output } from './output.js';

/** @throws QuorateError `not-confirmed` if the operator chose neither, or there is no terminal to ask on. */
export async function chooseTarget(
  out: Output,
  signal: AbortSignal,
  { byFile, byContext }: Rivals,
  contextName: string,
): Promise<'file' | 'context'> {
  const remedy = `Name one: ${shellOption('context', contextName)} for ${clusterOf(byContext)}, or ${shellOption('cluster', byFile.cluster)} for ${clusterOf(byFile)}.`;
  if (!out.canAsk)
    throw new QuorateError(
      'not-confirmed',
      `${byFile.from} and the context in use, ${contextName}, name different clusters; nothing was changed`,
      { remedy },
    );
  const line = (number: number, target: Target): string =>
    `  ${out.style('bold', String(number), out.io.stderr)}  ${clusterOf(target)}, from ${target.from}\n`;
  out.io.stderr.write(
    out.asText(`Two clusters are configured:\n${line(1, byFile)}${line(2, byContext)}`, out.io.stderr),
  );
  const typed = await ask(out, 'Type the number of the cluster to change: ', signal);
  if (typed === '1') return 'file';
  if (typed === '2') return 'context';
  throw new QuorateError('not-confirmed', 'no cluster was chosen; nothing was changed', { remedy });
}

function clusterOf({ cluster, servers }: Target): string {
  return `cluster ${cluster} at ${servers.join(', ')}`;
}
