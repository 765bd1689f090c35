/** `quorate events` and `quorate incidents`: what happens in the cluster, and what went wrong. */

import * as z from 'zod';
import { readIncidents } from '../../../../messaging/rules/history/read.js';
import { historyKinds } from '../../../../messaging/wire/history-kinds.js';
import { anyText, choice, integer, list } from '../../../formats/value-schemas.js';
import { showEvents } from '../../../inspect/events.js';
import { incidentColumns } from '../../../presentation/columns/incidents.js';
import { formatTime } from '../../../presentation/format.js';
import { printedColumns, tableLines } from '../../../terminal/table.js';
import { printList, type Shown } from '../../../terminal/watch.js';
import { clientSettings, setting, switchSetting, watchSetting } from '../../config/common.js';
import { listValue, pastTime } from '../../config/setting.js';
import { defineCommand, defineSessionCommand } from '../../framework/command.js';

/** An index of the model, or a time. */
const sinceSchema = z.union(
  [integer(0, Number.MAX_SAFE_INTEGER).transform((index) => ({ index })), pastTime().transform((at) => ({ at }))],
  { error: 'must be a time, such as 2h (two hours ago) or 2026-12-20T09:30, or an index of the model' },
);

const namespaces = ['cluster', 'router', 'entityChange', 'alert'] as const;

export const eventsCommand = defineCommand({
  path: ['events'],
  summary: 'Show live and past events: cluster, routers, model, alerts',
  description:
    'Runs until Ctrl-C. An event that was published twice is shown once. With --since 2h it begins with the events that the controllers have recorded in the last two hours, and continues live without a gap. With --since INDEX it begins with the changes of the model after that index. `quorate incidents` shows a summary.',
  settings: {
    namespaces: setting({
      flag: 'namespace',
      alias: 'n',
      placeholder: 'NAME,...',
      choices: namespaces,
      describe: 'Only these namespaces: cluster, router, entityChange, alert',
      ...listValue(choice(namespaces)),
    }),
    types: setting({
      flag: 'type',
      alias: 't',
      placeholder: 'TYPE,...',
      describe: 'Only these types, such as leadership.gained, router-online or created',
      ...listValue(anyText),
    }),
    kinds: setting({
      flag: 'kind',
      placeholder: 'KIND,...',
      choices: historyKinds,
      describe: 'Only these kinds: alert, election, member, operation, router, model',
      schema: list(choice(historyKinds)).optional(),
    }),
    routers: setting({
      flag: 'router',
      placeholder: 'ID,...',
      completes: 'router',
      describe: 'Only events about these routers',
      ...listValue(anyText),
    }),
    since: setting({
      flag: 'since',
      placeholder: 'INDEX',
      describe:
        'Start in the past: 2h, 3d or a time such as 2026-12-20T09:30. A plain number is an index, and starts with the changes of the model after it; 0 starts with the oldest change that is kept',
      schema: sinceSchema.optional(),
    }),
    until: setting({
      flag: 'until',
      placeholder: 'TIME',
      describe: 'Stop at this time in the past, given as in --since',
      schema: pastTime().optional(),
    }),
    count: setting({
      flag: 'count',
      placeholder: 'N',
      describe: 'Stop after this many events',
      schema: integer(1, Number.MAX_SAFE_INTEGER).optional(),
    }),
    watch: setting({ ...watchSetting, describe: 'Has no effect, because this command follows events by default' }),
    once: switchSetting({
      flag: 'no-follow',
      describe: 'With --since: stop after the newest event, instead of waiting for more',
    }),
    ...clientSettings,
  },
  examples: {
    Everything: 'quorate events',
    'Elections and changes of membership': 'quorate events --namespace cluster',
    'Wait for the next router to come online': 'quorate events --type router-online --count 1',
    'What happened in the last two hours, except to routers and the model':
      'quorate events --since 2h --kind alert,election,member,operation --no-follow',
    'The changes of the model since index 1200, as JSON lines': 'quorate events --since 1200 --no-follow --json',
  },
  run: showEvents,
});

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
