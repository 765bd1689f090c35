/**
 * Lays out the plan of a workflow so that its first screen has the refusal or the effect, the loss, and what to do. The rest
 * follows below, and is counted.
 */

import { volatile } from '../../../../messaging/util/phrase.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import type { Finding, OperationPlan } from '../../../../messaging/wire/schemas/operations.js';
import { formatAge, formatTime, listed, plural } from '../../../presentation/format.js';
import {
  laterWritesText,
  type ShownFinding,
  shownFindings,
  withRemediesOnce,
} from '../../../presentation/operation.js';
import { restoredEntities } from '../../../presentation/restored-entities.js';
import { wrap } from '../../../presentation/text.js';
import { glyphs } from '../../../presentation/tones.js';
import { effectOf } from '../../../presentation/workflow-effect.js';
import { commandHint } from '../../key-bindings.js';
import type { WorkflowOverlay } from '../../state/overlays.js';
import { dim, type Spans } from '../components/line.js';
import { impactLines, verdictLine } from '../components/operation-lines.js';
import type { Viewport } from '../components/viewport.js';
import { adviceLines, diffRows, keyLine, remedyLines, sentenceLines } from '../pages/text.js';

export interface Page {
  readonly lines: readonly Spans[];
  /** Counts what does not end before this line. */
  readonly below?: (line: number) => string;
}

interface Block {
  readonly lines: readonly Spans[];
  readonly counted?: 'failure' | 'warning' | 'hint' | 'step' | 'check';
}

/** The checks that describe what is given up. They are shown even if they have passed. */
const lossChecks = [
  'members-elsewhere',
  'quorum-is-lost',
  'what-is-lost',
  'what-routers-lose',
  'routers-affected',
  'members-removed',
];
const isAboutQuorum = ({ check }: Finding): boolean =>
  ['quorum-after', 'quorum-without-it', 'quorum-remains'].includes(check);
/** The prompt, its rule, and the row that says what is below. */
const reservedRows = 3;
const gap: Block = { lines: [[]] };

const heightOf = (blocks: readonly Block[]): number => blocks.reduce((sum, { lines }) => sum + lines.length, 0);
const section = (title: string, blocks: readonly Block[]): readonly Block[] =>
  blocks.length === 0 ? [] : [gap, { lines: [[{ text: ` ${title}`, tone: 'strong' }]] }, ...blocks];

/** @param head the title, and whatever else must come first */
export function planPage(
  viewport: Viewport,
  dialog: WorkflowOverlay,
  plan: OperationPlan,
  head: readonly Spans[],
): Page {
  const { width } = viewport;
  const room = viewport.height - reservedRows;
  const groups = groupsOf(plan);
  const advised = [...groups.failures, ...groups.warnings, ...groups.losses].filter(({ remedy }) => remedy !== '');
  const summaryWith = (count: number) => [
    { lines: head },
    ...summaryOf(viewport, dialog, plan, groups, advised.slice(0, count)),
  ];
  // Beside a refusal, advice for a warning would be advice for a change that does not happen.
  let shown = plan.mayRun ? advised.length : advised.filter(({ outcome }) => outcome === 'fail').length;
  const withoutGaps = (blocks: readonly Block[]) => blocks.filter((block) => block !== gap);
  while (shown > 1 && dialog.lists !== true && heightOf(withoutGaps(summaryWith(shown))) > room) shown -= 1;
  const summary = heightOf(summaryWith(shown)) > room ? withoutGaps(summaryWith(shown)) : summaryWith(shown);
  const steps = section(
    'Steps',
    plan.steps.map(({ title }, at) => ({
      lines: markedLines(dim(`   ${at + 1}. `), adviceLines(title, width - 3, 'plain')),
      counted: 'step',
    })),
  );
  const hints = plan.mayRun ? advised.slice(shown) : advised.slice(shown).filter(({ outcome }) => outcome === 'fail');
  const first = [...summary, ...(plan.mayRun ? steps : [])];
  const rest = [
    ...section(
      'More advice',
      hints.map((each) => ({ ...findingBlock(each, true, 3, width), counted: 'hint' })),
    ),
    ...section(
      'Unchanged',
      groups.unchanged.map((each) => findingBlock(each, plan.mayRun, 3, width)),
    ),
    ...(plan.mayRun ? [] : steps),
    ...section(
      'Checks that passed',
      groups.passed.map((each) => findingBlock(each, false, 3, width)),
    ),
  ];
  const padding = heightOf([...first, ...rest]) > room + 1 ? Math.max(0, room - heightOf(first) - 1) : 0;
  return pageOf([...first, ...Array.from({ length: padding }, () => gap), ...rest]);
}

function pageOf(blocks: readonly Block[]): Page {
  const below = (line: number): string => {
    const hidden = blocks.flatMap(({ counted }, at) =>
      counted && heightOf(blocks.slice(0, at + 1)) > line ? counted : [],
    );
    return [...Map.groupBy(hidden, (noun) => noun)].map(([noun, { length }]) => plural(length, noun)).join(', ');
  };
  return { lines: blocks.flatMap(({ lines }) => lines), below };
}

type Groups = Readonly<Record<'failures' | 'losses' | 'warnings' | 'unchanged' | 'passed', readonly ShownFinding[]>>;

