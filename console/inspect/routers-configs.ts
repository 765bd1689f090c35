/** `quorate routers configs`: says which change each router runs. */

import { visibleProse } from '../../messaging/util/escapes.js';
import { ignoring, QuorateError } from '../../messaging/wire/errors.js';
import type { RunningConfig } from '../../messaging/wire/schemas/running-configs.js';
import { getEntity } from '../client/read-entities.js';
import { allRouters } from '../client/read-routers.js';
import { allRunningConfigs } from '../client/read-running.js';
import {
  lackedPosition,
  runningName,
  runningPosition,
  runningRouters,
  runningState,
  runningStateAndAge,
  sortedRunning,
} from '../presentation/config-verdicts.js';
import { formatTime } from '../presentation/format.js';
import type { Session } from '../session/session.js';
import type { CommandContext } from '../terminal/context.js';
import { type Column, tableLines } from '../terminal/table.js';
import { printList } from '../terminal/watch.js';

const ofChange =
  (value: (change: Exclude<RunningConfig['change'], string>) => string) =>
  ({ change }: RunningConfig): string =>
    typeof change === 'string' ? '-' : value(change);

const columns: readonly Column<RunningConfig>[] = [
  { title: 'CONFIG', value: runningName, widthMin: 10 },
  { title: 'CHANGE', value: runningPosition },
  { title: 'WHEN', value: ofChange(({ at }) => formatTime(at)), dropOrder: 1 },
  { title: 'WHO', value: ofChange(({ by }) => by), dropOrder: 2 },
  {
    title: 'MESSAGE',
    value: (row) =>
      typeof row.change === 'string' && row.reason !== undefined
        ? `(${row.reason})`
        : ofChange(({ message, undoes }) => visibleProse(message ?? (undoes ? `(undo of ${undoes})` : '-')))(row),
    widthMin: 10,
  },
];
const fleetColumns: typeof columns = [
  ...columns,
  { title: 'STATE', value: runningState },
  { title: 'ROUTERS', value: runningRouters, widthMin: 22 },
];
const routerColumns: typeof columns = [...columns, { title: 'STATE', value: runningStateAndAge }];
// Scripts count the columns, so this one comes last.
const lacksColumn: Column<RunningConfig> = { title: 'LACKS', value: (row) => lackedPosition(row) || '-' };

/** @param ref a name or an id. @throws QuorateError `not-found` */
export async function routerIdOf(client: Session['client'], ref: string): Promise<string> {
  const found = await getEntity(client, 'router', ref).catch(ignoring('not-found'));
  if (found !== undefined) return found.entity.id;
  if ((await allRouters(client)).some(({ id }) => id === ref)) return ref;
  throw new QuorateError('not-found', `there is no router ${ref}`, 'List the routers: `quorate routers`.');
}

export function showRunningConfigs(
  context: CommandContext,
  { ref }: { readonly ref: string | undefined },
  { client }: Session,
): Promise<void> {
  return printList(context, { watch: false }, async () => {
    const router = ref === undefined ? undefined : await routerIdOf(client, ref);
    const configs = sortedRunning(await allRunningConfigs(client, { router }));
    if (configs.length > 0)
      return {
        json: { configs },
        lines: tableLines(context.out, configs, [
          ...(ref === undefined ? fleetColumns : routerColumns),
          ...(configs.some(({ lacks }) => lacks !== undefined) ? [lacksColumn] : []),
        ]),
      };
    return {
      json: { configs },
      lines: [],
      notes: [ref === undefined ? 'No enabled router has a config.' : `${ref} has no config, or is disabled.`],
    };
  });
}
