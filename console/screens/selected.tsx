/** Details of the selected row, shown below a list if there is room. */
import { Box } from 'ink';
import { keyFor } from '../keys.js';
import { formatCount } from '../presentation/format.js';
import { type DetailedList, detailsRows } from '../state/layout.js';
import { selectedRow } from '../state/lists/rows.js';
import type { State } from '../state/state.js';
import { pastChangeLines } from './changes.js';
import { Line, type Spans } from './components/line.js';
import { Lines } from './components/lines.js';
import { useViewport, type Viewport } from './components/viewport.js';
import { entityLines, eventLines, routerLines, snapshotLines } from './details.js';
import { historyLines } from './history.js';
import { memberLines } from './member.js';
import { watchingLines } from './workflow.js';

export function Selected({ state, name }: { readonly state: State; readonly name: DetailedList }) {
  const viewport = useViewport();
  const columns = viewport.width;
  const height = detailsRows(state, name);
  if (height === 0) return null;
  const lines = linesOf(viewport, state, name);
  const hidden = lines.length - height;
  const more: Spans = [
    { text: `   … ${formatCount(hidden + 1)} more lines: `, tone: 'dim' },
    { text: keyFor(state.keymap, 'enter'), tone: 'key' },
  ];
  const shown = hidden > 0 ? [...lines.slice(0, height - 1), more] : lines;
  return (
    <Box flexDirection="column">
      <Line spans={[]} width={columns} />
      <Lines lines={shown} width={columns} height={height} />
    </Box>
  );
}

function linesOf(viewport: Viewport, state: State, name: DetailedList): readonly Spans[] {
  switch (name) {
    case 'members': {
      const row = selectedRow(state, name);
      return row === null ? [] : memberLines(viewport, state, row);
    }
    case 'routers': {
      const row = selectedRow(state, name);
      return row === null ? [] : routerLines(viewport, state, state.routers, row);
    }
    case 'model': {
      const row = selectedRow(state, name);
      return row === null ? [] : entityLines(viewport, row);
    }
    case 'events': {
      const row = selectedRow(state, name);
      return row === null ? [] : eventLines(viewport, row);
    }
    case 'history': {
      const row = selectedRow(state, name);
      return row === null ? [] : historyLines(viewport, state.history, row);
    }
    case 'changes': {
      const row = selectedRow(state, name);
      return row === null ? [] : pastChangeLines(viewport, row);
    }
    case 'operations': {
      const row = selectedRow(state, name);
      return row === null ? [] : watchingLines(viewport, state, row.id, []);
    }
    case 'snapshots': {
      const row = selectedRow(state, name);
      return row === null ? [] : snapshotLines(viewport, row);
    }
  }
}
