/** `quorate routers adopt`: makes routers give up a model that this cluster does not have. */
import { clientSettings } from '../../config/common.js';
import { always, defineCommand } from '../command.js';
import { understoodSettings } from '../operations/confirm-flags.js';
import { operationSettings, runOperation } from '../operations/operation-flow.js';

export const routersAdoptCommand = defineCommand({
  path: ['routers', 'adopt'],
  summary: 'Make routers give up their model and follow this cluster',
  description:
    'Routers keep their model when they meet another cluster of the same name, or one that lacks changes which they hold. The alarm routers-not-following names them. Use this command if the earlier data is lost for good: the checks say how many entities the routers give up. To keep those entities, restore a backup instead.',
  changes: always,
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: [
    { comment: 'Only the checks: what would the routers lose?', line: 'quorate routers adopt --dry-run' },
    { comment: 'Adopt them, after a typed confirmation', line: 'quorate routers adopt' },
    { comment: 'In a script', line: 'quorate routers adopt --yes --i-understand prod' },
  ],
  run: (context, given) => runOperation(context, given, { workflow: 'adopt', clusterIds: [], epoch: null }),
});
