/** The frame around every screen: path and clock at the top, the cluster's health, and the available keys at the bottom. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import type { ReactNode } from 'react';
import { insecurityOf } from '../../../messaging/health/insecurity.js';
import { judgeHealth } from '../../../messaging/health/judge.js';
import { type Binding, keyLabel } from '../../keys.js';
import { formatClock, formatCount } from '../../presentation/format.js';
import { cells, graphemes } from '../../presentation/text.js';
import { operationTitle } from '../../presentation/workflow-names.js';
import { mendCommands } from '../../state/actions/quick-fixes.js';
import { toneOfMark } from '../../state/data/contexts.js';
import { contextsOf, pressKey } from '../../state/input/keys.js';
import { listOf, screenTitles } from '../../state/input/navigation.js';
import { paletteCommands } from '../../state/input/overlay-input.js';
import type { TextInput } from '../../state/input/text-input.js';
import { bodyRows, flashIndent, flashLines } from '../../state/layout.js';
import { cursorOf, shownRows } from '../../state/lists/rows.js';
import { type Place, placeOf, type State, withView } from '../../state/state.js';
import { badgeTone, glyphs } from '../../theme.js';
import { justify, Line, type Span, type Spans, widthOf } from './line.js';
import { Lines } from './lines.js';

export function Frame({ state, children }: { readonly state: State; readonly children: ReactNode }) {
  const { columns, rows } = state.size;
  return (
    <Box flexDirection="column" width={columns} height={rows} overflow="hidden">
      <Line spans={headerSpans(state, useIsScreenReaderEnabled())} width={columns} />
      <HealthLine state={state} />
      <InsecureLine state={state} />
      <Box flexDirection="column" height={bodyRows(state)} overflow="hidden">
        {/* A screen that is too tall loses its last rows. If it shrank, its rows would be drawn over each other. */}
        <Box flexDirection="column" flexShrink={0}>
          {children}
        </Box>
      </Box>
      <Flash state={state} />
      <Line spans={state.view.prompt === null ? footerSpans(state) : promptSpans(state.view.prompt)} width={columns} />
    </Box>
  );
}

/** Screen readers skip the clock, because reading it every second would drown everything else. */
function headerSpans(state: State, spoken: boolean): Spans {
  const crumbs = state.view.places.flatMap((place, index): Span[] => [
    { text: ' › ', tone: 'dim' },
    { text: crumbOf(state, place), tone: index === state.view.places.length - 1 ? 'strong' : 'dim' },
  ]);
  const right: Span[] = [
    { text: state.operator, tone: 'dim' },
    { text: state.readOnly ? '  read-only' : state.locked ? '  locked' : '', tone: 'warn' },
    { text: spoken ? '' : `  ${formatClock(state.now)} `, tone: 'dim' },
  ];
  return justify(
    [{ text: ' Quorate ', tone: 'heading' }, ...clusterSpans(state), ...crumbs],
    right,
    state.size.columns,
  );
}

/** The cluster's name with its label and colour, so that it is not mistaken for another one. */
function clusterSpans({ cluster, origin: { mark } }: State): Spans {
  const tone = toneOfMark(mark);
  if (mark.label === undefined) return [{ text: mark.color === undefined ? cluster : ` ${cluster} `, tone }];
  return [
    { text: ` ${mark.label} `, tone },
    { text: ` ${cluster}`, tone: 'strong' },
  ];
}

function crumbOf(state: State, place: Place): string {
  switch (place.screen) {
    case 'member':
      return place.node;
    case 'router':
      return place.router;
    case 'entity':
      return `${place.kind} ${place.id}`;
    case 'operation':
      return operationCrumb(state, place.id);
    default:
      return screenTitles[place.screen];
  }
}

/** Titles an operation by its task instead of its id. */
function operationCrumb({ operations }: State, id: string): string {
  const operation = operations.byId.get(id)?.operation;
  return operation === undefined ? `Operation ${id}` : operationTitle(operation);
}

function HealthLine({ state }: { readonly state: State }) {
  const { level, sentence, brief = sentence } = judgeHealth(state);
  const { columns } = state.size;
  const whole = ` ${glyphs[level]} ${sentence} `;
  // On a narrow screen, the number of failures that the cluster survives matters more than the name of its leader.
  const text = cells(whole) < columns ? whole : ` ${glyphs[level]} ${brief} `;
  return <Line spans={[{ text: ' ' }, { text, tone: badgeTone(level) }]} width={columns} />;
}

/**
 * The warning about an insecure connection. It takes the place of the empty line, so that nothing moves, and no key removes it.
 */
function InsecureLine({ state }: { readonly state: State }) {
  const sentence = insecurityOf(state);
  const { columns } = state.size;
  const text = ` ${glyphs.bad} ${sentence} `;
  return <Line spans={sentence === null ? [] : [{ text: text.padEnd(columns), tone: 'badge-bad' }]} width={columns} />;
}

