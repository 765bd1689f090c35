import { isCancellable, joinerOf } from '../../../../messaging/rules/health/advise/operator-wait.js';
import { nextWorkflowOf } from '../../../../messaging/rules/health/advise/repair-plan.js';
import { volatile } from '../../../../messaging/util/phrase.js';
import type { OperationView } from '../../../../messaging/wire/schemas/operations.js';
import { isResumable } from '../../../../messaging/wire/schemas/operations.js';
import { outdatedHeading } from '../../../presentation/confirmation.js';
import { capital, formatAge, formatDuration, plural } from '../../../presentation/format.js';
import { nextStepOf } from '../../../presentation/next-step.js';
import {
  knownUntil,
  operationState,
  resumptionSentences,
  titleOf,
  withRemediesOnce,
} from '../../../presentation/operation.js';
import { advisedErrorOf } from '../../../presentation/operation-reasons.js';
import { wrap } from '../../../presentation/text.js';
import { glyphs } from '../../../presentation/tones.js';
import { operationTitle } from '../../../presentation/workflow-names.js';
import { commandHint } from '../../key-bindings.js';
import { workflowConfirmation } from '../../state/actions/workflow.js';
import { clusterText } from '../../state/data/contexts.js';
import { operationSilentMs } from '../../state/limits.js';
import { operationsOf } from '../../state/lists/tables.js';
import type { PreparingOverlay, WorkflowOverlay } from '../../state/overlays.js';
import { withConsoleRemedy } from '../../state/remedies.js';
import type { State } from '../../state/state.js';
import { confirmationSpans, type Target } from '../components/confirmation.js';
import { Dialog } from '../components/dialog.js';
import { dialogHeading, headingSpans, roomTaken, waitingSpan } from '../components/heading.js';
import { dim, type Span, type Spans } from '../components/line.js';
import { findingLines, impactLines, progressLines, trailLines, verdictLine } from '../components/operation-lines.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { errorLines } from '../pages/details.js';
import { keyLine, remedyLines, sentenceLines, TextScreen } from '../pages/text.js';
import { type Page, planPage } from './plan.js';

/** The parts of the state that are needed to draw the record of an operation. */
export type Records = Pick<
  State,
  'operations' | 'connection' | 'now' | 'wallOffsetMs' | 'cluster' | 'origin' | 'nodes' | 'startedAt'
>;

interface WorkflowProps {
  readonly dialog: WorkflowOverlay;
  readonly target: Target;
  readonly records: Records;
}

export function Workflow({ dialog, target, records }: WorkflowProps) {
  const viewport = useViewport();
  return (
    <Dialog
      {...dialogPage(viewport, records, dialog)}
      top={dialog.top}
      prompt={promptSpans(viewport, target, dialog)}
    />
  );
}

/** Shows the transfer of the file before a restore. The leader needs the file before it can run the checks. */
export function Preparing({ dialog }: { readonly dialog: PreparingOverlay }) {
  const viewport = useViewport();
  const { width } = viewport;
  const waited = formatAge(viewport.now - dialog.since);
  const title = headingSpans({
    title: `Restore ${dialog.name}`,
    info:
      dialog.error === null
        ? [{ ...volatile(waited, (time) => `${dialog.progress}, ${time}; nothing was changed yet`), tone: 'info' }]
        : [{ text: 'the file could not be prepared; nothing was changed', tone: 'bad' }],
    width,
  });
  const lines = [
    title,
    ...errorLines(dialog.error, width),
    ...(dialog.error === null ? [] : [keyLine(viewport.keyOf('again'), 'try again')]),
  ];
  return <TextScreen lines={lines} top={0} />;
}

