import { placeOf } from '../../../../messaging/rules/health/judge/hosts.js';
import { howTo } from '../../../../messaging/rules/health/word/remedies.js';
import { formatTime } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import { levelCell } from '../../state/data/log.js';
import { findProcess } from '../../state/processes.js';
import type { Facts, LogData, LogRow } from '../../state/state.js';
import { headingSpans } from '../components/heading.js';
import { dim, type Spans } from '../components/line.js';
import { ListScreen, type Pane } from '../components/list-screen.js';
import { useViewport } from '../components/viewport.js';
import { errorLines } from './details.js';
import { sentenceLines, TextScreen } from './text.js';

export function Log({ pane, facts, log }: { readonly pane: Pane; readonly facts: Facts; readonly log: LogData }) {
  const { width, keyOf } = useViewport();
  const title = `Log of ${log.node}`;
  if (log.error !== null && log.rows.length === 0) {
    const heading = headingSpans({ title, info: [{ text: 'cannot be read', tone: 'warn' }], width });
    const place = placeOf(facts, log.node);
    const where = howTo([place], 'log') || (place === null ? '' : `, ${place.name}`);
    const file = findProcess(facts.processes, log.node)?.logFile;
    const elsewhere = `The whole log is ${file === undefined ? `on its machine${where}` : `in ${file}`}.`;
    return (
      <TextScreen
        lines={[heading, ...errorLines(log.error, width), ...sentenceLines(' ', elsewhere, width, 'plain')]}
      />
    );
  }
  const problem = facts.connection.up ? log.error?.message : 'disconnected from NATS';
  const motion = pane.list.view.id === null ? 'following' : `${keyOf('first')} follows again`;
  const info: Spans =
    problem === undefined
      ? [dim(log.readAt === null ? '' : `level ${log.level}, newest first, ${motion}`)]
      : [{ text: `${glyphs.warn} not current: ${problem}`, tone: 'warn' }];
  return <ListScreen pane={pane} title={title} info={info} />;
}

export function LogLine({ row }: { readonly row: LogRow }) {
  const { width } = useViewport();
  const title = headingSpans({ title: formatTime(row.at), info: [levelCell(row)], width });
  return <TextScreen lines={[title, ...sentenceLines(' ', row.text, width, 'plain')]} />;
}
