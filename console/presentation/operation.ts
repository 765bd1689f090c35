/**
 * The texts that describe an operation: its findings, impact, steps and history. The command line and the console only
 * lay them out. A state or an outcome that only a newer version knows is shown as neutral. Pure.
 */

import type { ClusterFacts } from '../../messaging/rules/health/judge/members.js';
import { ownValue } from '../../messaging/rules/model/patch.js';
import { undoResultOf } from '../../messaging/rules/operations/undone-step.js';
import { type Moment, wallTime } from '../../messaging/util/steady-time.js';
import type { Finding, Impact, OperationView, StepRecord } from '../../messaging/wire/schemas/operations.js';
import { capital, formatCount, formatDuration, formatTime, plural } from './format.js';
import { glyphs, type Level } from './tones.js';
import { operationTitle } from './workflow-names.js';

/** A level, or `dim` for text that needs no attention. */
export type Emphasis = Level | 'dim';

export interface Remark {
  readonly text: string;
  readonly tone: Emphasis;
}

export type Observation = Pick<ClusterFacts, 'connection' | keyof Moment>;

/**
 * The timestamp up to which the cluster's state is known. It stops at a disconnect, so that running operations do not appear
 * to continue.
 */
export function knownUntil(observation: Observation): number {
  const { connection, now } = observation;
  return wallTime(observation, connection.up ? now : connection.since);
}

export function titleOf(operation: Pick<OperationView, 'parameters' | 'title'>): string {
  return capital(operationTitle(operation));
}

const stateLevels: Readonly<Record<string, Level>> = {
  'rolling-back': 'warn',
  done: 'ok',
  failed: 'bad',
  cancelled: 'warn',
};

export function levelOfOperation({ state }: OperationView): Level {
  return ownValue(stateLevels, state) ?? 'info';
}

/** The state with its glyph, e.g. `● done`. */
export function operationState(operation: OperationView): Remark {
  const tone = levelOfOperation(operation);
  return { text: `${glyphs[tone]} ${operation.state === 'rolling-back' ? 'rolling back' : operation.state}`, tone };
}

/** The step that runs or has failed, with its number. */
export function currentStep(operation: OperationView): string {
  const steps = [...operation.steps, ...operation.verifications];
  const at = steps.find((step) => step.state === 'failed') ?? steps.find((step) => step.state === 'running');
  const finished = steps.filter((step) => step.state === 'done' || step.state === 'skipped').length;
  return at === undefined ? `${finished} of ${steps.length} steps` : `${finished + 1} of ${steps.length}: ${at.title}`;
}

export interface ShownFinding {
  readonly outcome: Finding['outcome'];
  readonly level: Level;
  readonly sentence: string;
  /** What the operator should do; empty if there is nothing to do. */
  readonly remedy: string;
}

const outcomeLevels: Readonly<Record<string, Level>> = { ok: 'ok', warn: 'warn', fail: 'bad' };

/** Leaves each remedy with the first failure that has it, or else with the first warning. */
export function withRemediesOnce(findings: readonly Finding[]): readonly Finding[] {
  const worstFirst = [...findings.filter(({ outcome }) => outcome === 'fail'), ...findings];
  return findings.map((finding) => {
    const first = worstFirst.find(({ remedy }) => remedy === finding.remedy);
    return first?.sentence === finding.sentence ? finding : { ...finding, remedy: '' };
  });
}

/** Merges identical findings into one, because a single missing controller fails many checks. */
export function shownFindings(findings: readonly Finding[]): readonly ShownFinding[] {
  const groups = Map.groupBy(findings, ({ outcome, sentence, remedy }) => JSON.stringify([outcome, sentence, remedy]));
  return [...groups.values()].flatMap(([first, ...same]) => {
    if (first === undefined) return [];
    const { outcome } = first;
    const sentence = same.length === 0 ? first.sentence : `${first.sentence}  (${same.length + 1} checks)`;
    return [
      {
        outcome,
        level: ownValue(outcomeLevels, outcome) ?? 'info',
        sentence,
        remedy: outcome === 'ok' ? '' : first.remedy,
      },
    ];
  });
}

export function verdictOf(findings: readonly Finding[]): Remark {
  const count = (outcome: string): number => findings.filter((finding) => finding.outcome === outcome).length;
  const unknown = findings.length - count('ok') - count('warn') - count('fail');
  if (count('ok') === findings.length) return { text: `all ${formatCount(findings.length)} passed`, tone: 'ok' };
  const parts = [
    count('fail') > 0 ? `${count('fail')} failed` : [],
    count('warn') > 0 ? plural(count('warn'), 'warning') : [],
    unknown > 0 ? `${unknown} not understood by this version` : [],
    `${count('ok')} passed`,
  ];
  return { text: parts.flat().join(', '), tone: count('fail') > 0 ? 'bad' : count('warn') > 0 ? 'warn' : 'info' };
}