/** The line at the bottom that asks for the next input. */
function promptSpans(viewport: Viewport, target: Target, dialog: WorkflowOverlay): Spans | null {
  const { phase } = dialog;
  if (phase.step !== 'planned' && phase.step !== 'asking') return null;
  if (phase.step === 'planned' && !phase.plan.mayRun) {
    return [
      { text: ` ${glyphs.bad} A check failed: `, tone: 'bad' },
      { text: 'fix the problem, then check again: ' },
      { text: viewport.keyOf('again'), tone: 'key' },
    ];
  }
  const spare = dialog.aim.type !== 'cancel' && dialog.parameters.workflow === 'replace' ? joinerOf(dialog) : undefined;
  const detail = spare && `(with ${spare})`;
  const purpose = detail === undefined ? 'confirm' : `confirm ${detail}`;
  return confirmationSpans(
    viewport,
    target,
    workflowConfirmation(dialog),
    purpose,
    dialog.input,
    target.withheld,
    detail,
  );
}

function dialogPage(viewport: Viewport, records: Records, dialog: WorkflowOverlay): Page {
  const { width, now } = viewport;
  const { phase } = dialog;
  const what = capital(`${aimWords[dialog.aim.type]}${operationTitle(dialog)}`);
  const title = dialogHeading(what, width);
  switch (phase.step) {
    case 'planning': {
      const isLeaderless = ['recover', 'new-cluster'].includes(dialog.parameters.workflow);
      return {
        lines: [
          title(
            waitingSpan(
              isLeaderless ? 'asking the controllers' : 'the leader is running the checks',
              now - phase.since,
            ),
          ),
        ],
      };
    }
    case 'asking':
      return { lines: dialog.aim.type === 'cancel' ? cancelLines(viewport, records, title, dialog.aim.operation) : [] };
    case 'starting': {
      const lines = [title(waitingSpan('requesting it', now - phase.since))];
      return phase.plan === null ? { lines } : planPage(viewport, dialog, phase.plan, lines);
    }
    case 'planned': {
      const age = now - phase.at;
      const checked = volatile(formatAge(age), (time) => `nothing was changed yet; checked ${time} ago`);
      return planPage(viewport, dialog, phase.plan, [
        ...wholeHeading(what, { ...checked, tone: age > 30_000 ? 'warn' : 'dim' }, width),
        ...outdatedLines(dialog, width),
        ...(phase.how === null ? [] : sentenceLines(glyphs.info, resumptionSentences[phase.how], width, 'info')),
      ]);
    }
    case 'refused': {
      const info = phase.during === 'plan' ? 'the checks could not be run' : refusedInfo(phase.retry !== null);
      return {
        lines: [title(info, 'bad'), ...errorLines(phase.error, width), ...againLines(viewport.keyOf('again'), phase)],
      };
    }
    case 'watching':
      return { lines: watchingLines(viewport, records, phase.operation, errorLines(phase.error, width)) };
  }
}

/** The operator confirms what the title names, so a long title gets its own lines instead of being cut. */
function wholeHeading(title: string, info: Span, width: number): readonly Spans[] {
  if (roomTaken(title, [info]) <= width) return [headingSpans({ title, info: [info], width })];
  return [...wrap(title, width).map((line) => headingSpans({ title: line, width })), [dim(' '), info]];
}

function outdatedLines({ outdated }: WorkflowOverlay, width: number): readonly Spans[] {
  if (outdated === undefined) return [];
  const differences = outdated.differences.flatMap((text) => sentenceLines(' ', text, width, 'warn'));
  return [...sentenceLines(glyphs.warn, outdatedHeading, width, 'warn'), ...differences];
}

const aimWords = { start: '', resume: 'resume: ', cancel: 'cancel: ' } as const;

function cancelLines(
  viewport: Viewport,
  records: Records,
  title: ReturnType<typeof dialogHeading>,
  id: string,
): readonly Spans[] {
  const { width } = viewport;
  const what = 'Its steps will be undone. The leader refuses if a step has begun that cannot be undone.';
  return [
    title('it keeps running until you confirm', 'dim'),
    ...sentenceLines(glyphs.info, what, width, 'info'),
    [],
    // Leave out the record's own title, because the dialog already shows it.
    ...recordLines(viewport, records, id, [], () => []).slice(1),
  ];
}

