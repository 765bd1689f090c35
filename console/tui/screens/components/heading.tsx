/** The heading of a section: its title, summary information, and a rule that extends to the right edge. */

import { asPhrase, type Phrase, volatile } from '../../../../messaging/util/phrase.js';
import { formatAge } from '../../../presentation/format.js';
import { cells, cutMiddle } from '../../../presentation/text.js';
import { Line, type Span, type Spans, widthOf } from './line.js';

interface HeadingProps {
  readonly title: string;
  readonly info?: Spans;
  readonly width: number;
  /** Whether the cursor is in this section. */
  readonly active?: boolean;
}

/** Minimum width of a title that is truncated to make room for long information. */
const titleWidthMin = 34;
const infoWidthMin = 20;

export function headingSpans({ title, info = [], width, active = false }: HeadingProps): Spans {
  // Truncate the title instead of the information. Do so in the middle, because names often differ at the end.
  const room = width - widthOf(info) - 2;
  const left: Spans = [
    {
      text: info.length === 0 ? title : cutMiddle(title, Math.max(Math.min(titleWidthMin, width - infoWidthMin), room)),
      tone: active ? 'heading' : 'strong',
    },
    { text: info.length === 0 ? '' : '  ' },
    ...info,
  ];
  const rule = Math.max(0, width - widthOf(left) - 1);
  return rule < 2 ? left : [...left, { text: ' ' }, { text: '─'.repeat(rule), tone: 'rule' }];
}

/** Information for the heading of a dialog: the activity that it waits for, and for how long it has waited. */
export function waitingSpan(activity: string, waitedMs: number): Span {
  return { ...volatile(formatAge(waitedMs), (time) => `${activity}, ${time}`), tone: 'info' };
}

/** Width of a title with its information. */
export function roomTaken(title: string, info: Spans): number {
  return cells(title) + 2 + widthOf(info);
}

export function Heading(props: HeadingProps) {
  return <Line spans={headingSpans(props)} width={props.width} />;
}

/** Returns a function that makes the heading of a dialog, with the state that the dialog is in. */
export function dialogHeading(title: string, width: number): (state: string | Phrase, tone?: Span['tone']) => Spans {
  return (state, tone) => headingSpans({ title, info: [{ tone, ...asPhrase(state) }], width });
}
