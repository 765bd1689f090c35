/** Commands that show a tag of the listed entities or routers as a column, or hide it again. */

import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { byText } from '../../../presentation/format.js';
import { lastResultOf } from '../last-result.js';
import { tagColumnsOfferedMax } from '../limits.js';
import { placeOf, type State, withView } from '../state.js';
import { type Command, plain } from './command.js';

/** The most common tags among the entities. */
const tagsOf = lastResultOf((entities: readonly Entity[]): readonly string[] => {
  const counts = new Map<string, number>();
  for (const { tags } of entities) for (const tag of Object.keys(tags)) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  const sorted = [...counts].sort(([one, many], [other, more]) => more - many || byText(one, other));
  return sorted.slice(0, tagColumnsOfferedMax).map(([tag]) => tag);
});

export function tagColumnCommands(state: State): readonly Command[] {
  const { screen } = placeOf(state);
  if (screen !== 'model' && screen !== 'routers') return [];
  const { kind, entities } =
    screen === 'model' ? state.model : { kind: 'router', entities: state.routerEntities.entities };
  const shown = state.view.tagColumns.get(kind) ?? [];
  return [...new Set([...shown, ...tagsOf(entities)])].map((tag) => {
    const isShown = shown.includes(tag);
    const title = isShown ? `Hide the column of the tag ${tag}` : `Show the tag ${tag} as a column`;
    const next = isShown ? shown.filter((each) => each !== tag) : [...shown, tag];
    return plain(`column ${tag}`, title, 'label', (now) => [
      withView(now, { tagColumns: new Map(now.view.tagColumns).set(kind, next) }),
      [],
    ]);
  });
}
