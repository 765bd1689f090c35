/**
 * The dialog of a workflow, from its checks to the verified result. Past operations use the same lines, drawn from the records
 * that the controllers keep.
 */
import { Box } from 'ink';
import type { Finding, Impact, OperationPlan, OperationView, StepRecord } from '../../messaging/index.js';
import { keyFor } from '../keys.js';
import { capital, formatAge, formatCount, formatDuration, formatTime, plural } from '../presentation/format.js';
import { ofName } from '../presentation/of-name.js';
import { entityTexts } from '../presentation/restored-entities.js';
import { fitted } from '../presentation/text.js';
import { operationTitle } from '../presentation/workflow-names.js';
import { cancelWord } from '../state/actions/workflow.js';
import { clusterText } from '../state/data/contexts.js';
import { bodyRows } from '../state/layout.js';
import { operationSilentMs } from '../state/limits.js';
import { operationState } from '../state/lists/record-columns.js';
import type { PreparingOverlay, ResumeHow, WorkflowOverlay } from '../state/overlays.js';
import { knownUntil, type State } from '../state/state.js';
import { glyphs, type Level, type Tone } from '../theme.js';
import { confirmationSpans } from './components/confirmation.js';
import { headingSpans } from './components/heading.js';
import { Line, type Span, type Spans } from './components/line.js';
import { errorLines } from './details.js';
import { keyLine, remedyLines, sentenceLines, TextScreen } from './text.js';

export function Workflow({ state, dialog }: { readonly state: State; readonly dialog: WorkflowOverlay }) {
  const width = state.size.columns;
  const prompt = promptSpans(state, dialog);
  const height = bodyRows(state) - (prompt === null ? 0 : 2);
  return (
    <Box flexDirection="column">
      <TextScreen state={state} lines={dialogLines(state, dialog)} top={dialog.top} height={height} />
      {prompt === null ? null : (
        <>
          <Line spans={[{ text: '─'.repeat(width), tone: 'rule' }]} width={width} />
          <Line spans={prompt} width={width} />
        </>
      )}
    </Box>
  );
}

/** The progress before a restore: the leader needs the file before it can run the checks. */
export function Preparing({ state, dialog }: { readonly state: State; readonly dialog: PreparingOverlay }) {
  const width = state.size.columns;
  const waited = formatAge(state.now - dialog.since);
  const title = headingSpans({
    title: `Restore ${dialog.name}`,
    info:
      dialog.error === null
        ? [{ text: `${dialog.progress}, ${waited}; nothing was changed yet`, tone: 'info' }]
        : [{ text: 'the file could not be prepared; nothing was changed', tone: 'bad' }],
    width,
  });
  const lines = [
    title,
    ...errorLines(dialog.error, width),
    ...(dialog.error === null ? [] : [keyLine('r', 'try again')]),
  ];
  return <TextScreen state={state} lines={lines} top={0} />;
}

/** The line at the bottom that asks for the next input. */
function promptSpans(state: State, dialog: WorkflowOverlay): Spans | null {
  const { phase } = dialog;
  if (phase.step !== 'planned' && phase.step !== 'asking') return null;
  if (phase.step === 'planned' && !phase.plan.mayRun) {
    return [
      { text: ` ${glyphs.bad} A check failed: `, tone: 'bad' },
      { text: 'fix the problem, then check again: ' },
      { text: 'r', tone: 'key' },
    ];
  }
  if (state.locked)
    return [{ text: ` ${glyphs.warn} The console is locked: `, tone: 'warn' }, { text: 'close, then :unlock' }];
  return confirmationSpans(
    state,
    phase.step === 'planned' ? phase.plan.confirmation : cancelWord,
    'confirm',
    dialog.input,
  );
}

