/**
 * Says which change of each config a router runs. A router without a rejection runs the model at the position that it has
 * applied. Any other router reports the hash of what it runs. Pure.
 */
import { handlesType, ignoresType } from '../../../messaging/rules/rollout/reports.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';
import { mergedRows, type RunningConfig, runningKeyOf } from '../../../messaging/wire/schemas/running-configs.js';
import type { ConfigHistory, ConfigState, Data } from './config-history.js';

type History = Omit<ConfigHistory, 'catchUp'>;
export type Reporting = Pick<RouterView, 'id' | 'online' | 'applied' | 'contents' | 'position' | 'lastContactMs'>;

/** The data of one type that the model gives a router. */
interface Given {
  readonly config: ConfigState;
  readonly data: Data;
}

/** A page ends after about this many bytes. */
const pageBytesMax = 256 * 1024;
const rowBytesMax = 1_000;

const at = <Item extends { readonly row: number }>(items: readonly Item[], row: number): Item | undefined =>
  items.findLast((each) => each.row <= row);

/** @returns the rows, and the last router that they cover */
export function runningConfigs(
  history: History,
  routers: readonly Reporting[],
  only: { readonly router?: string | undefined; readonly config?: string | undefined },
): { rows: RunningConfig[]; last: string | undefined } {
  const rows: RunningConfig[] = [];
  const keys = new Set<string>();
  const shared = new Map<string, boolean>();
  let [bytes, last]: [number, string | undefined] = [0, undefined];
  for (const router of routers) {
    if (bytes > pageBytesMax) break;
    last = router.id;
    const wanted = givenAt(history, router, Infinity) ?? new Map<string, Given>();
    const row = router.applied?.position == null ? undefined : history.rowOf(router.applied.position);
    const held = row === Infinity ? wanted : row === undefined ? undefined : givenAt(history, router, row);
    for (const [type, { config: given }] of new Map([...(held ?? []), ...wanted])) {
      const { ran, ...verdict } = judge(history, router, type, wanted.get(type), held && (held.get(type) ?? null));
      if (only.config !== undefined && only.config !== given.id && only.config !== ran?.id) continue;
      // A router that was moved to another config may still run the former one.
      const config = ran ?? given;
      if (!shared.has(config.id))
        shared.set(config.id, (only.router ?? only.config) !== undefined || history.isShared(config.id));
      const found: RunningConfig = {
        type,
        config: shared.get(config.id) ? config.name : null,
        ...verdict,
        routers: [router.id],
        ...(!router.online && router.applied !== undefined && { reportedMsAgo: [router.lastContactMs] }),
      };
      const { size } = keys;
      bytes += router.id.length + 16 + (keys.add(runningKeyOf(found)).size > size ? rowBytesMax : 0);
      rows.push(found);
    }
  }
  return { rows: mergedRows(rows), last };
}

/** By type. Undefined if the journal does not show the router's configs at that row. */
function givenAt(history: History, router: Reporting, row: number): Map<string, Given> | undefined {
  const configs = at(history.assignmentsOf(router.id), row)?.configs?.map((id) => at(history.statesOf(id), row));
  if (configs === undefined || configs.includes(undefined)) return undefined;
  // The first config of a type counts.
  return new Map(configs.toReversed().flatMap((config) => (config ? [[config.type, givenBy(config, router)]] : [])));
}

function givenBy(config: ConfigState, { id, applied }: Reporting): Given {
  const isEarly =
    config.staged?.routers.has(id) === true && (applied === undefined || handlesType(applied, config.type));
  return { config, data: (isEarly && config.staged) || config.stable };
}

type Verdict = Pick<RunningConfig, 'change' | 'state' | 'reason'> & {
  /** The config whose data the router runs, if that is not the model's choice. */
  readonly ran?: ConfigState | undefined;
};

const unknown = (reason: string): Verdict => ({ change: 'unknown', state: 'unknown', reason });

/** @param held what the model had at the router's position; null for no config, and undefined if that is unknown */
function judge(
  history: History,
  router: Reporting,
  type: string,
  wanted: Given | undefined,
  held: Given | null | undefined,
): Verdict {
  const { applied } = router;
  if (applied === undefined)
    return unknown(router.online ? 'no rule or handler' : 'offline since before this leader started');
  if (ignoresType(applied, type)) return unknown('no rule or handler');
  if (applied.drift !== undefined && applied.driftTypes?.includes(type) !== false)
    return unknown('a file was changed by hand');
  const hash = applied.runs?.[type];
  if (hash === 'unknown') return unknown('no config could be loaded');
  if (hash === 'none') return verdictOn(history, wanted, null, 'gone-back');
  if (hash !== undefined) {
    const isHeld = held?.data.hash === hash;
    const runs = isHeld ? held : newestWith(history, router, type, hash);
    return withSource(
      runs,
      verdictOn(history, wanted, runs?.data ?? { hash, command: undefined }, isHeld ? 'not-received' : 'gone-back'),
    );
  }
  if (applied.position === null) return unknown('still starting');
  // A router that names what one handler runs does so for every handler with a rejection.
  const mayReject = applied.runs === undefined || !handlesType(applied, type);
  const rejects = applied.rejected.some(
    ({ kind, unverified }) => (kind === 'config' || kind === 'router') && !unverified,
  );
  if (mayReject && (rejects || applied.rejectedCount > applied.rejected.length))
    return unknown('rejects a config, and does not say what it runs');
  if (router.contents !== undefined) return unknown('its model is not verified');
  return held === undefined
    ? unknown('its position is not in the history')
    : withSource(held, verdictOn(history, wanted, held?.data ?? null, 'not-received'));
}

const withSource = (runs: Given | null | undefined, verdict: Verdict): Verdict =>
  verdict.state === 'current' || verdict.state === 'staged' ? verdict : { ...verdict, ran: runs?.config };

/** @param otherwise the state of a router that does not run the wanted data */
function verdictOn(
  history: History,
  wanted: Given | undefined,
  runs: Data | null,
  otherwise: Verdict['state'],
): Verdict {
  if (runs === null) return { change: 'none', state: wanted === undefined ? 'current' : otherwise };
  const change = history.changeOf(runs.command);
  const proof =
    change === undefined
      ? ({ change: 'unknown', reason: 'the history no longer has the change' } as const)
      : { change };
  if (wanted === undefined) return { ...proof, state: otherwise };
  if (runs !== wanted.data && runs.hash === undefined)
    return { ...proof, state: 'unknown', reason: 'the history no longer has its data' };
  if (runs.hash !== wanted.data.hash) return { ...proof, state: otherwise };
  const isStaged =
    history.rollout !== undefined && (wanted.data === wanted.config.staged || wanted.data.command === history.rollout);
  return { ...proof, state: isStaged ? 'staged' : 'current' };
}

/** The newest data with this hash that the model has given the router, up to the position that it has received. */
function newestWith(history: History, router: Reporting, type: string, hash: string): Given | undefined {
  const through = (router.position && history.rowOf(router.position)) ?? Infinity;
  const assignments = history.assignmentsOf(router.id);
  const candidates = assignments.flatMap(({ row: from, configs = [] }, index) => {
    const until = Math.min(through, (assignments[index + 1]?.row ?? Infinity) - 1);
    return configs.flatMap((id) =>
      history
        .statesOf(id)
        .filter(
          (each, place, all) =>
            each.type === type && each.row <= until && (all[place + 1]?.row ?? Infinity) > from && from <= through,
        ),
    );
  });
  return candidates.map((config) => givenBy(config, router)).findLast(({ data }) => data.hash === hash);
}
