import { hasLines, isTextChange, lineDiff } from '../../../../messaging/rules/model/line-diff.js';
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { withMasks } from '../../../../messaging/util/masks.js';
import type { Conflict } from '../../../change/input/apply/merge-edit.js';
import type { Reach } from '../../../change/write/dialogs.js';
import { withEditableFiles, withFiles } from '../../../contents/views.js';
import { entityYaml } from '../../../model-files/entity-document.js';
import { type FieldChange, fieldChanges, shownChanges } from '../../../presentation/field-changes.js';
import { capital, formatCount, plural } from '../../../presentation/format.js';
import { shownValue } from '../../../presentation/past-changes.js';
import { glyphs } from '../../../presentation/tones.js';
import { textLines } from '../../../presentation/yaml.js';
import { confirmationOf, nameOf } from '../../state/actions/change.js';
import { offersStages } from '../../state/actions/stages.js';
import type { ChangeOverlay } from '../../state/overlays.js';
import { confirmationSpans, type Target } from '../components/confirmation.js';
import { Dialog } from '../components/dialog.js';
import { dialogHeading, waitingSpan } from '../components/heading.js';
import { dim, type Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { errorLines } from '../pages/details.js';
import { adviceLines, diffRows, keyLine, sentenceLines } from '../pages/text.js';

export function Change({ dialog, target }: { readonly dialog: ChangeOverlay; readonly target: Target }) {
  const viewport = useViewport();
  return (
    <Dialog lines={changeLines(viewport, dialog)} top={dialog.top} prompt={promptSpans(viewport, target, dialog)} />
  );
}

const purposes = { create: 'create it', update: 'change it', delete: 'confirm' } as const;

function promptSpans(viewport: Viewport, target: Target, dialog: ChangeOverlay): Spans | null {
  if (dialog.phase.step !== 'shown') return null;
  const confirmation = confirmationOf(dialog, target.cluster);
  return confirmationSpans(viewport, target, confirmation, purposes[dialog.aim], dialog.input);
}

const titles = { create: 'Create', update: 'Change', delete: 'Delete' } as const;

function changeLines(viewport: Viewport, dialog: ChangeOverlay): readonly Spans[] {
  const { width } = viewport;
  const { phase, base } = dialog;
  const what = `${titles[dialog.aim]} ${dialog.entityKind} ${nameOf(dialog)}`.trimEnd();
  const title = dialogHeading(what, width);
  switch (phase.step) {
    case 'editing':
      return [title('in your editor', 'info')];
    case 'invalid':
      return [
        title('this cannot be saved', 'bad'),
        ...errorLines(phase.error, width),
        keyLine(viewport.keyOf('edit'), 'open the editor again; your text is kept'),
        ...keptLines(dialog, width),
      ];
    case 'checking':
      return [title(waitingSpan('validating it', viewport.now - phase.since)), ...fieldLinesOf(dialog, width)];
    case 'reading':
      return [title('reading the current version', 'info'), ...fieldLinesOf(dialog, width)];
    case 'shown':
      return [
        title(base === null ? 'nothing is saved yet' : `version ${base.version}; nothing is saved yet`, 'dim'),
        ...sentenceLines(glyphs.ok, reachText(viewport, phase.reach), width, 'plain', 'ok'),
        ...warningLines(phase.reach.warnings, width),
        ...(phase.reach.forbidden === undefined ? [] : overrideLines(phase.reach.forbidden, width)),
        ...(offersStages(dialog)
          ? [keyLine(viewport.keyOf('stages'), 'roll it out in stages, instead of to all routers at once')]
          : []),
        [],
        ...fieldLinesOf(dialog, width),
      ];
    case 'conflict':
      return [
        title(`${plural(phase.conflicts.length, 'conflict')}; nothing is saved`, 'bad'),
        ...sentenceLines(
          glyphs.bad,
          'Somebody else has changed these values too. All others were merged.',
          width,
          'bad',
        ),
        keyLine(viewport.keyOf('edit'), 'edit the merged version, which has your values'),
        keyLine(viewport.keyOf('overwrite'), 'overwrite their values with yours, after a confirmation'),
        ...phase.conflicts.flatMap((conflict) => conflictLines(conflict, width)),
      ];
    case 'writing':
      return [
        title(waitingSpan('saving it on the leader', viewport.now - phase.since)),
        ...fieldLinesOf(dialog, width),
      ];
    case 'refused':
      return [
        title(phase.requestId === null ? 'was not saved' : 'unknown: the change may or may not be saved', 'bad'),
        ...errorLines(phase.error, width),
        ...retryLines(viewport, dialog, phase.requestId !== null),
        ...keptLines(dialog, width),
      ];
  }
}

function keptLines({ keptIn }: ChangeOverlay, width: number): readonly Spans[] {
  return keptIn === undefined ? [] : [[], ...adviceLines(`Your edit is also in ${keptIn}.`, width, 'dim')];
}

export function warningLines(warnings: readonly string[] | undefined, width: number): readonly Spans[] {
  return (warnings ?? []).flatMap((warning) =>
    sentenceLines(glyphs.warn, capital(warning).replace(/\.?$/, '.'), width, 'warn'),
  );
}

export function overrideLines(refusal: string, width: number): readonly Spans[] {
  const sentence = `${capital(refusal)}. In an emergency, you can override the policy; the history records that.`;
  return sentenceLines(glyphs.warn, sentence, width, 'warn');
}

function conflictLines({ field, base, theirs, yours }: Conflict, width: number): readonly Spans[] {
  if (hasLines([base, theirs, yours]))
    return Object.entries({ theirs, yours })
      .flatMap(([side, after]) => shownChanges([{ field: `${side}: ${field}`, before: base, after }]))
      .flatMap((change) => changeOfField(change, width));
  const shown = (value: unknown): string =>
    value === undefined ? '(not set)' : JSON.stringify(withMasks({ field, after: value }).after);
  return [
    [],
    [{ text: `   ${field}`, tone: 'accent' }],
    ...sentenceLines(' ', `before: ${shown(base)}`, width, 'dim'),
    ...sentenceLines(' ', `theirs: ${shown(theirs)}`, width, 'warn'),
    ...sentenceLines(' ', `yours: ${shown(yours)}`, width, 'plain'),
  ];
}

function retryLines({ keyOf }: Viewport, { aim }: ChangeOverlay, mayBeSaved: boolean): readonly Spans[] {
  if (mayBeSaved) return [keyLine(keyOf('again'), 'send the same request again: it is saved only once')];
  return [
    ...(aim === 'delete' ? [] : [keyLine(keyOf('edit'), 'open the editor again; your text is kept')]),
    keyLine(keyOf('again'), aim === 'update' ? 'apply your change to the current version' : 'try again'),
  ];
}

function reachText({ routerName }: Viewport, { concerned, routers }: Reach): string {
  if (concerned.length === 0) return 'The change is valid, and concerns no router.';
  return `The change is valid, and concerns ${formatCount(concerned.length)} of ${plural(routers, 'router')}: ${namesText(concerned.map(routerName), concerned.length)}.`;
}

export function fieldLinesOf({ aim, base, document }: ChangeOverlay, width: number): readonly Spans[] {
  if (aim === 'delete') {
    return [
      ...sentenceLines(glyphs.warn, 'All of this will be deleted.', width, 'warn'),
      [],
      ...(base === null ? [] : textLines(entityYaml(withMasks(withFiles(base))), width)),
    ];
  }
  if (document === null) return [];
  const changes = shownChanges(fieldChanges(base && withEditableFiles(base), document));
  return [
    [{ text: ` ${plural(changes.length, 'field')}`, tone: 'strong' }, dim(base === null ? '' : ' would change')],
    ...changes.flatMap((change) => changeOfField(change, width)),
  ];
}

/** Shows the old value above the new one, marked with `-` and `+` so that they can be told apart without colour. */
export function changeOfField(change: FieldChange, width: number): readonly Spans[] {
  const { field, before, after } = change;
  if (isTextChange(change)) {
    const { summary, lines } = lineDiff(change);
    return [[], [{ text: `   ${field}`, tone: 'accent' }, dim(`  ${summary}`)], ...diffRows(lines, width)];
  }
  return [
    [],
    [{ text: `   ${field}`, tone: 'accent' }],
    ...(before === undefined ? [] : diffRows([`- ${shownValue(before)}`], width)),
    ...(after === undefined ? [] : diffRows([`+ ${shownValue(after)}`], width)),
  ];
}
