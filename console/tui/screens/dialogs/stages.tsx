/** The dialog that starts, continues, completes or aborts a staged rollout. */
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { planLines } from '../../../change/rollout/plan/plan-text.js';
import { plural } from '../../../presentation/format.js';
import { changeText, undoWarnings } from '../../../presentation/past-changes.js';
import { stageText } from '../../../presentation/stages.js';
import { glyphs } from '../../../presentation/tones.js';
import { formOf } from '../../state/actions/stage-form.js';
import { stagesConfirmation } from '../../state/actions/stages.js';
import type { ChangeOverlay, StageForm, StageSettings, StagesOverlay, UndoOverlay } from '../../state/overlays.js';
import { confirmationSpans, type Target } from '../components/confirmation.js';
import { Dialog } from '../components/dialog.js';
import { dialogHeading, waitingSpan } from '../components/heading.js';
import { inputSpans } from '../components/input.js';
import type { Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { errorLines } from '../pages/details.js';
import { keyLine, sentenceLines } from '../pages/text.js';
import { fieldLinesOf, warningLines } from './change.js';

const verbs = { start: 'start', resume: 'continue', promote: 'complete', abort: 'abort' } as const;
const titles = { resume: 'Continue', promote: 'Complete', abort: 'Abort' } as const;

export function Stages({ dialog, target }: { readonly dialog: StagesOverlay; readonly target: Target }) {
  const viewport = useViewport();
  const prompt = dialog.phase.step === 'shown' && dialog.form === null ? promptSpans(viewport, target, dialog) : null;
  return <Dialog lines={dialogLines(viewport, dialog)} top={dialog.top} prompt={prompt} />;
}

function promptSpans(viewport: Viewport, target: Target, dialog: StagesOverlay): Spans {
  const confirmation = stagesConfirmation(dialog, target.cluster);
  return confirmationSpans(viewport, target, confirmation, `${verbs[dialog.aim.type]} the rollout`, dialog.input);
}

function dialogLines(viewport: Viewport, { aim, phase, form }: StagesOverlay): readonly Spans[] {
  const { width } = viewport;
  const what =
    aim.type === 'start'
      ? `Roll out ${aim.edit.kind === 'undo' ? `the undo of ${aim.edit.change}` : `${aim.edit.entityKind} ${aim.edit.base?.name}`}`
      : `${titles[aim.type]} the rollout of ${aim.rollout.title}`;
  const title = dialogHeading(what, width);
  if (form !== null) return [title('nothing is changed yet', 'dim'), ...formLines(form, width)];
  const back =
    aim.type === 'start'
      ? [settingsLine(viewport, aim.settings), keyLine(viewport.keyOf('back'), backText(aim.edit))]
      : [];
  switch (phase.step) {
    case 'planning':
      return [title(waitingSpan('planning the stages', viewport.now - phase.since))];
    case 'sending':
      return [title(waitingSpan('asking the leader', viewport.now - phase.since))];
    case 'refused':
      if (phase.error.details?.['mayBeDone'] === true)
        return [
          title('unknown: it may or may not be done', 'bad'),
          ...errorLines({ ...phase.error, remedy: 'The Rollout screen shows the result.' }, width),
        ];
      // The remedies for a start name flags of the command line.
      return [
        title('not done', 'bad'),
        ...errorLines(aim.type === 'start' ? { ...phase.error, remedy: '' } : phase.error, width),
        ...back,
      ];
    case 'shown':
      return [
        title('nothing is changed yet', 'dim'),
        ...warningLines(aim.type === 'start' ? aim.prepared?.warnings : aim.warnings, width),
        ...sentencesOf(viewport, aim).flatMap((sentence) => sentenceLines(glyphs.info, sentence, width, 'info')),
        ...back,
        ...(aim.type === 'start' ? [[], ...changeLines(aim.edit, width)] : []),
      ];
  }
}

function backText(edit: ChangeOverlay | UndoOverlay): string {
  if (edit.kind === 'undo')
    return `see all steps of the undo, or ${edit.phase.step === 'planned' && edit.phase.plan.exceedsPolicy ? 'override the policy' : 'make it without stages'}`;
  return `return to your edit, ${edit.exceedsPolicy ? 'or override the policy' : 'which you can save without stages'}`;
}

function changeLines(dialog: ChangeOverlay | UndoOverlay, width: number): readonly Spans[] {
  if (dialog.kind !== 'undo') return fieldLinesOf(dialog, width);
  if (dialog.phase.step !== 'planned') return [];
  const { plan } = dialog.phase;
  return [
    ...undoWarnings(plan, true).flatMap((warning) => sentenceLines(glyphs.warn, warning, width, 'warn')),
    ...sentenceLines(glyphs.info, `To be undone: ${changeText(plan.change, true)}`, width, 'info'),
  ];
}

function settingsLine({ keyOf }: Viewport, settings: StageSettings): Spans {
  const { stages, bake } = formOf(settings);
  return keyLine(keyOf('next'), `change the stages (${stages.text}) or the bake time (${bake.text})`);
}

const fields = [
  ['stages', 'Stages', 'Counts, percentages or selectors, such as 1,25%,100% or site=lab,50%'],
  ['bake', 'Bake time', 'How long each stage must stay healthy, such as 30s or 5m'],
] as const;

function formLines(form: StageForm, width: number): readonly Spans[] {
  return fields.flatMap(([field, label, hint]): readonly Spans[] => {
    const isFocused = form.focus === field;
    return [
      [],
      [
        { text: ` ${isFocused ? '▸' : ' '} ${label}: `, tone: 'strong' },
        ...(isFocused ? inputSpans(form[field]) : [{ text: form[field].text }]),
      ],
      ...sentenceLines(' ', hint, width, 'dim'),
      ...(isFocused && form.problem !== null ? sentenceLines(glyphs.bad, form.problem, width, 'bad') : []),
    ];
  });
}

function sentencesOf({ routerName }: Viewport, aim: StagesOverlay['aim']): readonly string[] {
  const drives = 'The leader drives the rollout, and undoes it if a stage fails. It continues if you quit.';
  if (aim.type === 'start') {
    if (aim.prepared === null) return [];
    const { planned } = aim.prepared;
    const stages = planned.plan.stages.map(
      (routers, at) => `stage ${at + 1}: ${namesText(routers.map(routerName), routers.length)}`,
    );
    return [...planLines(planned, aim.prepared), ...stages, drives];
  }
  const { stage, stages } = aim.rollout;
  const routers = (counts: readonly number[]): string =>
    plural(
      counts.reduce((sum, count) => sum + count, 0),
      'router',
    );
  const at = `The rollout is at ${stageText(stage, stages.length)}.`;
  if (aim.type === 'resume')
    return [
      `${at} ${aim.rollout.passed === stage ? 'This stage has passed.' : 'The bake time of this stage starts again.'}`,
      drives,
    ];
  if (aim.type === 'promote')
    return [`${at} The change goes to ${routers(stages.slice(stage))} more at once, and is not undone if it fails.`];
  return [`${at} All that it has written is undone, which concerns ${routers(stages.slice(0, stage))}.`];
}
