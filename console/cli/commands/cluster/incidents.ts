/**
 * `quorate incidents`: shows what went wrong, when it ended, and why, based on the events that the controllers have
 * stored.
 */

import { readIncidents } from '../../../../messaging/rules/history/read.js';
import { incidentColumns } from '../../../presentation/columns/incidents.js';
import { formatTime } from '../../../presentation/format.js';
import { clientSettings, setting, watchSetting } from '../../config/common.js';
import { pastTime } from '../../config/setting.js';
import { printedColumns } from '../../output/shared-columns.js';
import { tableLines } from '../../output/table.js';
import { printList, type Shown } from '../../output/watch.js';
import { defineSessionCommand } from '../session.js';

const sinceDefaultMs = 7 * 24 * 3_600_000;

export const incidentsCommand = defineSessionCommand({
  path: ['incidents'],
  summary: 'Show what went wrong, for how long, and why',
  description:
    'An incident groups the events that belong together: a leader that was lost, the election, members that were unreachable for a time, alarms, failed operations. The newest comes first. It works without a leader too.',
  settings: {
    since: setting({
      flag: 'since',
      placeholder: 'TIME',
      describe: 'Only incidents since this time: 2h, 3d, or a time such as 2026-12-20T09:30',
      defaultText: '7d',
      schema: pastTime().optional(),
    }),
    until: setting({
      flag: 'until',
      placeholder: 'TIME',
      describe: 'Only incidents until this time',
      schema: pastTime().optional(),
    }),
    watch: watchSetting,
    ...clientSettings,
  },
  examples: {
    'Why did writes stop an hour ago?': 'quorate incidents --since 2h',
    'Everything that happened then': 'quorate events --since 2h --until 1h',
  },
  async run(context, given, { client }) {
    const { out } = context;
    const since = given.since ?? Date.now() - sinceDefaultMs;
    const show = async (): Promise<Shown> => {
      const json = await readIncidents(client, { since, until: given.until });
      const { incidents, keptSince } = json;
      const notes = keptSince !== null && keptSince > since ? [`The history begins at ${formatTime(keptSince)}.`] : [];
      const columns = printedColumns(out, incidentColumns, { now: Date.now() });
      if (incidents.length > 0) return { json, lines: tableLines(out, incidents, columns), notes };
      return {
        json,
        lines: [],
        notes: [`No incident since ${formatTime(Math.max(since, keptSince ?? since))}.`, ...notes],
      };
    };
    await printList(context, given, show, 'Reading the history');
  },
});
