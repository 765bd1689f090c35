/**
 * Decides whether a router runs each of its configs. All lists and comparisons use this, and so does the verdict on a command
 * (`command-verdict.ts`). A router without a rejection runs the model at the position that it has applied. A router with a
 * rejection reports the hash of the data that it runs. Pure.
 */

import assert from 'node:assert';
import { obstacleOf } from '../../../../messaging/rules/rollout/config-obstacle.js';
import { programsTestingRules } from '../../../../messaging/rules/rollout/delivered-rules.js';
import { probationOf } from '../../../../messaging/rules/rollout/probation.js';
import {
  type AppliedReport,
  type ProgramReport,
  programOf,
  reportOf,
} from '../../../../messaging/rules/rollout/programs.js';
import { rulesType } from '../../../../messaging/wire/kinds/config.js';
import { openingText } from '../../../../messaging/wire/kinds/window.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { type ConfigCause, isCurrent, type RunningConfig } from '../../../../messaging/wire/schemas/running-configs.js';
import { isMoving } from '../../../../messaging/wire/schemas/stages.js';
import type { ConfigHistory, ConfigState, Data } from './config-history.js';

export type History = Omit<ConfigHistory, 'visit' | 'withCommands'>;
export type Reporting = Pick<
  RouterView,
  'id' | 'online' | 'applied' | 'contents' | 'position' | 'lastContactMs' | 'clone'
>;

/** The data of one type that the model gives a router. */
interface Given {
  readonly config: ConfigState;
  readonly data: Data;
}

export interface Verdict
  extends Finding,
    Pick<RunningConfig, 'type' | 'lacks' | 'unhealthy' | 'unchanged' | 'probation'> {
  /** The model's config of this type, or else the one that the router has lost. */
  readonly given: ConfigState;
}

const at = <Item extends { readonly row: number }>(items: readonly Item[], row: number): Item | undefined =>
  items.findLast((each) => each.row <= row);

/** One verdict for each type of which the router has, or should have, a config. */
export function verdictsOf(history: History, router: Reporting): readonly Verdict[] {
  const applied = reportOf(router);
  const wanted = givenAt(history, router, Infinity) ?? new Map<string, Given>();
  const row = applied?.position == null ? undefined : history.rowOf(applied.position);
  const held = row === Infinity ? wanted : row === undefined ? undefined : givenAt(history, router, row);
  const all = new Map([...keptAfterRemoval(history, router), ...(held ?? []), ...wanted]);
  return Array.from(all, ([type, { config: given }]) => {
    const reported = judge(history, router, type, wanted.get(type), held && (held.get(type) ?? null));
    const isInBetween = isCurrent(reported) && mayRunOtherData(history, router, type, row, wanted.get(type));
    const program = programOf(applied, type);
    const reached = [program, ...(type === rulesType ? programsTestingRules(applied) : [])];
    const own = isInBetween ? inBetween : withWait(reported, program);
    const finding = isCurrent(own) && lacksOnClone(history, router, type, wanted.get(type)) ? onClone : own;
    const common = { type, given, ...finding, ...(isUnhealthy(applied, type) && { unhealthy: true }) };
    if (isCurrent(finding))
      return {
        ...common,
        ...(wanted.has(type) && { probation: probationOf(applied, type) }),
        ...(program?.unchangedTypes.includes(type) && { unchanged: true }),
        ...(wanted.has(type) &&
          reached.some((each) => each?.health?.healthy === false) && {
            cause: 'unhealthy' as const,
          }),
        // The router has no handler for this type. It is assumed to read the config with `config()`, but no report proves that.
        ...(program === undefined && applied?.programs.length && { cause: 'no-handler' as const }),
      };
    const rejection = applied?.rejected.find(({ kind, id }) => kind === 'config' && id === given.id);
    const reason = finding.state === 'gone-back' ? rejection?.reason : undefined;
    return { ...common, lacks: lackedChange(history, router, given.id, wanted.get(type)), ...(reason && { reason }) };
  });
}

