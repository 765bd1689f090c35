/** `quorate incidents`: what went wrong, when it ended, and why, from the events that the controllers keep. */
import { type Incident, inSeconds, isOutage } from '../../../../messaging/history/incidents.js';
import { readIncidents } from '../../../../messaging/history/read.js';
import { formatDuration, formatTime } from '../../../presentation/format.js';
import { clientSettings, setting } from '../../config/common.js';
import { pastTime } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { type Column, tableLines } from '../../output/table.js';
import { defineCommand } from '../command.js';
import { withSession } from '../session.js';

const sinceDefaultMs = 7 * 24 * 3_600_000;

export const incidentsCommand = defineCommand({
  path: ['incidents'],
  summary: 'Show what went wrong, for how long, and why',
  description:
    'An incident groups the events that belong together: a leader that was lost, the election, members that were away and came back, alarms, failed operations. The newest comes first. It works without a leader too.',
  settings: {
    since: setting({
      flag: 'since',
      placeholder: 'TIME',
      group: 'Options',
      describe: 'Only since then: 2h, 3d, or a time such as 2026-12-20T09:30',
      defaultText: '7d',
      schema: pastTime().optional(),
    }),
    until: setting({
      flag: 'until',
      placeholder: 'TIME',
      group: 'Options',
      describe: 'Only until then',
      schema: pastTime().optional(),
    }),
    ...clientSettings,
  },
  examples: [
    { comment: 'Why did writes stop an hour ago?', line: 'quorate incidents --since 2h' },
    { comment: 'Everything that happened then', line: 'quorate events --since 2h --until 1h' },
  ],
  jsonShape: '{ incidents: [{ id, title, cause, startedAt, endedAt, writesWaitedMs, events }], keptSince }',
  async run(context, given) {
    return withSession(context, given, async ({ client }) => {
      const { out } = context;
      const since = given.since ?? Date.now() - sinceDefaultMs;
      const read = await out.during('Reading the history', readIncidents(client, { since, until: given.until }));
      const { incidents, keptSince } = read;
      if (out.json) return out.printJson(read);
      if (incidents.length > 0) out.print(tableLines(out, incidents, columns(out)).join('\n'));
      else out.note(`No incident since ${formatTime(Math.max(since, keptSince ?? since))}.`);
      if (keptSince !== null && keptSince > since) out.note(`The history begins at ${formatTime(keptSince)}.`);
    });
  },
});

function columns(out: Output): readonly Column<Incident>[] {
  return [
    { title: 'STARTED', value: (row) => formatTime(row.startedAt) },
    {
      title: 'TOOK',
      value: ({ startedAt, endedAt }) =>
        endedAt === null ? formatDuration(Date.now() - startedAt) : inSeconds(endedAt - startedAt),
      align: 'right',
    },
    {
      title: 'STATE',
      value: ({ endedAt }) => (endedAt === null ? 'ongoing' : 'ended'),
      paint: ({ endedAt }, text) => out.style(endedAt === null ? 'bad' : 'dim', text),
    },
    {
      title: 'INCIDENT',
      value: (row) => row.title,
      paint: (row, text) => (isOutage(row) ? out.style('bad', text) : text),
      isName: true,
    },
    { title: 'CAUSE', value: (row) => row.cause, widthMin: 20 },
  ];
}