function refusedInfo(uncertain: boolean): string {
  return uncertain ? 'unknown: it may or may not have started' : 'was refused';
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

export function watchingLines(
  viewport: Viewport,
  records: Records,
  id: string,
  problem: readonly Spans[],
): readonly Spans[] {
  return recordLines(viewport, records, id, problem, (operation) => nextLines(viewport.keyOf('actions'), operation));
}

/** @param next returns the lines for the commands that are still available for the operation */
function recordLines(
  viewport: Viewport,
  records: Records,
  id: string,
  problem: readonly Spans[],
  next: (operation: OperationView) => readonly Spans[],
): readonly Spans[] {
  const held = records.operations.byId.get(id);
  if (held === undefined) return [...problem, [dim(' Reading the record of the operation ...')]];
  const silent = viewport.now - held.heardAt;
  const request = records.connection.up ? '; requesting its record' : '';
  const warning = volatile(formatDuration(silent), (time) => ` ${glyphs.warn} No update for ${time}${request}.`);
  const isStale = held.operation.finishedAt === null && silent > operationSilentMs;
  const stale: Spans[] = isStale ? [[{ ...warning, tone: 'warn' }]] : [];
  const { findings } = held.operation;
  const error = advisedErrorOf(held.operation);
  const paletteKey = viewport.keyOf('palette');
  const operation = {
    ...held.operation,
    findings: findings.map((finding) => withConsoleRemedy(finding, paletteKey, records.origin.aim)),
    error: error && withConsoleRemedy(error, paletteKey, records.origin.aim, operationsOf(records)[0]?.id),
  };
  return operationLines(viewport, records, operation, [...stale, ...problem, ...next(held.operation)]);
}

export function OperationScreen({ records, id }: { readonly records: Records; readonly id: string }) {
  return <TextScreen lines={watchingLines(useViewport(), records, id, [])} />;
}

function operationLines(
  viewport: Viewport,
  records: Records,
  operation: OperationView,
  next: readonly Spans[],
): readonly Spans[] {
  const { width } = viewport;
  const { text, tone } = operationState(operation);
  const took = formatDuration((operation.finishedAt ?? knownUntil(records)) - operation.startedAt);
  const title = headingSpans({
    title: titleOf(operation),
    info: [
      { text, tone },
      { ...volatile(`  ${took}`), tone: 'dim' },
    ],
    width,
  });
  // The result comes before the long lists, so that it is visible in a small terminal.
  const head = [title, ...resultLines(viewport, records, operation), ...errorLines(operation.error, width), ...next];
  const progress = progressLines(operation, knownUntil(records), width, viewport.height - head.length);
  return [
    ...head,
    ...progress.lines,
    ...trailLines(operation, width),
    [],
    ...impactLines(operation.before, operation.after, width),
    ...progress.rest,
    verdictLine(operation.findings),
    ...findingLines(withRemediesOnce(operation.findings), width),
  ];
}

/** The commands that are still available for the operation. */
function nextLines(key: string, operation: OperationView): readonly Spans[] {
  if (isResumable(operation)) return [keyLine(key, 'resume it'), []];
  return isCancellable(operation) ? [keyLine(key, 'cancel it'), []] : [];
}

/** Reports success only if all verifications have passed. */
function resultLines(viewport: Viewport, records: Records, operation: OperationView): readonly Spans[] {
  if (operation.state !== 'done') return [];
  const seen = operation.verifications.filter((each) => each.state === 'done').length;
  const all = seen === operation.verifications.length;
  const where = clusterText(records);
  const sentence =
    all && seen > 0
      ? `Done in ${where}, and verified by ${plural(seen, 'check')}.`
      : `Done in ${where}; ${seen} of ${plural(operation.verifications.length, 'check')} verified it.`;
  const next = nextStepOf(
    operation,
    (command) => commandHint(viewport.keyOf('palette'), command),
    nextWorkflowOf(records),
  );
  return [
    ...sentenceLines(glyphs[all ? 'ok' : 'warn'], sentence, viewport.width, all ? 'ok' : 'warn'),
    ...remedyLines(next, viewport.width),
    [],
  ];
}