function dialogLines(state: State, dialog: WorkflowOverlay): readonly Spans[] {
  const width = state.size.columns;
  const { phase } = dialog;
  const what = `${aimWords[dialog.aim.type]}${operationTitle(dialog)}`;
  const title = (info: Spans): Spans => headingSpans({ title: capital(what), info, width });
  switch (phase.step) {
    case 'planning':
      return [title([{ text: `the leader runs the checks, ${formatAge(state.now - phase.since)}`, tone: 'info' }])];
    case 'asking':
      return dialog.aim.type === 'cancel' ? cancelLines(state, title, dialog.aim.operation) : [];
    case 'starting':
      return [
        title([{ text: `requesting it, ${formatAge(state.now - phase.since)}`, tone: 'info' }]),
        ...(phase.plan === null ? [] : planLines(phase.plan, width)),
      ];
    case 'planned': {
      const age = state.now - phase.at;
      return [
        title([
          { text: `nothing was changed yet; checked ${formatAge(age)} ago`, tone: age > 30_000 ? 'warn' : 'dim' },
        ]),
        ...(phase.how === null ? [] : [...sentenceLines(glyphs.info, howWords[phase.how], width, 'info'), []]),
        ...entityLines(state, dialog, phase.plan),
        ...planLines(phase.plan, width),
      ];
    }
    case 'refused':
      return [
        title([
          {
            text: phase.during === 'plan' ? 'the checks could not be run' : refusedInfo(phase.retry !== null),
            tone: 'bad',
          },
        ]),
        ...errorLines(phase.error, width),
        ...againLines(phase),
      ];
    case 'watching':
      return watchingLines(state, phase.operation, phase.error === null ? [] : errorLines(phase.error, width));
  }
}

const aimWords = { start: '', resume: 'resume: ', cancel: 'cancel: ' } as const;

const howWords: Readonly<Record<ResumeHow, string>> = {
  anew: 'It starts again with all its checks, because its steps were undone.',
  forward: 'It continues from the failed step, because the steps before it cannot be undone.',
  back: 'It continues to undo its steps.',
  none: 'It is running.',
};

function cancelLines(state: State, title: (info: Spans) => Spans, id: string): readonly Spans[] {
  const width = state.size.columns;
  const what = 'Its steps are undone. The leader refuses if a step has begun that cannot be undone.';
  return [
    title([{ text: 'it keeps running until you confirm', tone: 'dim' }]),
    ...sentenceLines(glyphs.info, what, width, 'info'),
    [],
    // Leave out the record's own title, because the dialog already shows it.
    ...recordLines(state, id, [], () => []).slice(1),
  ];
}

function refusedInfo(uncertain: boolean): string {
  return uncertain ? 'no answer: it may or may not have started' : 'was refused';
}

function againLines(phase: Extract<WorkflowOverlay['phase'], { step: 'refused' }>): readonly Spans[] {
  const what =
    phase.during === 'plan'
      ? 'run the checks again'
      : phase.retry === null
        ? 'start again with the checks'
        : 'send the same request again: it starts only once';
  return [keyLine('r', what)];
}

export function watchingLines(state: State, id: string, problem: readonly Spans[]): readonly Spans[] {
  return recordLines(state, id, problem, nextLines);
}

/** @param next the commands that are still available for the operation. */
function recordLines(
  state: State,
  id: string,
  problem: readonly Spans[],
  next: (operation: OperationView) => readonly Spans[],
): readonly Spans[] {
  const held = state.operations.byId.get(id);
  if (held === undefined) return [...problem, [{ text: ' Reading the record of the operation ...', tone: 'dim' }]];
  const silent = state.now - held.heardAt;
  const stale: Spans[] =
    held.operation.finishedAt === null && silent > operationSilentMs
      ? [
          [
            {
              text: ` ${glyphs.warn} No news of it for ${formatDuration(silent)}${state.connection.up ? '; requesting its record' : ''}.`,
              tone: 'warn',
            },
          ],
        ]
      : [];
  return [...operationLines(state, held.operation, next(held.operation)), ...stale, ...problem];
}

export function OperationScreen({ state, id }: { readonly state: State; readonly id: string }) {
  return <TextScreen state={state} lines={watchingLines(state, id, [])} />;
}

/** For a restore: the key that lists the entities it would change, or the list. */
function entityLines(state: State, { lists }: WorkflowOverlay, plan: OperationPlan): readonly Spans[] {
  if (plan.entities === undefined || plan.entities.length === 0) return [];
  const key = keyFor(state.keymap, 'entities');
  if (lists !== true) return [keyLine(key, 'list the entities that would change'), []];
  return [...entityTexts(plan).map((text): Spans => [{ text: `   ${text}` }]), keyLine(key, 'hide this list'), []];
}

function planLines(plan: OperationPlan, width: number): readonly Spans[] {
  const passed = plan.findings.filter((finding) => finding.outcome === 'ok');
  return [
    verdictLine(plan.findings),
    ...findingLines(
      plan.findings.filter((finding) => finding.outcome !== 'ok'),
      width,
    ),
    [],
    ...impactLines(plan.before, plan.after),
    [],
    [{ text: ' Steps', tone: 'strong' }],
    ...plan.steps.map((step, index): Spans => [{ text: `   ${index + 1}. `, tone: 'dim' }, { text: step.title }]),
    // Passed checks come last, because they need no attention and would fill a small terminal.
    ...(passed.length === 0 ? [] : [[], [{ text: ' Checks that passed', tone: 'strong' as const }]]),
    ...findingLines(passed, width),
  ];
}

