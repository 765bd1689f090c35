/** `quorate upgrade`: a guided rolling upgrade. */

import { nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { upgradeMembers } from '../../../operations/upgrade.js';
import { clientSettings } from '../../config/common.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, argument, defineCommand } from '../../framework/command.js';

export const upgradeCommand = defineCommand({
  path: ['upgrade'],
  summary: 'Run a guided rolling upgrade, one member at a time',
  description:
    'For each member: leadership is handed over if necessary; then you stop the member, install the new version and start it with the same command; the operation waits until it has caught up and is healthy. This command never stops a process itself. Without an ID, it covers all members that do not run the version of this program, the leader last, and warns if that means a downgrade. You can interrupt it and run it again. For the hosts of `quorate deploy`, `quorate deploy upgrade` does all of this for you.',
  changes: always,
  args: {
    node: argument({
      placeholder: 'ID',
      completes: 'member',
      describe: 'Id of the member; without it, all members that do not run the version of this program',
      schema: nodeIdSchema.optional(),
    }),
  },
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: {
    'Preview the upgrade of ctrl2': 'quorate upgrade ctrl2 --dry-run',
    'Bring all members to the version of this program, the leader last': 'quorate upgrade',
  },
  run: upgradeMembers,
});
