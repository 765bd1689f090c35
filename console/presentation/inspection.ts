/**
 * Formats the state of a router's programs, and its agent's answer to an inspection, for the command line and the console.
 * Pure.
 */
import { type ProgramReport, programOf, reportOf } from '../../messaging/rules/rollout/programs.js';
import { rulesType } from '../../messaging/wire/kinds/config.js';
import { openingText } from '../../messaging/wire/kinds/window.js';
import {
  type CommandRun,
  type InspectedProgram,
  type Inspection,
  inspectionTimes,
  type Unanswered,
} from '../../messaging/wire/schemas/inspection.js';
import type { RouterView } from '../../messaging/wire/schemas/router.js';
import { isCurrent, type RunningConfig } from '../../messaging/wire/schemas/running-configs.js';
import { type Cell, stateCell } from './columns/column.js';
import { isOverdue } from './columns/routers.js';
import { runningChange, runningName, runningState } from './config-verdicts.js';
import { formatAge, formatBytes, formatCount, formatDuration, formatTime, plural } from './format.js';
import type { Tone } from './tones.js';

export interface Site {
  readonly router: RouterView;
  /** The configs that the router runs; empty until they have been read. */
  readonly configs: readonly RunningConfig[];
  readonly inspection?: Inspection | undefined;
  /** When the inspection arrived, in milliseconds since 1970. */
  readonly at: number;
}

export interface Fact {
  readonly name: string;
  readonly value: string;
  readonly tone?: Tone | undefined;
  readonly diff?: readonly string[];
}

export interface ProgramSummary {
  readonly name: string;
  readonly verdict: Cell;
  readonly health: Cell;
  /** Why it is in trouble; empty if it is not. */
  readonly reason: string;
  readonly rejections: readonly Fact[];
  readonly facts: readonly Fact[];
}

/** Summarises each program, with the failing programs first. */
export function programSummaries(site: Site): readonly ProgramSummary[] {
  const report = reportOf(site.router);
  const unmanaged = report?.isAgent ? site.configs.filter(({ type }) => programOf(report, type) === undefined) : [];
  const all = [...(report?.programs ?? []).map((program) => summaryOf(site, program)), ...unmanaged.map(withoutRule)];
  const rank = ({ verdict, health, facts }: ProgramSummary): number =>
    Math.min(...[verdict, health, ...facts].map(({ tone }) => (tone === 'bad' ? 0 : tone === 'warn' ? 1 : 2)));
  return all.toSorted((one, other) => rank(one) - rank(other));
}

const withoutRule = (config: RunningConfig): ProgramSummary => ({
  name: config.type,
  verdict: stateCell('warn', 'no rule'),
  health: stateCell('info', 'unknown', 'dim'),
  reason: `the agent runs no rule for the config ${runningName(config)}`,
  rejections: [],
  facts: [],
});

function summaryOf(site: Site, program: ProgramReport): ProgramSummary {
  const { types, rejected, health } = program;
  const configs = site.configs.filter(({ type }) => types.includes(type));
  const inspected = site.inspection?.programs.find((each) => each.types.some((type) => types.includes(type)));
  // The router begins a reason with the program's types, which are the heading here.
  const prefix = `${types.join(', ')}: `;
  const own = (reason = ''): string => (reason.startsWith(prefix) ? reason.slice(prefix.length) : reason);
  const illness = health?.healthy === false ? own(health.reason) : undefined;
  const since = inspected?.healthForMs === undefined ? '' : ` since ${formatTime(site.at - inspected.healthForMs)}`;
  const facts: Fact[] = [
    ...configs.map(
      (row): Fact => ({ name: 'Runs', value: `${runningName(row)}, ${runningState(row)}: ${runningChange(row)}` }),
    ),
  ];
  if (program.waiting)
    facts.push({ name: 'Waits', value: `for its window, until ${openingText(program.waiting.until)}` });
  if (illness !== undefined)
    facts.push({ name: 'Health', value: `failing${since}: ${illness}`, tone: program.isIdle ? 'dim' : 'bad' });
  else if (isOverdue(program))
    facts.push({
      name: 'Health',
      value: 'unknown: a command on the site is slow, and this report may be out of date',
      tone: 'warn',
    });
  else if (since !== '') facts.push({ name: 'Health', value: `passing${since}` });
  return {
    name: types.includes(rulesType) ? 'its rules' : (inspected?.rule ?? types.join(', ')),
    verdict: verdictOf(program, configs),
    health: healthOf(program),
    rejections: rejected.map(({ kind, id, reason }) => ({
      name: 'Rejects',
      value: `${kind} ${id}: ${reason}`,
      tone: 'bad',
    })),
    // A report has only one rejection of the router entity, which may come from another program, so prefer this program's
    // health.
    reason: own(rejected.find(({ kind }) => kind !== 'router' || !illness)?.reason) || illness || filesText(inspected),
    facts: inspected
      ? [...facts, ...inspected.commands.map((run) => commandFact(run, site.at)), ...fileFacts(inspected, site.at)]
      : facts,
  };
}

