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
import { entityLines, eventLines, routerLines, snapshotLines } from './details.js';
import { historyLines } from './history.js';
import { memberLines } from './member.js';
import { watchingLines } from './workflow.js';

export function Selected({ state, name }: { readonly state: State; readonly name: DetailedList }) {
  const { columns } = state.size;
  const height = detailsRows(state, name);
  if (height === 0) return null;
  const lines = linesOf(state, name);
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

function linesOf(state: State, name: DetailedList): readonly Spans[] {
  switch (name) {
    case 'members': {
      const row = selectedRow(state, name);
      return row === null ? [] : memberLines(state, row);
    }
    case 'routers': {
      const row = selectedRow(state, name);
      return row === null ? [] : routerLines(state, row);
    }
    case 'model': {
      const row = selectedRow(state, name);
      return row === null ? [] : entityLines(state, row);
    }
    case 'events': {
      const row = selectedRow(state, name);
      return row === null ? [] : eventLines(state, row);
    }
    case 'history': {
      const row = selectedRow(state, name);
      return row === null ? [] : historyLines(state, row);
    }
    case 'changes': {
      const row = selectedRow(state, name);
      return row === null ? [] : pastChangeLines(state, row);
    }
    case 'operations': {
      const row = selectedRow(state, name);
      return row === null ? [] : watchingLines(state, row.id, []);
    }
    case 'snapshots': {
      const row = selectedRow(state, name);
      return row === null ? [] : snapshotLines(state, row);
    }
  }
}
