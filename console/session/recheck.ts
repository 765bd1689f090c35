import type { UndoPlan } from '../../messaging/wire/schemas/changes.js';
import { countsText, undoWarnings } from '../presentation/past-changes.js';

/** An undo grows while its command is still writing, and may overwrite only the changes that were made before its plan. */
export function undoDifferences(shown: UndoPlan, now: UndoPlan): readonly string[] {
  const conflicts = now.obstacles.flatMap(({ later, error }) => (later ? error.message : []));
  if (conflicts.length > 0 || now.counts.length === 0) return conflicts;
  const before = countsText(shown.counts);
  const after = countsText(now.counts);
  return [
    ...(before === after ? [] : [`the result would be "${after}" instead of "${before}"`]),
    ...undoWarnings(now).filter((warning) => !undoWarnings(shown).includes(warning)),
  ];
}
