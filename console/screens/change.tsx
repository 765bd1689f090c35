/** The dialog for changing one entity: the differences field by field, and the leader's answer. */
import { Box } from 'ink';
import { entityYaml, type FieldChange, fieldChanges } from '../presentation/entity-document.js';
import { formatAge, plural } from '../presentation/format.js';
import { textLines } from '../presentation/yaml.js';
import { confirmationOf } from '../state/actions/change.js';
import { barredBy } from '../state/actions/offers.js';
import { keyHere } from '../state/input/keys.js';
import { bodyRows } from '../state/layout.js';
import type { ChangeOverlay } from '../state/overlays.js';
import type { State } from '../state/state.js';
import { glyphs } from '../theme.js';
import { confirmationSpans } from './components/confirmation.js';
import { headingSpans } from './components/heading.js';
import { Line, type Spans } from './components/line.js';
import { errorLines } from './details.js';
import { keyLine, sentenceLines, TextScreen } from './text.js';

export function Change({ state, dialog }: { readonly state: State; readonly dialog: ChangeOverlay }) {
  const width = state.size.columns;
  const prompt = promptSpans(state, dialog);
  const height = bodyRows(state) - (prompt === null ? 0 : 2);
  return (
    <Box flexDirection="column">
      <TextScreen state={state} lines={changeLines(state, dialog)} top={dialog.top} height={height} />
      {prompt === null ? null : (
        <>
          <Line spans={[{ text: '─'.repeat(width), tone: 'rule' }]} width={width} />
          <Line spans={prompt} width={width} />
        </>
      )}
    </Box>
  );
}

const purposes = { create: 'create it', update: 'change it', delete: 'delete it' } as const;

function promptSpans(state: State, dialog: ChangeOverlay): Spans | null {
  if (dialog.phase.step !== 'shown') return null;
  const barred = barredBy(state);
  if (barred !== null) return [{ text: ` ${glyphs.warn} Nothing can be changed now: ${barred}`, tone: 'warn' }];
  return confirmationSpans(state, confirmationOf(dialog), purposes[dialog.aim], dialog.input);
}

const titles = { create: 'Create', update: 'Change', delete: 'Delete' } as const;

function changeLines(state: State, dialog: ChangeOverlay): readonly Spans[] {
  const width = state.size.columns;
  const { phase, base } = dialog;
  const what = `${titles[dialog.aim]} ${dialog.entityKind} ${confirmationOf(dialog)}`.trimEnd();
  const title = (info: Spans): Spans => headingSpans({ title: what, info, width });
  switch (phase.step) {
    case 'editing':
      return [title([{ text: 'in your editor', tone: 'info' }])];
    case 'invalid':
      return [
        title([{ text: 'this cannot be saved', tone: 'bad' }]),
        ...errorLines(phase.error, width),
        keyLine(keyHere(state, 'edit'), 'open the editor again; your text is kept'),
      ];
    case 'reading':
      return [title([{ text: 'reading the current version', tone: 'info' }]), ...fieldLinesOf(dialog, width)];
    case 'shown':
      return [
        title([
          {
            text: base === null ? 'nothing is saved yet' : `version ${base.version}; nothing is saved yet`,
            tone: 'dim',
          },
        ]),
        ...fieldLinesOf(dialog, width),
      ];
    case 'writing':
      return [
        title([{ text: `saving it on the leader, ${formatAge(state.now - phase.since)}`, tone: 'info' }]),
        ...fieldLinesOf(dialog, width),
      ];
    case 'refused':
      return [
        title([
          {
            text: phase.requestId === null ? 'was not saved' : 'no answer: the change may or may not be saved',
            tone: 'bad',
          },
        ]),
        ...errorLines(phase.error, width),
        keyLine(
          keyHere(state, 'again'),
          phase.requestId !== null
            ? 'send the same request again: it is saved only once'
            : base === null
              ? 'open the editor again; your text is kept'
              : 'apply your change to the current version',
        ),
      ];
  }
}

function fieldLinesOf({ aim, base, document }: ChangeOverlay, width: number): readonly Spans[] {
  if (aim === 'delete') {
    return [
      ...sentenceLines(glyphs.warn, 'All of this is deleted.', width, 'warn'),
      [],
      ...(base === null ? [] : textLines(entityYaml(base), width)),
    ];
  }
  if (document === null) return [];
  const changes = fieldChanges(base, document);
  return [
    [
      { text: ` ${plural(changes.length, 'field')}`, tone: 'strong' },
      { text: base === null ? '' : ' would change', tone: 'dim' },
    ],
    ...changes.flatMap((change) => changeOfField(change, width)),
  ];
}

/** Old and new value below each other, each with a sign, so that they are clear without colour. */
export function changeOfField({ field, before, after }: FieldChange, width: number): readonly Spans[] {
  const shown = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));
  return [
    [],
    [{ text: `   ${field}`, tone: 'accent' }],
    ...(before === undefined ? [] : sentenceLines('  -', shown(before), width, 'bad')),
    ...(after === undefined ? [] : sentenceLines('  +', shown(after), width, 'ok')),
  ];
}