function Flash({ state }: { readonly state: State }) {
  const { flash } = state.view;
  if (flash === null) return null;
  const { sentence, remedy } = flashLines(state);
  const indent = ' '.repeat(flashIndent);
  const lines: readonly Spans[] = [
    ...sentence.map(
      (text, row): Spans => [{ text: `${row === 0 ? ` ${glyphs[flash.level]} ` : indent}${text}`, tone: flash.level }],
    ),
    ...remedy.map((text): Spans => [{ text: `${indent}${text}`, tone: 'dim' }]),
  ];
  return <Lines lines={lines} width={state.size.columns} height={lines.length} />;
}

/** A text field, with the cursor as an inverted cell. */
export function inputSpans(input: TextInput): Spans {
  const parts = graphemes(input.text);
  const before = parts.slice(0, input.cursor).join('');
  const after = parts.slice(input.cursor).join('');
  return [
    { text: before, tone: 'input' },
    { text: '▏', tone: 'accent' },
    { text: after, tone: 'input' },
  ];
}

function promptSpans({ input, list }: NonNullable<State['view']['prompt']>): Spans {
  const forms = list === 'model' ? '!word, tag=value, #attribute' : '!word excludes';
  return [
    { text: ' /', tone: 'key' },
    ...inputSpans(input),
    { text: `   enter applies, esc cancels, ${forms}`, tone: 'dim' },
  ];
}

/** The keys that work on this screen, the most useful first, as far as there is room. `?` shows all. */
function footerSpans(state: State): Spans {
  const { columns } = state.size;
  const right = placeShown(state);
  const where = contextsOf(state);
  const entries = state.keymap.bindings
    .filter((binding) => binding.footer !== undefined && where.includes(binding.context) && worksNow(state, binding))
    .sort((a, b) => where.indexOf(a.context) - where.indexOf(b.context))
    .filter((binding, index, all) => all.findIndex((each) => each.action === binding.action) === index)
    .sort((a, b) => footerRank(a) - footerRank(b));
  let left = columns - 1 - widthOf(right);
  const chosen = new Set<Binding>();
  for (const entry of [...entries].sort((a, b) => needOf(b) - needOf(a))) {
    const width = widthOf(footerEntry(entry));
    if (width > left) continue;
    left -= width;
    chosen.add(entry);
  }
  const shown = entries.filter((entry) => chosen.has(entry)).flatMap(footerEntry);
  return justify(shown, right, columns);
}

function footerEntry({ keys, footer = '' }: Binding): Spans {
  return [
    { text: ` ${keyLabel(keys[0] ?? '')}`, tone: 'key' },
    { text: ` ${footer} `, tone: 'dim' },
  ];
}

/** Keys that get room first: those that find the others or go back, then those that nobody would guess. */
function needOf({ action }: Binding): number {
  if (['help', 'palette', 'back'].includes(action)) return 3;
  if (['actions', 'changes', 'undo'].includes(action)) return 2;
  return ['mend', 'enter', 'quit'].includes(action) ? 1 : 0;
}

function worksNow(state: State, { action, keys }: Binding): boolean {
  // In a dialog, some keys work only in certain phases, so try them on the present state.
  if (state.view.overlay !== null) return !['again', 'edit'].includes(action) || doesSomething(state, keys[0] ?? '');
  if (action === 'mend') return mendCommands(state).length > 0;
  const list = listOf(state);
  if (list !== null && ['enter', 'mark', 'actions', 'edit'].includes(action))
    return shownRows(state, list).rows.length > 0;
  if (action !== 'back') return true;
  const narrowed = list !== null && (state.view.lists[list].filter !== '' || state.view.lists[list].marks.length > 0);
  return narrowed || state.view.places.length > 1 || placeOf(state).screen !== 'overview';
}

function doesSomething(state: State, name: string): boolean {
  const quiet = withView(state, { flash: null });
  const [after, effects] = pressKey(quiet, { name, text: '' });
  return after !== quiet || effects.length > 0;
}

function footerRank({ action }: Binding): number {
  const first = ['help', 'palette', 'mend'];
  const last = ['back', 'quit'];
  return first.includes(action) ? -1 : last.includes(action) ? 1 : 0;
}

function placeShown(state: State): Spans {
  const { overlay } = state.view;
  if (overlay?.kind === 'palette') {
    const found = paletteCommands(state, overlay.input.text).length;
    return placeSpans(Math.min(overlay.index, found - 1), found);
  }
  const list = listOf(state);
  if (overlay !== null || list === null || placeOf(state).screen === 'overview') return [];
  return placeSpans(cursorOf(state, list), shownRows(state, list).rows.length);
}

function placeSpans(index: number, count: number): Spans {
  return count === 0 ? [] : [{ text: `${formatCount(index + 1)} of ${formatCount(count)} `, tone: 'dim' }];
}