const worstFirst: readonly Level[] = ['bad', 'warn', 'info', 'ok'];

function verdictLine(findings: readonly Finding[]): Spans {
  const failed = findings.filter((finding) => finding.outcome === 'fail').length;
  const warned = findings.filter((finding) => finding.outcome === 'warn').length;
  const odd = findings.filter((finding) => outcomeLevel(finding.outcome) === 'info').length;
  const verdict: Span =
    failed > 0
      ? { text: `${failed} failed`, tone: 'bad' }
      : warned > 0
        ? { text: `passed, ${plural(warned, 'warning')}`, tone: 'warn' }
        : odd > 0
          ? { text: `passed, ${odd} not understood by this version`, tone: 'info' }
          : { text: `all ${formatCount(findings.length)} passed`, tone: 'ok' };
  return [{ text: ' Checks  ', tone: 'strong' }, verdict];
}

/** Findings of the checks, failures first, because the operator must read those. */
function findingLines(findings: readonly Finding[], width: number): readonly Spans[] {
  const sorted = [...findings].sort(
    (a, b) => worstFirst.indexOf(outcomeLevel(a.outcome)) - worstFirst.indexOf(outcomeLevel(b.outcome)),
  );
  return sorted.flatMap((finding) => {
    const tone = outcomeLevel(finding.outcome);
    const [first, ...rest] = sentenceLines(' ', finding.sentence, width - 8, finding.outcome === 'ok' ? 'plain' : tone);
    const mark: Span = { text: `   ${glyphs[tone]} ${finding.outcome.padEnd(4)} `, tone };
    return [
      [mark, ...(first ?? []).slice(1)],
      ...rest.map((line): Spans => [{ text: '       ' }, ...line]),
      ...remedyLines(finding.remedy, width - 8).map((line): Spans => [{ text: '       ' }, ...line]),
    ];
  });
}

/** An outcome that only a newer version knows is shown as neutral. */
function outcomeLevel(outcome: Finding['outcome']): Level {
  switch (outcome) {
    case 'ok':
      return 'ok';
    case 'warn':
      return 'warn';
    case 'fail':
      return 'bad';
    default:
      return 'info';
  }
}

/** Voters and quorum before and after the operation, side by side; anything that gets worse is marked. */
export function impactLines(before: Impact, after: Impact): readonly Spans[] {
  const rows: readonly {
    readonly name: string;
    readonly from: number;
    readonly to: number;
    readonly more: 'better' | 'either';
  }[] = [
    { name: 'Voters', from: before.voters, to: after.voters, more: 'either' },
    { name: 'of them healthy', from: before.healthyVoters, to: after.healthyVoters, more: 'either' },
    { name: 'Needed for a quorum', from: before.quorum, to: after.quorum, more: 'either' },
    { name: 'Failures survived', from: before.failuresSurvived, to: after.failuresSurvived, more: 'better' },
  ];
  return [
    [
      { text: ` ${fitted('The cluster', 22)}`, tone: 'strong' },
      { text: `${fitted('now', 4, 'right')}   after`, tone: 'dim' },
    ],
    ...rows.map((row): Spans => {
      const worse = row.more === 'better' && row.to < row.from;
      const better = row.more === 'better' && row.to > row.from;
      const tone: Tone = worse ? 'warn' : better ? 'ok' : row.to === row.from ? 'dim' : 'plain';
      return [
        { text: `   ${fitted(row.name, 20)}`, tone: 'dim' },
        { text: fitted(String(row.from), 4, 'right') },
        { text: ' → ', tone: 'dim' },
        { text: row.to < 0 ? 'no quorum' : String(row.to), tone },
        { text: worse ? `  ${glyphs.warn} fewer` : better ? '  more' : '', tone },
      ];
    }),
  ];
}

function operationLines(state: State, operation: OperationView, next: readonly Spans[]): readonly Spans[] {
  const width = state.size.columns;
  const { text, tone } = operationState(operation);
  const took = formatDuration((operation.finishedAt ?? knownUntil(state)) - operation.startedAt);
  const title = headingSpans({
    title: capital(operationTitle(operation)),
    info: [
      { text, tone },
      { text: `  ${took}`, tone: 'dim' },
    ],
    width,
  });
  return [
    title,
    ...historyLines(operation, width),
    [],
    // The result comes before the long lists, so that it is visible in a small terminal.
    ...resultLines(state, operation),
    ...errorLines(operation.error, width),
    ...next,
    ...stepLines('Steps', operation.steps, state, width),
    ...stepLines('Verified', operation.verifications, state, width),
    ...impactLines(operation.before, operation.after),
    [],
    verdictLine(operation.findings),
    ...findingLines(operation.findings, width),
  ];
}

