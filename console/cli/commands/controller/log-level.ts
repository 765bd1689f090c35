/** `quorate log-level`: shows or changes the log level of a running controller. */

import { logLevels } from '../../../../messaging/util/log-line.js';
import { exactDuration } from '../../../../messaging/util/words.js';
import { nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { durationMs, text } from '../../../formats/value-schemas.js';
import { formatTime } from '../../../presentation/format.js';
import { withSession } from '../../../session/session.js';
import { inTarget, usageError } from '../../../terminal/context.js';
import { clientSettings, setting, yesSetting } from '../../config/common.js';
import { choiceValue } from '../../config/setting.js';
import { argument, defineCommand, requiredArgument } from '../../framework/command.js';

export const logLevelCommand = defineCommand({
  path: ['log-level'],
  summary: 'Show or set the log level of a running controller',
  description:
    'The level applies until you change it or the controller restarts. With --for, the controller returns to its initial level after that time. If the controller cannot be reached, `kill -USR2 PID` on its machine switches between debug and that level. docs/reference/logs.md explains each warning.',
  changes: (words) => words.length > 1,
  args: {
    node: requiredArgument('ID', 'The controller', text(nodeIdSchema), 'controller'),
    level: argument({
      placeholder: 'LEVEL',
      describe: 'debug, info, warn or error; without it, the current level is shown',
      ...choiceValue(logLevels),
    }),
  },
  settings: {
    forMs: setting({
      flag: 'for',
      placeholder: 'TIME',
      describe: 'Only for this long, such as 10m',
      defaultText: 'until it is set again',
      schema: durationMs(1_000, 86_400_000).optional(),
    }),
    ...clientSettings,
    yes: yesSetting,
  },
  examples: {
    'Everything, for ten minutes': 'quorate log-level ctrl2 debug --for 10m',
    'Which level is set?': 'quorate log-level ctrl2',
  },
  async run(context, given) {
    const { node, level, forMs } = given;
    if (level === undefined && forMs !== undefined)
      throw usageError(`--for ${exactDuration(forMs)} is given without a level`, 'Give a level, such as `debug`.');
    return withSession(context, given, async ({ client }) => {
      const { out } = context;
      const view = await out.during(`Asking ${node}`, client.request('log.level', { level, forMs }, { node }));
      if (out.json) return out.printJson({ node, ...view });
      const until = view.until === null ? '' : ` until ${formatTime(view.until)}`;
      out.print(
        `${node} logs ${view.level}${view.level === 'error' ? '' : ' and more important lines'}${until}${level === undefined ? '' : inTarget(context)}`,
      );
    });
  },
});
