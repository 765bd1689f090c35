/** A list with its heading, and below it the details of the selected row if there is room. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import { formatCount } from '../../../presentation/format.js';
import type { ShownList } from '../../state/lists/shown-list.js';
import { Heading } from './heading.js';
import { dim, Line, type Spans } from './line.js';
import { Lines } from './lines.js';
import { filterSpans, TableView, useRowsInSight } from './table.js';
import { useViewport, type Viewport } from './viewport.js';

/** A list together with the space that the layout assigns to it. */
export interface Pane {
  readonly list: ShownList;
  /** Number of rows of the list. */
  readonly height: number;
  /** Null if there is no room for details. */
  readonly details: Details | null;
}

interface Details {
  readonly height: number;
  readonly linesOf: (viewport: Viewport) => readonly Spans[];
}

interface ListScreenProps {
  readonly pane: Pane;
  readonly title: string;
  readonly info: Spans;
}

export function ListScreen({ pane: { list, height, details }, title, info }: ListScreenProps) {
  const { width } = useViewport();
  const rows = useRowsInSight(list, height);
  // Screen readers get whole rows from the list, so leave out the details.
  const spoken = useIsScreenReaderEnabled();
  return (
    <Box flexDirection="column">
      <Heading title={title} info={[...info, ...filterSpans(list)]} width={width} active />
      <TableView list={list} width={width} height={rows} active />
      {details === null || spoken ? null : <Selected details={details} />}
    </Box>
  );
}

function Selected({ details: { height, linesOf } }: { readonly details: Details }) {
  const viewport = useViewport();
  const lines = linesOf(viewport);
  const hidden = lines.length - height;
  const more: Spans = [
    dim(`   … ${formatCount(hidden + 1)} more lines: `),
    { text: viewport.keyOf('enter'), tone: 'key' },
  ];
  const shown = hidden > 0 ? [...lines.slice(0, height - 1), more] : lines;
  return (
    <Box flexDirection="column">
      <Line spans={[]} width={viewport.width} />
      <Lines lines={shown} width={viewport.width} height={height} />
    </Box>
  );
}
