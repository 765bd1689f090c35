/** `quorate diff --routers`: compares files with what their routers run. Pure. */
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { targetsOf } from '../../../messaging/rules/rollout/targets.js';
import { byText, plural } from '../../../messaging/util/words.js';
import { withoutStagedData } from '../../../messaging/wire/kinds/config.js';
import { comparable, type Position } from '../../../messaging/wire/position.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { isCurrent, type RunningConfig } from '../../../messaging/wire/schemas/running-configs.js';
import { shortfallText } from '../../presentation/config-verdicts.js';
import { formatAge, formatCount } from '../../presentation/format.js';
import { clean } from '../../presentation/text.js';
import type { DescribedConfigs } from '../reconcile/described-configs.js';

interface Shortfall extends Pick<RunningConfig, 'type' | 'state' | 'lacks' | 'unhealthy'> {
  readonly config: string | null;
  readonly reason: string;
}

interface JudgedRouter {
  readonly id: string;
  readonly configs: readonly Shortfall[];
  /** For an offline router: the age of the report by which it is judged. */
  readonly reportedMsAgo?: number | undefined;
}

export interface RouterComparison {
  /** `count` is the number of routers that the files concern. `current` counts those that run the files and are not unhealthy. */
  readonly count: number;
  readonly current: number;
  /** The routers that lack a config, or are unhealthy. */
  readonly differing: readonly JudgedRouter[];
  /** The routers for which the state of at least one config is unknown, and no config is known to differ. */
  readonly unknown: readonly JudgedRouter[];
  /** The offline routers that count as current by their last report. */
  readonly offline: readonly Omit<JudgedRouter, 'configs'>[];
}

interface Compared {
  /** `held` is the model at `position`. `after` is the model as the files would make it. */
  readonly held: readonly Entity[];
  readonly position: Position;
  readonly after: readonly Entity[];
  readonly described: DescribedConfigs;
  readonly rows: readonly RunningConfig[];
}

export function compareRouters({ held, position, after, described, rows }: Compared): RouterComparison {
  const unwritten = targetsOf({ before: held, after: after.map(withoutStagedData) });
  const reports = Map.groupBy(
    rows.flatMap((row) => row.routers.map((id, at) => ({ id, row, reportedMsAgo: row.reportedMsAgo?.[at] }))),
    ({ id }) => id,
  );
  const isNewer = ({ change }: RunningConfig): boolean =>
    typeof change === 'object' && comparable(change.position, position) && change.position.index > position.index;
  const routers = [...described].flatMap(([id, { configs, isWhole }]): JudgedRouter | [] => {
    const own = reports.get(id) ?? [];
    const types = new Set([...configs.keys(), ...(isWhole ? own.map(({ row }) => row.type) : [])]);
    const shortfalls = [...types].flatMap((type): Shortfall | [] => {
      const common = { type, config: configs.get(type) ?? null };
      const row = own.find((each) => each.row.type === type)?.row;
      if (unwritten.touchedTypesOf(id).includes(type))
        return { ...common, state: 'not-received', reason: 'the model differs from the files' };
      if (row === undefined) return { ...common, state: 'unknown', reason: 'unknown: no report' };
      if (isNewer(row)) return { ...common, state: 'unknown', reason: 'unknown: changed during the comparison' };
      const { state, lacks, unhealthy } = row;
      return isCurrent(row) && !unhealthy ? [] : { ...common, state, lacks, unhealthy, reason: shortfallText(row) };
    });
    // A router without configs is counted only while it still runs a config that was removed.
    if (configs.size === 0 && shortfalls.length === 0) return [];
    return { id, configs: shortfalls, reportedMsAgo: own[0]?.reportedMsAgo };
  });
  const {
    current = [],
    differing = [],
    unknown = [],
  } = Object.groupBy(
    routers.sort((one, other) => byText(one.id, other.id)),
    ({ configs }) => {
      if (configs.length === 0) return 'current';
      return configs.every(({ state }) => state === 'unknown') ? 'unknown' : 'differing';
    },
  );
  const offline = current.flatMap(({ id, reportedMsAgo }) =>
    reportedMsAgo === undefined ? [] : { id, reportedMsAgo },
  );
  return { count: routers.length, current: current.length, differing, unknown, offline };
}

export const areAllCurrent = ({ count, current }: RouterComparison): boolean => count > 0 && current === count;

/** If more routers than this have the same cause, they share one line. The JSON output lists all of them. */
const listedMax = 5;

type Named = Omit<JudgedRouter, 'configs'>;

const nameOf = ({ id, reportedMsAgo }: Named): string =>
  reportedMsAgo === undefined ? id : `${id} (offline, reported ${formatAge(reportedMsAgo)} ago)`;

function groupName(routers: readonly Named[]): string {
  const ids = routers.map(({ id }) => id);
  const ages = routers.flatMap(({ reportedMsAgo }) => reportedMsAgo ?? []);
  if (ages.length === 0) return namesText(ids, ids.length);
  const oldest = formatAge(ages.reduce((one, other) => Math.max(one, other)));
  return `${namesText(ids, ids.length)} (${formatCount(ages.length)} offline, reported up to ${oldest} ago)`;
}

function section(title: string, routers: readonly JudgedRouter[]): readonly string[] {
  const rows = routers.flatMap((router) =>
    router.configs.map(({ type, config, reason }) => ({ ...router, type, reason, name: config ?? type })),
  );
  const lines = [...Map.groupBy(rows, ({ type, reason }) => `${type} ${reason}`).values()].flatMap((same) => {
    const [first] = same;
    if (first === undefined || same.length <= listedMax)
      return same.map((row) => `${nameOf(row)}  ${row.name}: ${row.reason}`);
    return `${groupName(same)}  ${same.every(({ name }) => name === first.name) ? first.name : first.type}: ${first.reason}`;
  });
  return lines.length > 0 ? [title, ...lines.map((line) => clean(`  ${line}`))] : [];
}

export function comparisonLines({ count, current, differing, unknown, offline }: RouterComparison): readonly string[] {
  if (count === 0) return ['These files describe no enabled router with a config, and no config that one uses.'];
  const silent = offline.length <= listedMax ? offline.map(nameOf) : [groupName(offline)];
  return [
    ...section('Not current, or unhealthy:', differing),
    ...section('Unknown:', unknown),
    ...(offline.length > 0 ? ['Current by their last report:', ...silent.map((names) => `  ${names}`)] : []),
    `${current} of ${plural(count, 'router')} ${count === 1 ? 'is' : 'are'} current and not unhealthy.`,
  ];
}