/** A router that rejects the removal of a config still runs it, although its model no longer has that type. */
function keptAfterRemoval(history: History, router: Reporting): readonly (readonly [string, Given])[] {
  const running = (reportOf(router)?.programs ?? []).flatMap(({ runs = [] }) => [...runs]);
  return running.flatMap(([type, hash]) => {
    if (hash === 'none') return [];
    const ids = new Set(history.assignmentsOf(router.id).flatMap(({ configs = [] }) => configs));
    const config = [...ids].flatMap((id) => history.statesOf(id)).findLast((each) => each.type === type);
    return config === undefined ? [] : [[type, givenBy(config, router)] as const];
  });
}

function withWait(finding: Finding, program: ProgramReport | undefined): Finding {
  if (program?.waiting === undefined || isCurrent(finding) || !['pending', 'rejected'].includes(finding.cause ?? ''))
    return finding;
  const reason = `waits for its window, until ${openingText(program.waiting.until)}`;
  return { ...finding, state: 'not-received', cause: 'waiting', reason };
}

const onClone: Finding = {
  change: 'unknown',
  state: 'not-received',
  cause: 'clone',
  reason: 'a second process with this id is refused, and lacks the data',
};

function lacksOnClone(history: History, router: Reporting, type: string, wanted: Given | undefined): boolean {
  if (router.clone === undefined) return false;
  const row = router.clone.position === null ? undefined : history.rowOf(router.clone.position);
  return (row === undefined ? undefined : givenAt(history, router, row))?.get(type)?.data.hash !== wanted?.data.hash;
}

const inBetween: Finding = {
  change: 'unknown',
  state: 'not-received',
  cause: 'pending',
  reason: 'may still run a change that was taken back',
};

/**
 * After a change from A to B and back, a router that last reported A may be running B. That holds for an offline router
 * too, because it may have loaded B just before it stopped reporting.
 * @param applied the row of the position that the router has applied
 */
function mayRunOtherData(
  history: History,
  router: Reporting,
  type: string,
  applied: number | undefined,
  wanted: Given | undefined,
): boolean {
  if (applied === undefined || applied === Infinity) return false;
  const writes = [...history.assignmentsOf(router.id), ...(wanted ? history.statesOf(wanted.config.id) : [])];
  return writes
    .filter(({ row }) => row > applied)
    .some(({ row }) => givenAt(history, router, row)?.get(type)?.data.hash !== wanted?.data.hash);
}

/** A rule without a check has the health of its router. */
function isUnhealthy(applied: AppliedReport | undefined, type: string): boolean {
  const own = programOf(applied, type);
  return (own === undefined || own.check === 'absent' ? applied?.health : own.health)?.healthy === false;
}

/** The later one of the change that wrote the data, and the one that gave the router this config or took it away. */
function lackedChange(history: History, { id }: Reporting, config: string, wanted: Given | undefined) {
  const assignments = history.assignmentsOf(id);
  const before = assignments.findLastIndex(({ configs }) => configs?.includes(config) !== (wanted !== undefined));
  const assigned = before < 0 ? undefined : history.changeOf(assignments[before + 1]?.command);
  const written = history.changeOf(wanted?.data.command);
  return (assigned && (!written || assigned.at > written.at) ? assigned : written) ?? ('unknown' as const);
}

/** By type. Undefined if the journal does not show the router's configs at that row. */
function givenAt(history: History, router: Reporting, row: number): Map<string, Given> | undefined {
  const configs = at(history.assignmentsOf(router.id), row)?.configs?.map((id) => at(history.statesOf(id), row));
  if (configs === undefined || configs.includes(undefined)) return undefined;
  // The first config of a type counts.
  return new Map(configs.toReversed().flatMap((config) => (config ? [[config.type, givenBy(config, router)]] : [])));
}