/** The operation's history: who requested, cancelled and resumed it, from where and when. */
function historyLines(operation: OperationView, width: number): readonly Spans[] {
  const { requestedBy, origin, startedAt, runner, id, cancellation, resumptions = [] } = operation;
  const asked = `requested ${byWhom(requestedBy, origin, startedAt)}, run by ${runner}, id ${id}`;
  return [
    ...sentenceLines(' ', asked, width, 'dim'),
    ...resumptions.flatMap(({ by, origin: from, at, how, after }) => [
      ...(after === null ? [] : sentenceLines(glyphs.bad, `failed: ${after.message}`, width, 'dim')),
      ...sentenceLines(
        glyphs.info,
        `resumed ${byWhom(by, from, at)}: ${ofName(resumedWords, how) ?? how}`,
        width,
        'dim',
      ),
    ]),
    ...(cancellation === undefined
      ? []
      : sentenceLines(
          glyphs.warn,
          `cancelled ${byWhom(cancellation.by, cancellation.origin, cancellation.at)}: its steps are undone`,
          width,
          'warn',
        )),
  ];
}

const resumedWords: Readonly<Record<string, string>> = {
  anew: 'from the beginning',
  forward: 'from the failed step',
  back: 'to finish undoing its steps',
};

function byWhom(name: string, origin: string | null | undefined, at: number): string {
  return `by ${name}${origin == null ? '' : ` from ${origin}`} at ${formatTime(at)}`;
}

function stepLines(title: string, steps: readonly StepRecord[], state: State, width: number): readonly Spans[] {
  if (steps.length === 0) return [];
  return [
    [{ text: ` ${title}`, tone: 'strong' }],
    ...steps.flatMap((step): readonly Spans[] => {
      const { glyph, tone } = stepLook(step.state);
      const timed = step.finishedAt !== null || step.state === 'running';
      const took =
        step.startedAt === null || !timed
          ? ''
          : formatDuration((step.finishedAt ?? knownUntil(state)) - step.startedAt);
      const lines = sentenceLines(
        ' ',
        step.detail === '' ? step.title : `${step.title}: ${step.detail}`,
        width - 22,
        tone === 'dim' ? 'dim' : 'plain',
      );
      return lines.map(
        (line, index): Spans => [
          { text: index === 0 ? `   ${glyph} ${step.state.padEnd(7)} ` : ' '.repeat(13), tone },
          { text: index === 0 ? fitted(took, 7, 'right') : ' '.repeat(7), tone: 'dim' },
          ...line.slice(0, 1).map((span) => ({ ...span, text: '  ' })),
          ...line.slice(1),
        ],
      );
    }),
    [],
  ];
}

function stepLook(state: StepRecord['state']): { readonly glyph: string; readonly tone: Tone } {
  switch (state) {
    case 'pending':
      return { glyph: '·', tone: 'dim' };
    case 'running':
      return { glyph: '▸', tone: 'info' };
    case 'done':
      return { glyph: glyphs.ok, tone: 'ok' };
    case 'failed':
      return { glyph: glyphs.bad, tone: 'bad' };
    case 'skipped':
      return { glyph: glyphs.info, tone: 'dim' };
    default:
      return { glyph: glyphs.info, tone: 'info' };
  }
}

/** The commands that are still available for the operation. */
function nextLines({ state, cancellation }: OperationView): readonly Spans[] {
  if (state === 'failed') return [keyLine('a', 'resume it'), []];
  return state === 'running' && cancellation === undefined ? [keyLine('a', 'cancel it'), []] : [];
}

/** Reports success only if all verifications have passed. */
function resultLines(state: State, operation: OperationView): readonly Spans[] {
  if (operation.state !== 'done') return [];
  const seen = operation.verifications.filter((each) => each.state === 'done').length;
  const all = seen === operation.verifications.length;
  const where = clusterText(state);
  const sentence =
    all && seen > 0
      ? `Done in ${where}, and verified by ${plural(seen, 'check')}.`
      : `Done in ${where}; ${seen} of ${plural(operation.verifications.length, 'check')} verified it.`;
  return [...sentenceLines(glyphs[all ? 'ok' : 'warn'], sentence, state.size.columns, all ? 'ok' : 'warn'), []];
}
