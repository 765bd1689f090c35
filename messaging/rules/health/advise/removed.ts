/** Advice for a removed controller. Its directory may be reset only once its cluster is known to have the same changes. */

import { shellOption, shellWord } from '../../../util/shell-word.js';
import type { Place } from '../../../wire/schemas/hosts.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { isPod, rejoinAdvice } from '../word/pods.js';
import { saveFromDisk } from './copies.js';
import { contentsInWords, contentsOf } from './two-clusters.js';

/** Whether a recovery continued without this controller, and so without the entries that only it has. */
export function isLeftBehind({ state, position, logTimeline }: NodeStatus): boolean {
  return state === 'removed' && position !== null && position.timeline.epoch < (logTimeline?.epoch ?? 0);
}

/** An older model also has what was deleted since, so its import is no safe advice. */
const compareFirst = '`quorate diff -f FILE` then shows whether the cluster lacks anything that you need.';

/** What must precede a reset, for a caller that sees only the data directory. */
export function beforeReset(node: string, wasLeftBehind: boolean): string {
  return wasLeftBehind
    ? `${node} may hold changes that a recovery has lost, so save its model while it runs: \`quorate snapshot save FILE ${shellOption('node', node)}\`. If it does not answer, stop it, and on its host: ${saveFromDisk}. ${compareFirst}`
    : `${node} may have the newest data, so keep its directory unless \`quorate status\` shows a leader.`;
}

/** A controller that a recovery has left behind takes part in no further recovery, and blocks a new cluster while it runs. */
export const beginFromLeftBehind = (node: string): string =>
  `If no member returns, save its model: \`quorate snapshot save FILE ${shellOption('node', node)}\`. Then stop ${node}, start a blank controller, and run \`quorate bootstrap --recover-from FILE\`.`;

export function reuseRemedy(node: string, wasLeftBehind: boolean, directory: string, place?: Place): string {
  const save = `${node} may hold changes that a recovery has lost, so save its model first: \`quorate snapshot save FILE ${shellOption('node', node)}\`. ${compareFirst}`;
  return `${isPod(place) && wasLeftBehind ? save : beforeReset(node, wasLeftBehind)} ${reuseSteps(node, directory, place)}`;
}

function reuseSteps(node: string, directory: string, place: Place | undefined): string {
  return isPod(place)
    ? rejoinAdvice(place)
    : `To use the machine again, stop ${node}, make it blank (\`quorate reset --data-dir ${shellWord(directory)}\`), start it, and join it.`;
}

export function leftBehindRemedy(status: NodeStatus, leader: NodeStatus): string {
  if (leader.superseded?.includes(status.node))
    return `The recovered cluster has all of its changes. ${reuseSteps(status.node, 'DIR', status.host)}`;
  const [old, recovered] = [status, leader].map((each) => contentsInWords(contentsOf([each])));
  return `The old ${old}; the recovered ${recovered}. ${reuseRemedy(status.node, true, 'DIR', status.host)}`;
}
