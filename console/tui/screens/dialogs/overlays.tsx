/** Overlays on a screen: help, palette and menus. */
import { Box } from 'ink';
import { cells, fitted, wrap } from '../../../presentation/text.js';
import { glyphs } from '../../../presentation/tones.js';
import { commandHint, contextTitles, type KeyContext, type Keymap, keyLabel } from '../../key-bindings.js';
import { type Command, shownTitle } from '../../state/commands/command.js';
import { screenTitles } from '../../state/input/navigation.js';
import type { TextInput } from '../../state/input/text-input.js';
import { topOf } from '../../state/lists/rows.js';
import type { ScreenName } from '../../state/state.js';
import { headingSpans } from '../components/heading.js';
import { inputSpans } from '../components/input.js';
import { dim, Line, type Spans, widthOf } from '../components/line.js';
import { useViewport } from '../components/viewport.js';
import { sentenceLines, TextScreen } from '../pages/text.js';

interface HelpProps {
  readonly keymap: Keymap;
  /** The screen beneath the help, and the contexts in which its keys are looked up. */
  readonly screen: ScreenName;
  readonly contexts: readonly KeyContext[];
  readonly top: number;
}

export function Help({ keymap, screen, contexts, top }: HelpProps) {
  const { width: columns, keyOf } = useViewport();
  const title = headingSpans({
    title: `Help: ${screenTitles[screen]}`,
    info: [dim('Keys on this screen')],
    width: columns,
  });
  const examples = ['join n4', 'remove n3', 'transfer n2'].map((command) => commandHint(keyOf('palette'), command));
  const intro = sentenceLines(
    ' ',
    `No single key changes the cluster. Start a change with a command (${examples.join(', ')}) or from the actions of a controller (${keyOf('actions')}). It shows its checks first, and asks you to type a confirmation.`,
    columns,
    'dim',
  );
  const half = Math.floor(columns / 2);
  const across = half >= helpWidthMin;
  const width = across ? half : columns;
  const sections = contexts.map((context) => contextLines(keymap, context, width));
  const lines = across ? beside(sections, width) : sections.flat();
  return <TextScreen lines={[title, ...intro, [], ...lines]} top={top} />;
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
    return [...spans, { text: ' '.repeat(Math.max(1, width - widthOf(spans))) }, ...(right[index] ?? [])];
  });
}

interface PaletteProps {
  readonly input: TextInput;
  /** The commands that match the input, best first. */
  readonly found: readonly Command[];
  readonly cursor: number;
}

export function Palette({ input, found, cursor }: PaletteProps) {
  const { width: columns, height: body } = useViewport();
  const height = body - 3;
  const index = Math.min(cursor, Math.max(0, found.length - 1));
  const hint: Spans = input.text === '' ? [dim('  Type to search all commands; space lists them')] : [];
  const top = topOf(0, index, found.length, height);
  return (
    <Box flexDirection="column" aria-role="listbox">
      <Line spans={[{ text: ' :', tone: 'key' }, ...inputSpans(input, columns - 2), ...hint]} width={columns} />
      <Line spans={[{ text: '─'.repeat(columns), tone: 'rule' }]} width={columns} />
      {found.length === 0 ? <Line spans={[dim('  No command matches.')]} width={columns} /> : null}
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

export interface MenuEntry {
  readonly id: string;
  readonly digit: number | null;
  /** Null if the command no longer exists, because the cluster has changed since the menu was opened. */
  readonly command: Command | null;
}

interface MenuProps {
  readonly title: string;
  readonly entries: readonly MenuEntry[];
  readonly cursor: number;
}

export function Menu({ title, entries, cursor }: MenuProps) {
  const { width: columns } = useViewport();
  const titles = entries.map(({ command }) => (command === null ? 0 : cells(shownTitle(command))));
  const titleWidth = Math.min(columns - wordsWidthMin, Math.max(paletteTitleWidth(columns - 2), ...titles));
  return (
    <Box flexDirection="column" aria-role="menu">
      <Line spans={headingSpans({ title, info: [dim('choose an action')], width: columns })} width={columns} />
      {entries.map(({ id, digit, command }, index) => {
        const spans: Spans =
          command === null
            ? [dim(`  ${id}: no longer possible`)]
            : [{ text: ` ${digit ?? ' '}`, tone: 'key' }, ...commandSpans(command, index === cursor, titleWidth)];
        return <Line key={id} spans={spans} width={columns} selected={index === cursor} />;
      })}
    </Box>
  );
}

/** Smallest width for the typed form of a command in a menu. */
const wordsWidthMin = 22;

/**
 * The width of the titles in the palette. It does not depend on the results, so the layout does not shift during
 * typing.
 */
function paletteTitleWidth(columns: number): number {
  return Math.min(56, Math.floor(columns * 0.6));
}

/** The title of a command, and at the right its typed form, or the reason why it is not available. */
function commandSpans(command: Command, selected: boolean, titleWidth: number): Spans {
  const { blocked, needs } = command;
  const typed = needs === undefined ? command.id : `needs ${needs}`;
  return [
    { text: selected ? '▸ ' : '  ', tone: 'accent', isDecoration: true },
    { text: fitted(shownTitle(command), titleWidth), tone: blocked === null && needs === undefined ? 'plain' : 'dim' },
    blocked === null ? dim(`  ${typed}`) : { text: `  ${glyphs.warn} ${blocked}`, tone: 'warn' },
  ];
}
