/** Overlays on a screen: help, palette and menus. */
import { Box } from 'ink';
import { contextTitles, type KeyContext, type Keymap, keyLabel } from '../keys.js';
import { cells, fitted, wrap } from '../presentation/text.js';
import { type Command, findCommand } from '../state/actions/commands.js';
import { mendsMax } from '../state/actions/quick-fixes.js';
import { contextsOf } from '../state/input/keys.js';
import { screenTitles } from '../state/input/navigation.js';
import { paletteCommands } from '../state/input/overlay-input.js';
import { bodyRows } from '../state/layout.js';
import { topOf } from '../state/lists/rows.js';
import type { Overlay } from '../state/overlays.js';
import { placeOf, type State, withView } from '../state/state.js';
import { glyphs } from '../theme.js';
import { inputSpans } from './components/frame.js';
import { headingSpans } from './components/heading.js';
import { Line, type Spans } from './components/line.js';
import { sentenceLines, TextScreen } from './text.js';

export function Help({
  state,
  overlay,
}: {
  readonly state: State;
  readonly overlay: Extract<Overlay, { kind: 'help' }>;
}) {
  const { columns } = state.size;
  const beneath = withView(state, { overlay: null });
  const { screen } = placeOf(state);
  const title = headingSpans({
    title: `Help: ${screenTitles[screen]}`,
    info: [{ text: 'Keys on this screen', tone: 'dim' }],
    width: columns,
  });
  const intro = sentenceLines(
    ' ',
    'No single key changes the cluster. Start a change with a command (:join n4, :remove n3, :transfer n2) or from the actions of a controller (a). It shows its checks first, and asks you to type a name.',
    columns,
    'dim',
  );
  const half = Math.floor(columns / 2);
  const across = half >= helpWidthMin;
  const width = across ? half : columns;
  const sections = contextsOf(beneath).map((context) => contextLines(state.keymap, context, width));
  const lines = across ? beside(sections, width) : sections.flat();
  return <TextScreen lines={[title, ...intro, [], ...lines]} top={overlay.top} />;
}

const helpWidthMin = 58;
const keysWidth = 14;

function contextLines({ bindings }: Keymap, context: KeyContext, width: number): readonly Spans[] {
  return [
    [{ text: ` ${contextTitles[context]}`, tone: 'strong' }],
    ...bindings
      .filter((binding) => binding.context === context)
      .filter(({ action }) => !action.startsWith('choose-') || action === 'choose-1')
      .flatMap((binding) =>
        wrap(binding.help, width - keysWidth - 5).map((text, index): Spans => {
          const keys = index === 0 ? binding.keys.map(keyLabel).join(' ') : '';
          return [{ text: `   ${fitted(keys, keysWidth)} `, tone: 'key' }, { text }];
        }),
      ),
    [],
  ];
}

/** Arranges the sections in two columns of about equal length, without splitting any. */
function beside(sections: readonly (readonly Spans[])[], width: number): readonly Spans[] {
  const columnsFor = (split: number) => [sections.slice(0, split).flat(), sections.slice(split).flat()] as const;
  const heightOf = (split: number): number => Math.max(...columnsFor(split).map((lines) => lines.length));
  const splits = sections.map((_, index) => index + 1);
  const best = splits.reduce((least, split) => (heightOf(split) < heightOf(least) ? split : least), 1);
  const [left, right] = columnsFor(best);
  return Array.from({ length: heightOf(best) }, (_, index): Spans => {
    const spans = left[index] ?? [];
    const taken = spans.reduce((sum, span) => sum + cells(span.text), 0);
    return [...spans, { text: ' '.repeat(Math.max(1, width - taken)) }, ...(right[index] ?? [])];
  });
}

export function Palette({
  state,
  overlay,
}: {
  readonly state: State;
  readonly overlay: Extract<Overlay, { kind: 'palette' }>;
}) {
  const { columns } = state.size;
  const found = paletteCommands(state, overlay.input.text);
  const height = bodyRows(state) - 3;
  const index = Math.min(overlay.index, Math.max(0, found.length - 1));
  const top = topOf(0, index, found.length, height);
  return (
    <Box flexDirection="column" aria-role="listbox">
      <Line spans={[{ text: ' :', tone: 'key' }, ...inputSpans(overlay.input)]} width={columns} />
      <Line spans={[{ text: '─'.repeat(columns), tone: 'rule' }]} width={columns} />
      {found.length === 0 ? <Line spans={[{ text: '  No command matches.', tone: 'dim' }]} width={columns} /> : null}
      {found.slice(top, top + height).map((command, offset) => (
        <Line
          key={command.id}
          spans={commandSpans(command, top + offset === index, paletteTitleWidth(columns))}
          width={columns}
          selected={top + offset === index}
        />
      ))}
    </Box>
  );
}

export function Menu({
  state,
  overlay,
}: {
  readonly state: State;
  readonly overlay: Extract<Overlay, { kind: 'menu' }>;
}) {
  const { columns } = state.size;
  const titles = overlay.commands.map((id) => cells(findCommand(state, id)?.title ?? ''));
  const titleWidth = Math.min(columns - wordsWidthMin, Math.max(paletteTitleWidth(columns - 2), ...titles));
  return (
    <Box flexDirection="column" aria-role="menu">
      <Line
        spans={headingSpans({
          title: overlay.title,
          info: [{ text: 'choose an action', tone: 'dim' }],
          width: columns,
        })}
        width={columns}
      />
      {overlay.commands.map((id, index) => {
        const command = findCommand(state, id);
        const spans: Spans =
          command === null
            ? [{ text: `  ${id}: no longer possible`, tone: 'dim' }]
            : [
                { text: index < mendsMax ? ` ${index + 1}` : '  ', tone: 'key' },
                ...commandSpans(command, index === overlay.index, titleWidth),
              ];
        return <Line key={id} spans={spans} width={columns} selected={index === overlay.index} />;
      })}
    </Box>
  );
}

/** Smallest width for the typed form of a command in a menu. */
const wordsWidthMin = 22;

/** Independent of the results, so that nothing moves while the operator types. */
function paletteTitleWidth(columns: number): number {
  return Math.min(56, Math.floor(columns * 0.6));
}

/** The title of a command, and at the right its typed form, or the reason why it is not available. */
function commandSpans(command: Command, selected: boolean, titleWidth: number): Spans {
  const { blocked } = command;
  return [
    { text: selected ? '▸ ' : '  ', tone: 'accent' },
    { text: fitted(command.title, titleWidth), tone: blocked === null ? 'plain' : 'dim' },
    blocked === null ? { text: `  ${command.id}`, tone: 'dim' } : { text: `  ${glyphs.warn} ${blocked}`, tone: 'warn' },
  ];
}