function givenBy(config: ConfigState, router: Reporting): Given {
  const applied = reportOf(router);
  const isEarly =
    config.staged?.routers.has(router.id) === true &&
    (applied === undefined || programOf(applied, config.type) !== undefined);
  return { config, data: (isEarly && config.staged) || config.stable };
}

type Finding = Pick<RunningConfig, 'change' | 'state' | 'reason' | 'cause'> & {
  /** The config whose data the router runs, if that is not the model's choice. */
  readonly ran?: ConfigState | undefined;
};

const unknown = (cause: ConfigCause, reason: string): Finding => ({
  change: 'unknown',
  state: 'unknown',
  cause,
  reason,
});

/** @param held what the model had at the router's position; null for no config, and undefined if that is unknown */
function judge(
  history: History,
  router: Reporting,
  type: string,
  wanted: Given | undefined,
  held: Given | null | undefined,
): Finding {
  const applied = reportOf(router);
  if (applied === undefined && !router.online) return unknown('unproven', 'offline since before this leader started');
  const obstacle = obstacleOf(applied, type, wanted?.config.id ?? '');
  if (obstacle !== undefined) return unknown(obstacle.cause, obstacle.reason);
  assert(applied !== undefined, 'a missing report is an obstacle');
  const runs = programOf(applied, type)?.runs;
  const hash = runs?.get(type);
  if (hash === 'none') return verdictOn(history, wanted, null, 'gone-back');
  if (hash !== undefined) {
    const isHeld = held?.data.hash === hash;
    const source = isHeld ? held : newestWith(history, router, type, hash);
    return withSource(
      source,
      verdictOn(history, wanted, source?.data ?? { hash, command: undefined }, isHeld ? 'not-received' : 'gone-back'),
    );
  }
  if (applied.position === null) return unknown('pending', 'still starting');
  // A router that names what one handler runs does so for every handler with a rejection.
  const mayReject = runs === undefined;
  const rejects = applied.rejected.some(
    ({ kind, unverified }) => (kind === 'config' || kind === 'router') && !unverified,
  );
  if (mayReject && (rejects || applied.rejectedCount > applied.rejected.length))
    return unknown('unproven', 'rejects a config, and does not say what it runs');
  if (router.contents !== undefined) return unknown('pending', 'its model is not verified');
  return held === undefined
    ? unknown('pending', 'its position is not in the history')
    : withSource(held, verdictOn(history, wanted, held?.data ?? null, 'not-received'));
}

const withSource = (runs: Given | null | undefined, verdict: Finding): Finding =>
  isCurrent(verdict) ? verdict : { ...verdict, ran: runs?.config };

/** @param otherwise the state of a router that does not run the wanted data */
function verdictOn(
  history: History,
  wanted: Given | undefined,
  runs: Data | null,
  otherwise: 'not-received' | 'gone-back',
): Finding {
  const lacking = { state: otherwise, cause: otherwise === 'gone-back' ? 'rejected' : 'pending' } as const;
  if (runs === null)
    return wanted === undefined ? { change: 'none', state: 'current' } : { change: 'none', ...lacking };
  const change = history.changeOf(runs.command);
  const proof =
    change === undefined
      ? ({ change: 'unknown', reason: 'the history no longer has the change' } as const)
      : { change };
  if (wanted === undefined) return { ...proof, ...lacking };
  if (runs !== wanted.data && runs.hash === undefined)
    return { ...proof, ...lacking, state: 'unknown', reason: 'the history no longer has its data' };
  if (runs.hash !== wanted.data.hash) return { ...proof, ...lacking };
  const own = history.rollouts.filter(({ id }) => wanted.data.command === id);
  // A replacement keeps staged data that the replaced rollout has written.
  const staging = own.length === 0 && wanted.data === wanted.config.staged ? history.rollouts : own;
  if (staging.length === 0) return { ...proof, state: 'current' };
  const isPaused = staging.every((each) => each.state === 'running' && !isMoving(each));
  return { ...proof, state: 'staged', ...(isPaused && { cause: 'paused' }) };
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
