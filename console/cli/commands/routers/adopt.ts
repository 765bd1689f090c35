/** `quorate routers adopt`: makes routers give up a model that this cluster does not have. */
import { clientSettings } from '../../config/common.js';
import { always, defineCommand } from '../command.js';
import { understoodSettings } from '../operations/confirm-flags.js';
import { operationSettings, runOperation } from '../operations/operation-flow.js';

export const routersAdoptCommand = defineCommand({
  path: ['routers', 'adopt'],
  summary: 'Make routers discard their model and follow this cluster',
  description:
    'Routers keep their model when they connect to another cluster of the same name, or to one that lacks changes which they have. The alarm routers-not-following names them. Use this command if the earlier data is permanently lost: the checks show how many entities the routers would discard. To keep those entities, restore a backup instead. The command also ends the alarms history-lost and router-differs. It deletes no file that a router has kept.',
  changes: always,
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: {
    'Only the checks: what would the routers lose?': 'quorate routers adopt --dry-run',
    'Adopt them, after a typed confirmation': 'quorate routers adopt',
    'In a script': 'quorate routers adopt --yes --i-understand prod',
  },
  run: (context, given) => runOperation(context, given, { workflow: 'adopt', clusterIds: [], epoch: null }),
});
