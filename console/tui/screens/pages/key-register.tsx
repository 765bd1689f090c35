/** The register of keys and tokens, and one of its entries. */
import { volatile } from '../../../../messaging/util/phrase.js';
import { capital, formatAge, formatCount, formatTime } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import { accessText, keyStateCell } from '../../state/data/key-register.js';
import type { RegisterData, RegisterRow } from '../../state/state.js';
import { headingSpans } from '../components/heading.js';
import { dim, type Spans } from '../components/line.js';
import { ListScreen, type Pane } from '../components/list-screen.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { errorLines } from './details.js';
import { type Field, fieldLines, TextScreen } from './text.js';

const title = 'Register of keys';

export function Register({ pane, register }: { readonly pane: Pane; readonly register: RegisterData }) {
  const { width, now } = useViewport();
  const { rows, more, readAt, error } = register;
  if (error !== null && rows.length === 0) {
    const heading = headingSpans({ title, info: [{ text: 'cannot be read', tone: 'warn' }], width });
    return <TextScreen lines={[heading, ...errorLines(error, width)]} />;
  }
  const warning = error?.message ?? (more ? `only the first ${formatCount(rows.length)}` : null);
  const info: Spans = [
    { ...volatile(readAt === null ? '' : `read ${formatAge(now - readAt)} ago; `), tone: 'dim' },
    warning === null ? dim('change it with `quorate auth`') : { text: `${glyphs.warn} ${warning}`, tone: 'warn' },
  ];
  return <ListScreen pane={pane} title={title} info={info} />;
}

export function RegisterEntry({ row }: { readonly row: RegisterRow }) {
  return <TextScreen lines={registerEntryLines(useViewport(), row)} />;
}

export function registerEntryLines({ width }: Viewport, row: RegisterRow): readonly Spans[] {
  const times = {
    Issued: row.issuedAt,
    Expires: row.expiresAt,
    Spent: row.spentAt,
    Replaced: row.replacedAt,
    Revoked: row.revokedAt ?? row.refusedAt,
  };
  const fields: readonly Field[] = [
    { name: 'Public key', value: row.publicKey },
    { name: 'Access', value: accessText(row) },
    ...Object.entries(times).flatMap(([name, at = 0]) => (at === 0 ? [] : { name, value: formatTime(at) })),
    ...(row.kind === 'key' && row.state === 'replaced'
      ? [{ name: 'Note', value: 'It works until it is revoked.' }]
      : []),
  ];
  const heading = headingSpans({
    title: `${capital(row.kind)} of ${row.role} ${row.name}`,
    info: [keyStateCell(row)],
    width,
  });
  return [heading, ...fieldLines(fields, width)];
}
