/** Lays out plans and operations for the command line. Their wording comes from presentation/operation.ts. */
import type {
  Finding,
  Impact,
  OperationPlan,
  OperationView,
  StepRecord,
} from '../../messaging/wire/schemas/operations.js';
import { shellLines } from '../presentation/aimed-commands.js';
import { plural } from '../presentation/format.js';
import {
  impactRows,
  levelOfOperation,
  type ShownFinding,
  shownFindings,
  shownStep,
  titleOf,
  trailOf,
  withRemediesOnce,
} from '../presentation/operation.js';
import { restoredEntities } from '../presentation/restored-entities.js';
import { cells, wrap } from '../presentation/text.js';
import { glyphs } from '../presentation/tones.js';
import { paintedDiff } from './diff-lines.js';
import { type Output, styleOf } from './output.js';

/** The mark for success, here and in all other messages of the command line. */
const tick = '✔';

export function findingLines(out: Output, findings: readonly Finding[]): readonly string[] {
  return shownFindings(findings).flatMap((each) => markedLines(out, each, each.level === 'ok' ? tick : undefined));
}

/** A finding or a reason: its sentence behind the mark of its level, and its remedy below. */
export function markedLines(out: Output, said: Omit<ShownFinding, 'outcome'>, mark = glyphs[said.level]): string[] {
  if (said.level === 'warn') out.warnInJson(said.sentence);
  const width = out.wrapWidth - 4;
  const [first = '', ...rest] = shellLines(out.aimed(said.sentence), width);
  return [
    `  ${out.style(styleOf(said.level), mark)} ${first}`,
    ...rest.map((line) => `    ${line}`),
    ...(said.remedy === '' ? [] : shellLines(out.aimed(said.remedy), width)).map(
      (line) => `    ${out.style('dim', line)}`,
    ),
  ];
}

/** Checks that are shown even if they passed, because they describe which data an operation uses or discards. */
const describing: ReadonlySet<string> = new Set(['file-whole', 'what-is-lost', 'what-routers-lose']);

/**
 * Formats findings. Warnings and failures are shown in full. Passed checks need no attention, so they are summarised in
 * one line unless `verbose` is set.
 */
export function checkLines(out: Output, findings: readonly Finding[], verbose: boolean): readonly string[] {
  const others = findings.filter(({ outcome, check }) => outcome !== 'ok' || describing.has(check));
  const passed = findings.length - others.length;
  if (verbose || passed === 0) return findingLines(out, findings);
  const sum = `${plural(passed, 'check')} passed  ${out.style('dim', '(--verbose lists them)')}`;
  return [`  ${out.style('good', tick)} ${sum}`, ...findingLines(out, others)];
}

function impactLines(before: Impact, after: Impact): readonly string[] {
  const rows = impactRows(before, after).map(
    (row) => `  ${row.name.padEnd(18)} ${row.before === row.after ? row.before : `${row.before} → ${row.after}`}`,
  );
  return rows.length === 0 ? [] : ['', 'Effect', ...rows];
}

/** If a step does not fit into one line of `width`, its result is shown below its title. */
export function stepLines(out: Output, record: StepRecord, width: number): readonly string[] {
  const { tone, glyph, took } = shownStep(record, null);
  const more = [out.aimed(record.detail), took].filter((part) => part !== '').join(', ');
  const head = `  ${out.style(styleOf(tone), tone === 'ok' ? tick : glyph)} `;
  if (more === '') return [`${head}${record.title}`];
  if (cells(`    ${record.title}  ${more}`) <= width) return [`${head}${record.title}${out.style('dim', `  ${more}`)}`];
  const [title = '', ...rest] = wrap(record.title, width - 4);
  return [
    `${head}${title}`,
    ...rest.map((line) => `    ${line}`),
    ...wrap(more, width - 4).map((line) => `    ${out.style('dim', line)}`),
  ];
}

export interface PlanDetail {
  /** Lists the checks that passed. */
  readonly verbose?: boolean;
  /** Lists the entities that a restore would change. */
  readonly list?: boolean;
}

/** Formats a plan. `where` names the cluster, and is appended to the title. */
export function planLines(
  out: Output,
  plan: OperationPlan,
  where: string,
  { verbose = false, list = false }: PlanDetail = {},
): readonly string[] {
  return [
    `${out.style('bold', titleOf(plan))}${where}`,
    '',
    'Checks',
    ...checkLines(out, withRemediesOnce(plan.findings), verbose),
    ...(list
      ? [
          '',
          'Entities',
          ...restoredEntities(plan).flatMap(({ text, lines = [] }) => [
            `  ${text}`,
            ...paintedDiff(out, lines, '      '),
          ]),
        ]
      : []),
    ...impactLines(plan.before, plan.after),
    '',
    'Steps',
    ...plan.steps.map((step, index) => `  ${index + 1}. ${step.title}`),
    '',
  ];
}

export function operationLines(out: Output, operation: OperationView, verbose: boolean): readonly string[] {
  const { error, steps, verifications } = operation;
  const stepsOf = (title: string, records: readonly StepRecord[]): readonly string[] =>
    records.length === 0 ? [] : ['', title, ...records.flatMap((step) => stepLines(out, step, out.wrapWidth))];
  return [
    `${out.style('bold', titleOf(operation))}  ${out.style(styleOf(levelOfOperation(operation)), operation.state)}`,
    ...trailOf(operation).map(({ text }) => out.style('dim', text)),
    '',
    'Checks',
    ...checkLines(out, withRemediesOnce(operation.findings), verbose),
    ...impactLines(operation.before, operation.after),
    ...stepsOf('Steps', steps),
    ...stepsOf('Verified', verifications),
    ...(error === null
      ? []
      : [
          '',
          `${out.style('bad', 'error:')} ${error.message} ${out.style('dim', `(${error.code})`)}`,
          `  ${out.aimed(error.remedy)}`,
        ]),
  ];
}