function groupsOf({ findings, before, after }: OperationPlan): Groups {
  const groupOf = ({ check, outcome }: Finding): keyof Groups => {
    if (outcome === 'fail') return 'failures';
    if (lossChecks.includes(check)) return 'losses';
    if (outcome === 'ok') return 'passed';
    return check === 'failures-survived' && before.failuresSurvived === after.failuresSurvived
      ? 'unchanged'
      : 'warnings';
  };
  const isLast = (finding: Finding): number => Number(groupOf(finding) === 'unchanged');
  const {
    failures = [],
    losses = [],
    warnings = [],
    unchanged = [],
    passed = [],
  } = Object.groupBy(withRemediesOnce(findings.toSorted((a, b) => isLast(a) - isLast(b))), groupOf);
  return {
    failures: shownFindings(failures),
    losses: shownFindings(losses),
    warnings: shownFindings(warnings.toSorted((a, b) => Number(isAboutQuorum(b)) - Number(isAboutQuorum(a)))),
    unchanged: shownFindings(unchanged),
    passed: shownFindings(passed),
  };
}

/** @param advised the findings whose remedies are shown */
function summaryOf(
  viewport: Viewport,
  dialog: WorkflowOverlay,
  plan: OperationPlan,
  { failures, losses, warnings }: Groups,
  advised: readonly ShownFinding[],
): readonly Block[] {
  const { width } = viewport;
  const blocksOf = (findings: readonly ShownFinding[], indent: number) =>
    findings.map((each) => findingBlock(each, advised.includes(each), indent, width));
  const laterWrites = (dialog.outdated?.coversWrites ? [laterWritesText] : []).flatMap((text) =>
    sentenceLines(' ', text, width, 'warn'),
  );
  const parts = [
    failures.length === 0
      ? []
      : [{ lines: sentenceLines(glyphs.bad, refusalOf(plan), width, 'bad') }, ...blocksOf(failures, 3)],
    [
      {
        lines: plan.mayRun
          ? wrap(effectOf(plan), width - 2).map((text): Spans => [{ text: ` ${text}`, tone: 'strong' }])
          : [],
      },
      { lines: [...impactLines(plan.before, plan.after, width), ...snapshotLines(viewport, dialog, plan)] },
      ...blocksOf(losses, 1),
      { lines: [...laterWrites, ...entityLines(viewport, dialog, plan)] },
    ],
    [{ lines: [verdictLine(plan.findings)] }, ...blocksOf(warnings, 3)],
  ];
  return parts.filter((part) => heightOf(part) > 0).flatMap((part, at) => (at === 0 ? part : [gap, ...part]));
}

function refusalOf({ findings, confirmation, parameters }: OperationPlan): string {
  const stopsWrites = findings.some((each) => each.outcome === 'fail' && isAboutQuorum(each));
  if (stopsWrites && ['promote', 'join'].includes(parameters.workflow))
    return `Refused: with ${confirmation} as a voter, writes would stop.`;
  return stopsWrites ? `Refused: without ${confirmation}, writes would stop.` : 'Refused:';
}

function findingBlock(
  { level, sentence, remedy }: ShownFinding,
  hasRemedy: boolean,
  indent: number,
  width: number,
): Block {
  const room = width - indent + 1;
  const lines = [
    ...adviceLines(sentence, room, level === 'ok' ? 'plain' : level),
    ...remedyLines(hasRemedy ? remedy : '', room),
  ];
  return {
    lines: markedLines({ text: `${' '.repeat(indent)}${glyphs[level]} `, tone: level }, lines),
    counted: level === 'bad' ? 'failure' : level === 'ok' ? 'check' : 'warning',
  };
}

/** Replaces the indentation of the lines by a mark, below which they continue. */
function markedLines(mark: Spans[number], lines: readonly Spans[]): readonly Spans[] {
  return lines.map((line, at) => [at === 0 ? mark : { text: ' '.repeat(mark.text.length) }, ...line.slice(1)]);
}

/** Says which file a restore has chosen, and why it may not be the one that was meant. */
function snapshotLines(viewport: Viewport, { aim }: WorkflowOverlay, { snapshotAt }: OperationPlan): readonly Spans[] {
  if (snapshotAt === undefined) return [];
  const { node, listing } = (aim.type === 'start' && aim.file) || {};
  const { origin, newer = 0, namesakes = [], unlisted = [] } = listing ?? {};
  const about = [formatTime(snapshotAt), origin ?? [], node ? `on ${node}` : []].flat().join(', ');
  const age = volatile(
    formatAge(wallTime(viewport) - snapshotAt),
    (time) => ` The snapshot is ${time} old: written ${about}`,
  );
  const note = (isShown: boolean, level: 'warn' | 'info', text: string) =>
    isShown ? sentenceLines(glyphs[level], text, viewport.width, level) : [];
  const backups = commandHint(viewport.keyOf('palette'), 'backups');
  return [
    [{ ...age, tone: 'strong' }],
    ...note(origin === 'automatic', 'warn', 'It is a safety backup: it holds the model that an operation replaced.'),
    ...note(
      unlisted.length > 0,
      'warn',
      `${listed(unlisted)} ${unlisted.length === 1 ? 'has not listed its' : 'have not listed their'} snapshots, and may hold a newer one.`,
    ),
    ...note(namesakes.length > 0, 'warn', `This is the file on ${node}. With the same name: ${listed(namesakes)}`),
    ...note(newer > 0, 'info', `${plural(newer, 'newer snapshot')} ${newer === 1 ? 'exists' : 'exist'}: ${backups}`),
  ];
}

/** For a restore, shows the entities that it would change, or the hint for the key that lists them. */
function entityLines(viewport: Viewport, { lists }: WorkflowOverlay, plan: OperationPlan): readonly Spans[] {
  if (plan.entities === undefined || plan.entities.length === 0) return [];
  const key = viewport.keyOf('entities');
  if (lists !== true) return [keyLine(key, 'list the entities that would change')];
  return [
    ...restoredEntities(plan).flatMap(({ text, lines = [] }) => [
      [{ text: `   ${text}` }],
      ...diffRows(lines, viewport.width),
    ]),
    keyLine(key, 'hide this list'),
  ];
}
