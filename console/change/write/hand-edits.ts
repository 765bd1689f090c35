/** Warns about the manual edits on routers that a change will overwrite. Pure. */
import { driftText, reportOf } from '../../../messaging/rules/rollout/programs.js';
import { type Models, targetsOf } from '../../../messaging/rules/rollout/targets.js';
import { plural } from '../../../messaging/util/words.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';

const namedMax = 10;

export function handEditWarnings(routers: readonly RouterView[], change: Models): readonly string[] {
  if (routers.length === 0) return [];
  const targets = targetsOf(change);
  const found = routers.flatMap((view) => {
    const { drift, programs = [] } = reportOf(view) ?? {};
    const edited = programs.flatMap(({ hasDrifted, types }) => (hasDrifted ? types : []));
    if (drift === undefined || !targets.touchedTypesOf(view.id).some((type) => edited.includes(type))) return [];
    const copy = drift.keptIn ? `; the agent keeps edited contents in ${drift.keptIn.join(', ')}` : '';
    return `the change replaces what was changed by hand on ${view.id}: ${driftText(drift)}${copy}`;
  });
  const others = found.length - namedMax;
  if (others <= 0) return found;
  const rest = `it also replaces edits on ${plural(others, 'other router')}; see \`quorate routers --offline\``;
  return [...found.slice(0, namedMax), rest];
}
