/**
 * The dialog of a workflow, from its checks to the verified result. Past operations use the same lines, drawn from the records
 * that the controllers keep.
 */
import { Box } from 'ink';
import type { OperationPlan, OperationView } from '../../messaging/index.js';
import { capital, formatAge, formatDuration, plural } from '../presentation/format.js';
import { operationState, titleOf } from '../presentation/operation.js';
import { entityTexts } from '../presentation/restored-entities.js';
import { operationTitle } from '../presentation/workflow-names.js';
import { cancelWord } from '../state/actions/workflow.js';
import { clusterText } from '../state/data/contexts.js';
import { keyHere } from '../state/input/keys.js';
import { bodyRows } from '../state/layout.js';
import { operationSilentMs } from '../state/limits.js';
import type { PreparingOverlay, ResumeHow, WorkflowOverlay } from '../state/overlays.js';
import { knownUntil, type State } from '../state/state.js';
import { glyphs } from '../theme.js';
import { confirmationSpans } from './components/confirmation.js';
import { headingSpans } from './components/heading.js';
import { Line, type Spans } from './components/line.js';
import {
  findingLines,
  impactLines,
  planLines,
  stepLines,
  trailLines,
  verdictLine,
} from './components/operation-lines.js';
import { errorLines } from './details.js';
import { keyLine, sentenceLines, TextScreen } from './text.js';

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
    ...(dialog.error === null ? [] : [keyLine(keyHere(state, 'again'), 'try again')]),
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
      { text: keyHere(state, 'again'), tone: 'key' },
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
        ...againLines(keyHere(state, 'again'), phase),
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

function againLines(key: string, phase: Extract<WorkflowOverlay['phase'], { step: 'refused' }>): readonly Spans[] {
  const what =
    phase.during === 'plan'
      ? 'run the checks again'
      : phase.retry === null
        ? 'start again with the checks'
        : 'send the same request again: it starts only once';
  return [keyLine(key, what)];
}

export function watchingLines(state: State, id: string, problem: readonly Spans[]): readonly Spans[] {
  return recordLines(state, id, problem, (operation) => nextLines(keyHere(state, 'actions'), operation));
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
  const key = keyHere(state, 'entities');
  if (lists !== true) return [keyLine(key, 'list the entities that would change'), []];
  return [...entityTexts(plan).map((text): Spans => [{ text: `   ${text}` }]), keyLine(key, 'hide this list'), []];
}

function operationLines(state: State, operation: OperationView, next: readonly Spans[]): readonly Spans[] {
  const width = state.size.columns;
  const { text, tone } = operationState(operation);
  const took = formatDuration((operation.finishedAt ?? knownUntil(state)) - operation.startedAt);
  const title = headingSpans({
    title: titleOf(operation),
    info: [
      { text, tone },
      { text: `  ${took}`, tone: 'dim' },
    ],
    width,
  });
  return [
    title,
    ...trailLines(operation, width),
    [],
    // The result comes before the long lists, so that it is visible in a small terminal.
    ...resultLines(state, operation),
    ...errorLines(operation.error, width),
    ...next,
    ...stepLines('Steps', operation.steps, knownUntil(state), width),
    ...stepLines('Verified', operation.verifications, knownUntil(state), width),
    ...impactLines(operation.before, operation.after),
    [],
    verdictLine(operation.findings),
    ...findingLines(operation.findings, width),
  ];
}

/** The commands that are still available for the operation. */
function nextLines(key: string, { state, cancellation }: OperationView): readonly Spans[] {
  if (state === 'failed') return [keyLine(key, 'resume it'), []];
  return state === 'running' && cancellation === undefined ? [keyLine(key, 'cancel it'), []] : [];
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
