/** Says where the record of the model's changes was cut, and where the rest is. */

import { shellOption } from '../../messaging/util/shell-word.js';
import type { JournalCut } from '../../messaging/wire/schemas/history.js';
import { formatTime } from './format.js';
import { clean } from './text.js';

const read = '`quorate model history --from FILE`';

/** Empty if the cut lies before `since`. */
export function cutNotes({ cause, at, backup, file }: JournalCut, since = 0): readonly string[] {
  if (at !== null && at < since) return [];
  const missing = `${at === null ? 'Earlier changes of the model' : `Changes of the model before ${formatTime(at)}`} are not listed`;
  if (cause === 'timeline')
    return [`${missing}, because they precede a migration or a recovery. \`quorate model history\` lists them.`];
  const why = { restore: `the restore of ${file} cleared them`, limit: 'the journal has reached its limit' }[cause];
  const where =
    backup === undefined
      ? `A backup has those up to its own time: ${read}.`
      : `The safety backup has them: \`quorate snapshot save FILE ${shellOption('name', backup)}\`, then ${read}.`;
  return [
    clean(
      `${missing}${why === undefined ? ', if there were any: a restore may have cleared them' : `, because ${why}`}. ${where}`,
    ),
  ];
}
