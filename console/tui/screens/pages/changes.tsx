import { volatile } from '../../../../messaging/util/phrase.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { PastChange, UndoObstacle, UndoPlan } from '../../../../messaging/wire/schemas/changes.js';
import { formatAge, formatCount, formatTime } from '../../../presentation/format.js';
import {
  changeText,
  countsText,
  fieldsOfStep,
  shownFieldsOf,
  totalOf,
  undoPartsText,
  undoVerbs,
  undoWarnings,
  whyNoBefore,
} from '../../../presentation/past-changes.js';
import { glyphs } from '../../../presentation/tones.js';
import { mayOverwrite, mayTypeUndo, undoConfirmation } from '../../state/actions/undo.js';
import type { UndoOverlay } from '../../state/overlays.js';
import { confirmationSpans, type Target } from '../components/confirmation.js';
import { Dialog } from '../components/dialog.js';
import { dialogHeading, headingSpans, waitingSpan } from '../components/heading.js';
import { dim, type Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { changeOfField, overrideLines, warningLines } from '../dialogs/change.js';
import { errorLines } from './details.js';
import { type Field, fieldLines, keyLine, remedyLines, sentenceLines, TextScreen } from './text.js';

export function PastChangeScreen({ change }: { readonly change: PastChange }) {
  return <TextScreen lines={pastChangeLines(useViewport(), change)} />;
}

export function pastChangeLines(viewport: Viewport, change: PastChange): readonly Spans[] {
  const { width } = viewport;
  const { position, by, at, requestId, entity } = change;
  const about: readonly Field[] = [
    { name: 'By', value: by },
    {
      name: 'At',
      value: volatile(formatAge(Math.max(0, wallTime(viewport) - at)), (age) => `${formatTime(at)}, ${age} ago`),
    },
    { name: 'Request', value: requestId },
  ];
  const isOne = totalOf(change.counts) === 1;
  const fields = shownFieldsOf(change);
  const gone =
    change.trimmed === true
      ? 'The values of this change are not kept.'
      : `The previous version of the entity ${whyNoBefore(change)}.`;
  const details: readonly Spans[] = !isOne
    ? sentenceLines(' ', `The last of them is the ${entity.kind} ${entity.name}.`, width, 'dim')
    : fields === null
      ? sentenceLines(glyphs.warn, gone, width, 'warn')
      : fields.flatMap((field) => changeOfField(field, width));
  return [
    headingSpans({ title: formatPosition(position), info: [{ text: changeTitle(change) }], width }),
    ...fieldLines(about, width),
    ...details,
    [],
    keyLine(viewport.keyOf('undo'), 'undo it, after a preview'),
    keyLine(viewport.keyOf('rollout'), 'see which routers have applied it'),
  ];
}

/** The title of a change. It omits the changed fields, which are shown below it. */
function changeTitle(change: PastChange): string {
  const { counts, type, entity } = change;
  return totalOf(counts) > 1 ? countsText(counts) : `${type} ${entity.kind} ${entity.name}`;
}

export function Undo({ dialog, target }: { readonly dialog: UndoOverlay; readonly target: Target }) {
  const viewport = useViewport();
  const confirmation = undoConfirmation(dialog, target.cluster);
  const prompt = mayTypeUndo(dialog)
    ? confirmationSpans(viewport, target, confirmation, 'undo it', dialog.input)
    : null;
  return <Dialog lines={undoLines(viewport, dialog)} top={dialog.top} prompt={prompt} />;
}

function undoLines(viewport: Viewport, dialog: UndoOverlay): readonly Spans[] {
  const { width } = viewport;
  const { phase, change } = dialog;
  const title = dialogHeading(`Undo ${dialog.name ?? change}`, width);
  switch (phase.step) {
    case 'planning':
      return [title('asking the leader for a preview', 'info')];
    case 'planned':
      return [
        title(
          phase.plan.mayRun ? 'nothing was changed yet' : 'cannot be undone now',
          phase.plan.mayRun ? 'dim' : 'bad',
        ),
        ...warningLines(phase.plan.warnings, width),
        ...(phase.plan.exceedsPolicy
          ? overrideLines(phase.plan.forbidden ?? 'the rollout policy forbids this undo without stages', width)
          : []),
        ...planLines(viewport, phase.plan, mayOverwrite(dialog)),
      ];
    case 'undoing':
      return [
        title(waitingSpan('the leader is undoing it', viewport.now - phase.since)),
        ...planLines(viewport, phase.plan),
      ];
    case 'refused':
      return [
        title(phase.retry === null ? 'was not undone' : 'unknown: it may or may not have been undone', 'bad'),
        ...errorLines(phase.error, width),
        keyLine(
          viewport.keyOf('again'),
          phase.retry === null ? 'ask again' : 'send the same request again: it runs only once',
        ),
      ];
  }
}

function planLines(viewport: Viewport, plan: UndoPlan, overwritable = false): readonly Spans[] {
  const { width } = viewport;
  const { change, counts, steps, obstacles } = plan;
  const total = totalOf(counts);
  return [
    ...undoWarnings(plan).flatMap((warning) => sentenceLines(glyphs.warn, warning, width, 'warn')),
    ...sentenceLines(' ', `${changeText(change, true)}; by ${change.by}, ${formatTime(change.at)}`, width, 'dim'),
    [],
    ...obstacles.flatMap((each) => obstacleLines(each, width)),
    ...(overwritable ? [keyLine(viewport.keyOf('overwrite'), 'undo it anyway: only the fields below change'), []] : []),
    ...(steps.length === 0 && obstacles.length === 0
      ? sentenceLines(glyphs.ok, 'Nothing would change: the entities already have their earlier values.', width, 'ok')
      : []),
    ...(total > 1
      ? [
          [{ text: ` In all: ${countsText(counts, undoVerbs)}`, tone: 'strong' as const }],
          ...sentenceLines(' ', undoPartsText(total), width, 'dim'),
        ]
      : []),
    ...steps.flatMap((step): readonly Spans[] => [
      [
        {
          text: ` ${undoVerbs[step.type]} ${step.kind} ${(step.before ?? step.after)?.name ?? step.id}`,
          tone: 'strong',
        },
      ],
      ...(total === 1 || step.type === 'updated'
        ? fieldsOfStep(step).flatMap((field) => changeOfField(field, width))
        : []),
    ]),
    ...(total > steps.length && steps.length > 0 ? [[dim(` … and ${formatCount(total - steps.length)} more`)]] : []),
    [],
  ];
}

function obstacleLines({ error, later }: UndoObstacle, width: number): readonly Spans[] {
  return [
    ...sentenceLines(glyphs.bad, error.message, width, 'bad'),
    ...(later === undefined
      ? remedyLines(error.remedy, width)
      : sentenceLines(' ', `${formatPosition(later.position)} by ${later.by}: ${changeText(later)}`, width, 'dim')),
    [],
  ];
}
