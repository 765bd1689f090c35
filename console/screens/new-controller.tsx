/** How to add a controller: the command for its machine, and how to join it once it runs. */

import { leaderOf, membersOf } from '../../messaging/health/members.js';
import { shellWord } from '../../messaging/text/shell-word.js';
import type { Facts } from '../state/state.js';
import { glyphs } from '../theme.js';
import { headingSpans } from './components/heading.js';
import type { Spans } from './components/line.js';
import { useViewport } from './components/viewport.js';
import { sentenceLines, TextScreen } from './text.js';

export function NewController({ facts }: { readonly facts: Facts }) {
  const { width } = useViewport();
  const title = headingSpans({ title: 'Add a controller', width });
  return <TextScreen lines={[title, ...stepLines(facts, width)]} />;
}

/** The console cannot start a process on another machine, so it shows the command. */
function startCommand(facts: Facts): string {
  const addresses = leaderOf(facts)?.record.status.addresses ?? [];
  const nats = addresses.length === 0 ? 'URL' : addresses.join(',');
  return `quorate node --id ID --data-dir DIR --cluster ${facts.cluster} --nats ${shellWord(nats)}`;
}

function stepLines(facts: Facts, width: number): readonly Spans[] {
  const rows = membersOf(facts);
  const blank = rows.filter((row) => row.membership === 'none' && row.record?.status.state === 'blank' && !row.silent);
  const dead = rows.filter((row) => row.membership !== 'none' && row.silent);
  const [first] = blank;
  const text = (line: string): readonly Spans[] => sentenceLines(' ', line, width, 'plain');
  const command = (line: string): readonly Spans[] => sentenceLines(' ', line, width, 'strong');
  return [
    ...text('1. Start a controller on the new machine, with an id that no controller ever had and an empty directory:'),
    ...command(startCommand(facts)),
    ...text('If NATS asks for keys, create one first, and add the options that this command prints:'),
    ...command('quorate auth add controller ID'),
    [],
    ...text('2. Wait until it appears here:'),
    ...(first === undefined
      ? sentenceLines(glyphs.info, 'No new controller yet.', width, 'dim')
      : blank.flatMap(({ id }) => sentenceLines(glyphs.ok, `${id} is ready to join.`, width, 'ok'))),
    [],
    ...text('3. Join it as a voter:'),
    ...command(`:join ${first?.id ?? 'ID'}`),
    ...dead.flatMap(({ id }) => [
      ...text(`Or let it replace ${id}, which is silent:`),
      ...command(`:replace ${id} ${first?.id ?? 'ID'}`),
    ]),
  ];
}