export interface ImpactRow {
  readonly name: string;
  readonly before: number;
  readonly after: number;
  /**
   * Whether the cluster becomes more or less fault tolerant. Null for the other rows, and if the value does not change.
   */
  readonly trend: 'better' | 'worse' | null;
}

/** Empty if the operation changes none of the numbers. */
export function impactRows(before: Impact, after: Impact): readonly ImpactRow[] {
  const row = (name: string, key: keyof Impact): ImpactRow => ({
    name,
    before: before[key],
    after: after[key],
    trend: null,
  });
  const survived = row('failures survived', 'failuresSurvived');
  const trend = survived.after === survived.before ? null : survived.after > survived.before ? 'better' : 'worse';
  const rows: readonly ImpactRow[] = [
    row('voters', 'voters'),
    row('healthy voters', 'healthyVoters'),
    row('quorum', 'quorum'),
    { ...survived, trend },
  ];
  return rows.some((each) => each.before !== each.after) ? rows : [];
}

const stepTones: Readonly<Record<string, Emphasis>> = { pending: 'dim', done: 'ok', failed: 'bad', skipped: 'dim' };
const stepGlyphs: Readonly<Record<string, string>> = { pending: '·', running: '▸' };

export interface ShownStep extends Pick<StepRecord, 'detail'> {
  readonly state: string;
  readonly tone: Emphasis;
  readonly glyph: string;
  /** The step's duration; empty if the step has not begun. */
  readonly took: string;
}

/** The duration of a running step is measured up to `now`. If `now` is null, only finished steps show a duration. */
export function shownStep({ state, detail, startedAt, finishedAt }: StepRecord, now: number | null): ShownStep {
  const tone = ownValue(stepTones, state) ?? 'info';
  const until = finishedAt ?? (state === 'running' ? now : null);
  const undone = undoResultOf({ state, detail });
  return {
    state: undone === undefined ? state : 'undone',
    detail: undone ?? detail,
    tone,
    glyph: ownValue(stepGlyphs, state) ?? glyphs[tone === 'dim' ? 'info' : tone],
    took: startedAt === null || until === null ? '' : formatDuration(until - startedAt),
  };
}

/** For the confirmation of a restore that also covers the writes after its checks. */
export const laterWritesText = 'Confirming also discards all further writes until the restore.';

/** How a failed operation would continue. */
export const resumptionSentences = {
  anew: 'It starts again with all its checks, because its steps were undone.',
  forward: 'It continues from the failed step, because the steps before it cannot be undone.',
  back: 'It resumes undoing its steps.',
  none: 'It is running.',
} as const;

export interface TrailEntry {
  readonly text: string;
  /** The level of the entry; null for the entry of the original request. */
  readonly level: Level | null;
}

const resumedWords: Readonly<Record<string, string>> = {
  anew: 'from the beginning',
  forward: 'from the failed step',
  back: 'to finish undoing its steps',
};

/** The operation's history: who requested, cancelled and resumed it, from where and when. */
export function trailOf(operation: OperationView): readonly TrailEntry[] {
  const { requestedBy, origin, startedAt, runner, id, cancellation, resumptions = [] } = operation;
  const trail: TrailEntry[] = [
    { text: `requested ${byWhom(requestedBy, origin, startedAt)}, run by ${runner}, id ${id}`, level: null },
  ];
  for (const { by, origin: from, at, how, after } of resumptions) {
    if (after !== null) trail.push({ text: `failed: ${after.message}`, level: 'bad' });
    trail.push({ text: `resumed ${byWhom(by, from, at)}: ${ownValue(resumedWords, how) ?? how}`, level: 'info' });
  }
  if (cancellation !== undefined) {
    const { by, origin: from, at } = cancellation;
    trail.push({ text: `cancelled ${byWhom(by, from, at)}: its steps are undone`, level: 'warn' });
  }
  return trail;
}

function byWhom(name: string, origin: string | null | undefined, at: number): string {
  return `by ${name}${origin == null ? '' : ` from ${origin}`} at ${formatTime(at)}`;
}

export function isFinished(operation: OperationView): boolean {
  return operation.state === 'done' || operation.state === 'failed' || operation.state === 'cancelled';
}
