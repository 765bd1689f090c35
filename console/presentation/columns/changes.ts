/** Columns of the table of past changes of the model. */

import { type Moment, wallTime } from '../../../messaging/util/steady-time.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { PastChange } from '../../../messaging/wire/schemas/changes.js';
import { formatAge, formatTime } from '../format.js';
import { changeText } from '../past-changes.js';
import { type Columns, keyedByName, none, sortedNumber, sortedText } from './column.js';

export const changeColumns = keyedByName({
  position: {
    title: 'Change',
    width: 9,
    widthMax: 14,
    names: true,
    cell: (row) => ({ text: formatPosition(row.position), tone: 'strong' }),
    // Sort by the epoch first, because indexes restart after a migration.
    by: ({ position }) => [position.timeline.epoch, position.index].map((n) => String(n).padStart(16, '0')).join(),
  },
  when: { title: 'When', width: 19, dropOrder: 2, ...sortedNumber((row) => row.at, formatTime, 'dim') },
  age: {
    restless: true,
    title: 'Ago',
    width: 7,
    align: 'right',
    dropOrder: 1,
    cell: (row, moment) => ({ text: formatAge(Math.max(0, wallTime(moment) - row.at)) }),
    by: (row) => -row.at,
  },
  who: {
    title: 'Who',
    width: 8,
    widthMax: 20,
    cell: (row) => (row.by === '' ? { ...none, plain: '' } : { text: row.by }),
    by: (row) => row.by,
  },
  what: { title: 'What', width: 36, widthMax: 200, ...sortedText(changeText) },
} satisfies Columns<PastChange, Moment>);