function filesText({ editCount = 0, foreignCount = 0 }: Partial<InspectedProgram> = {}): string {
  return [editCount > 0 && plural(editCount, 'edited file'), foreignCount > 0 && plural(foreignCount, 'foreign file')]
    .filter(Boolean)
    .join(', ');
}

function verdictOf(program: ProgramReport, configs: readonly RunningConfig[]): Cell {
  if (program.rejected.length > 0) return stateCell('bad', 'rejected');
  if (program.hasDrifted) return stateCell('warn', 'drifted');
  if (program.waiting) return stateCell('info', 'waiting');
  if (!configs.every(isCurrent))
    return stateCell('warn', configs.some(({ state }) => state === 'unknown') ? 'unknown' : 'pending');
  return program.isIdle || program.lostTypes.length > 0
    ? stateCell('info', 'no config', 'dim')
    : stateCell('ok', 'applied');
}

/** The health cell of a program. A program without a config may be stopped on purpose, so it is not shown as unhealthy. */
function healthOf(program: ProgramReport): Cell {
  const { health, check, isIdle, rejected } = program;
  if (isOverdue(program)) return stateCell('info', 'overdue');
  if (health === undefined) return stateCell('info', check === 'absent' ? 'no check' : 'unknown', 'dim');
  if (health.healthy) return stateCell('ok', 'healthy');
  if (!isIdle) return stateCell('bad', 'unhealthy');
  // If a program has rejected the removal of its config, it may still be running with that config.
  return stateCell('info', rejected.length > 0 ? 'unknown' : 'down', 'dim');
}

function commandFact({ command, beganAgoMs, tookMs, exitCode, ending, output }: CommandRun, at: number): Fact {
  const [name, began] = [`Last ${command}`, formatTime(at - beganAgoMs)];
  if (tookMs === undefined)
    return { name, value: `${began}, still running after ${formatAge(beganAgoMs)}`, tone: 'warn' };
  const how = ending ?? `exit code ${exitCode} after ${formatDuration(tookMs)}`;
  const said = output === '' ? '' : `: ${output.replaceAll('\n', ' | ')}`;
  return { name, value: `${began}, ${how}${said}`, tone: exitCode === 0 ? undefined : 'warn' };
}

function fileFacts({ edits, editCount, foreign, foreignCount }: InspectedProgram, at: number): readonly Fact[] {
  const rest = (name: string, count: number): readonly Fact[] =>
    count > 0 ? [{ name, value: `${formatCount(count)} more`, tone: 'warn' }] : [];
  return [
    ...edits.map(
      ({ path, summary, lines }): Fact => ({ name: 'Edited', value: `${path}: ${summary}`, tone: 'warn', diff: lines }),
    ),
    ...rest('Edited', editCount - edits.length),
    ...foreign.map(
      ({ path, bytes, changedAgoMs }): Fact => ({
        name: 'Foreign file',
        value: `${path}, ${formatBytes(bytes)}, changed ${formatTime(at - changedAgoMs)}`,
        tone: 'warn',
      }),
    ),
    ...rest('Foreign files', foreignCount - foreign.length),
  ];
}

export function agentFacts({ router }: Pick<Site, 'router'>): readonly Fact[] {
  const rules = (reportOf(router)?.rules ?? []).map(
    ({ name, hash, delivered }) => `${name} (${delivered ? 'delivered' : 'local'} ${hash.slice(0, 6)})`,
  );
  return [
    { name: 'Version', value: router.version || 'not reported' },
    ...(rules.length > 0 ? [{ name: 'Rules', value: rules.join(', ') }] : []),
  ];
}

export function logFacts({ inspection, at }: Site): readonly Fact[] {
  return (inspection?.log ?? []).map(({ agoMs, level, text }) => ({
    name: formatTime(at - agoMs),
    value: text,
    tone: level === 'info' ? undefined : level === 'warn' ? 'warn' : 'bad',
  }));
}

/** Says why only the last report is shown. */
export function unansweredText(
  unanswered: Unanswered,
  { version, lastContactMs, applied, refused }: RouterView,
): string {
  const cause = {
    offline: refused ? `The router is refused, because ${refused.message}` : 'The router is offline',
    older: `Its agent has the version ${version}, and cannot be asked before 0.13.0`,
    'no-agent': 'The router is not an agent, so it cannot be inspected',
    timeout: `The agent has not answered within ${formatDuration(inspectionTimes.timeoutMs)}`,
  }[unanswered];
  return applied === undefined
    ? `${cause}. The leader has no report of its programs.`
    : `${cause}. This is its last report, of ${formatAge(lastContactMs)} ago.`;
}
