/** Commands for one router, and its menu. There may be thousands of routers, so the commands are built on demand. */
import { undoOperands } from '../../../presentation/rejections.js';
import { beginChange } from '../actions/change.js';
import { barredBy } from '../actions/offers.js';
import { beginRetry } from '../actions/retry.js';
import { routerName } from '../data/router-entities.js';
import { listOf, open } from '../input/navigation.js';
import { selectedRow } from '../lists/rows.js';
import type { Step } from '../messages.js';
import { placeOf, type State } from '../state.js';
import { type Command, changing, openMenu, plain } from './command.js';
import { processMenuItems } from './processes.js';

export const routerVerbs: readonly string[] = ['inspect', 'retry', 'disable', 'enable'];

/** The router under the cursor, or the one whose screen is open. */
export function routerHere(state: State): string | undefined {
  const [place, list] = [placeOf(state), listOf(state)];
  if (place.screen === 'router') return place.router;
  if (list === 'rollout') return selectedRow(state, list)?.id;
  return list === 'routers' || list === 'overview.routers' ? selectedRow(state, list)?.id : undefined;
}

/** @param ref the id or the name of a router */
export function routerCommand(state: State, verb: string, ref: string): Command | undefined {
  const { entities } = state.routerEntities;
  const entity = entities.find(({ id }) => id === ref) ?? entities.find(({ name }) => name === ref);
  const id = entity?.id ?? ref;
  if (entity === undefined && !state.routers.views.some((view) => view.id === id)) return undefined;
  const [name, barred] = [routerName(state, id), barredBy(state, 'deploy')];
  if (verb === 'inspect')
    return plain(`inspect ${id}`, `Inspect ${name}: its programs, commands, files and log`, 'router site', (now) =>
      open({ ...now, site: { ...now.site, notBefore: 0 } }, { screen: 'router', router: id }),
    );
  if (verb === 'retry')
    return changing(`retry ${id}`, `Retry ${name}: try again, and repair drift`, 'router repair', barred, (now) =>
      beginRetry(now, id),
    );
  const isDisabled = entity?.spec['disabled'] === true;
  if (entity === undefined || verb !== (isDisabled ? 'enable' : 'disable')) return undefined;
  const title = isDisabled ? `Enable ${name}` : `Disable ${name}: withdraw all its configs`;
  return changing(`${verb} ${id}`, title, 'router', barred, (now) =>
    beginChange(now, entity, { ...entity, spec: { ...entity.spec, disabled: !isDisabled } }),
  );
}

export function routerCommands(state: State): readonly Command[] {
  const id = routerHere(state);
  return id === undefined ? [] : routerVerbs.flatMap((verb) => routerCommand(state, verb, id) ?? []);
}

/** The ids of the commands that undo what this router rejects. There is no such command for a change of an unfinished rollout. */
function undosOf(state: State, router: string): readonly string[] {
  const rejected = state.routers.views.find(({ id }) => id === router)?.applied?.rejected ?? [];
  return state.rejections.entities.flatMap((entity) =>
    entity.undo && rejected.some(({ kind, id }) => kind === entity.kind && id === entity.id)
      ? `undo ${undoOperands(entity, entity.undo).join(' ')}`
      : [],
  );
}

/** Opens the menu of a router. Each action always has the same digit, because operators choose by habit. */
export function openRouterActions(state: State, id: string): Step<State> {
  const items = [
    ...routerVerbs.flatMap((verb, at) =>
      routerCommand(state, verb, id) ? { command: `${verb} ${id}`, digit: Math.min(at + 1, 3) } : [],
    ),
    ...undosOf(state, id).map((command, at) => ({ command, digit: at === 0 ? 4 : null })),
    ...processMenuItems(state, id).filter(({ command }) => !command.startsWith('reset')),
  ];
  return items.length === 0 ? [state, []] : openMenu(state, routerName(state, id), items);
}
