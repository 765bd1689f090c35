/** Lays out plans and operations for the screens. The texts come from presentation/operation.ts. */

import { volatile } from '../../../../messaging/util/phrase.js';
import type { Finding, Impact, OperationView, StepRecord } from '../../../../messaging/wire/schemas/operations.js';
import { capital, plural } from '../../../presentation/format.js';
import { impactRows, shownFindings, shownStep, trailOf, verdictOf } from '../../../presentation/operation.js';
import { fitted } from '../../../presentation/text.js';
import { glyphs, type Level, type Tone } from '../../../presentation/tones.js';
import { adviceLines, remedyLines, sentenceLines } from '../pages/text.js';
import { dim, type Span, type Spans, widthOf } from './line.js';

export function verdictLine(findings: readonly Finding[]): Spans {
  return [{ text: ' Checks  ', tone: 'strong' }, verdictOf(findings)];
}

const worstFirst: readonly Level[] = ['bad', 'warn', 'info', 'ok'];

/** Failures come first, because the operator must read those. */
export function findingLines(findings: readonly Finding[], width: number): readonly Spans[] {
  const sorted = shownFindings(findings).toSorted((a, b) => worstFirst.indexOf(a.level) - worstFirst.indexOf(b.level));
  return sorted.flatMap(({ outcome, level, sentence, remedy }) => {
    const [first = [], ...rest] = adviceLines(sentence, width - 8, level === 'ok' ? 'plain' : level);
    const mark: Span = { text: `   ${glyphs[level]} ${outcome.padEnd(4)} `, tone: level };
    const below = [...rest, ...remedyLines(remedy, width - 8)];
    return [[mark, ...first.slice(1)], ...below.map((line): Spans => [{ text: '       ' }, ...line])];
  });
}

/** Voters and quorum before and after the operation, on one line if they fit. A loss of tolerance is marked. */
export function impactLines(before: Impact, after: Impact, width: number): readonly Spans[] {
  const figures = impactRows(before, after).map(({ name, before: from, after: to, trend }, at): Spans => {
    const tone: Tone = trend === 'worse' ? 'warn' : trend === 'better' ? 'ok' : to === from ? 'dim' : 'plain';
    const label = at === 0 ? capital(name) : name.replace(' voters', '');
    return [
      dim(` ${label} `),
      { text: `${from} → ${to < 0 ? 'no quorum' : to} ${trend === 'worse' ? glyphs.warn : ' '}`, tone },
    ];
  });
  if (figures.length === 0) return [];
  return widthOf(figures.flat()) <= width ? [figures.flat()] : [figures.slice(0, -1).flat(), figures.slice(-1).flat()];
}

export function trailLines(operation: OperationView, width: number): readonly Spans[] {
  return trailOf(operation).flatMap(({ text, level }) =>
    sentenceLines(level === null ? ' ' : glyphs[level], text, width, level === 'warn' ? 'warn' : 'dim'),
  );
}

const isCurrent = ({ state }: StepRecord): boolean => state === 'running' || state === 'failed';

/**
 * The steps and verifications, with the current one within the first `height` lines. If they do not fit, only the
 * current one keeps its result, and then the first ones that are done share a line. The results are then in `rest`.
 */
export function progressLines(
  { steps, verifications }: OperationView,
  now: number,
  width: number,
  height: number,
): { readonly lines: readonly Spans[]; readonly rest: readonly Spans[] } {
  const list = (first: readonly StepRecord[], second: readonly StepRecord[], isBrief: boolean) => [
    ...stepLines('Steps', first, now, width, isBrief),
    ...stepLines('Verified', second, now, width, isBrief),
  ];
  const whole = list(steps, verifications, false);
  let lines = whole.length > height ? list(steps, verifications, true) : whole;
  for (const [at, step] of steps.entries()) {
    if (lines.length <= height || step.state !== 'done') break;
    const folded = { ...step, title: plural(at + 1, 'step'), startedAt: steps[0]?.startedAt ?? null };
    if (at > 0) lines = list([folded, ...steps.slice(at + 1)], verifications, true);
  }
  return {
    lines,
    rest:
      lines === whole
        ? []
        : stepLines(
            'Results',
            [...steps, ...verifications].filter(({ state }) => state !== 'pending'),
            now,
            width,
            false,
          ),
  };
}

/** The duration of a running step is measured up to `now`. */
function stepLines(
  title: string,
  steps: readonly StepRecord[],
  now: number,
  width: number,
  isBrief: boolean,
): readonly Spans[] {
  if (steps.length === 0) return [];
  const linesOf = (step: StepRecord): readonly Spans[] => {
    const { glyph, tone, took, state, detail } = shownStep(step, now);
    const text = detail === '' || (isBrief && !isCurrent(step)) ? step.title : `${step.title}: ${detail}`;
    return sentenceLines(' ', text, width - 22, tone === 'dim' ? 'dim' : 'plain').map(
      (line, index): Spans => [
        { text: index === 0 ? `   ${glyph} ${state.padEnd(7)} ` : ' '.repeat(13), tone },
        { ...volatile(fitted(index === 0 ? took : '', 7, 'right')), tone: 'dim' },
        { text: '  ' },
        ...line.slice(1),
      ],
    );
  };
  return [[{ text: ` ${title}`, tone: 'strong' }], ...steps.flatMap(linesOf), []];
}
