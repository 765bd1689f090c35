/** After a wait that has succeeded, warns of the routers that still do not run what the command has described. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { byText } from '../../../messaging/util/words.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { parsePartId } from '../../../messaging/wire/identifiers.js';
import { formatPosition, type Position } from '../../../messaging/wire/position.js';
import type { ReportSummary } from '../../../messaging/wire/schemas/rollout.js';
import { isCurrent, type RunningConfig } from '../../../messaging/wire/schemas/running-configs.js';
import { allRunningConfigs } from '../../model-access/read-running.js';
import { shortfallText } from '../../presentation/running-configs.js';
import { clean } from '../../presentation/text.js';
import type { DescribedConfigs } from '../../reconcile/described-configs.js';
import type { CommandContext } from '../../terminal/context.js';
import type { CompletedRollout } from './follow.js';

export interface Awaited {
  /** The command's last write; null if it has written nothing. */
  readonly position: Position | null;
  /** The id of its last rollout. */
  readonly rollout?: string;
  /** What the command's files describe. */
  readonly described?: DescribedConfigs | undefined;
  readonly routers?: ReportSummary | undefined;
}

export const afterRollout = ({ rollout, routers }: CompletedRollout, described?: DescribedConfigs): Awaited => ({
  position: rollout.position,
  rollout: rollout.id,
  routers,
  described,
});

/** Pure. */
export function notCurrentWarnings(rows: readonly RunningConfig[], awaited: Awaited): readonly string[] {
  const { position, rollout, described, routers } = awaited;
  const ownId = parsePartId(rollout ?? '')?.series ?? rollout;
  const isOwn = (row: RunningConfig): boolean => {
    const wanted = row.lacks ?? row.change;
    if (typeof wanted !== 'object') return false;
    if (ownId !== undefined) return wanted.id.startsWith(ownId);
    return position !== null && formatPosition(wanted.position) === formatPosition(position);
  };
  const online = rows.filter(({ reportedMsAgo, offline }) => !(reportedMsAgo ?? offline));
  const lacking = online.flatMap((row) => {
    // Another warning names the routers that report nothing.
    const named = row.routers.filter(
      (id) => (isOwn(row) || described?.get(id)?.configs.has(row.type)) && !routers?.unhandled?.includes(id),
    );
    if (isCurrent(row) || named.length === 0) return [];
    return `the ${row.config === null ? `${row.type} config` : `config ${row.config}`} is not current on ${named.sort(byText).join(', ')}: ${shortfallText(row)}`;
  });
  const unread = [...Map.groupBy(online.filter(isOwn), ({ config, type }) => config ?? `${type} (sites)`)].flatMap(
    ([name, same]) => (same.every(({ unchanged }) => unchanged) ? name : []),
  );
  const noEffect = `the new data of ${unread.join(', ')} has changed no file on any online router; check that a rule reads it`;
  return [...lacking, ...(unread.length > 0 ? [noEffect] : [])];
}

/** A leader that does not answer leaves the result of the wait as it is. */
export async function warnIfNotCurrent(
  { out }: Pick<CommandContext, 'out'>,
  client: ApiClient,
  awaited: Awaited,
): Promise<void> {
  const rows = await allRunningConfigs(client, {}).catch((error: unknown) => {
    out.warn(`cannot tell whether all routers run their configs: ${toQuorateError(error).message}`);
    return [];
  });
  for (const warning of notCurrentWarnings(rows, awaited)) out.warn(clean(warning));
}
