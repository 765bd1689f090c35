/** Commands that open a screen. */

import { entityTypeOfKind } from '../../../../messaging/wire/schemas/model.js';
import { operationTitle } from '../../../presentation/workflow-names.js';
import { keyFor } from '../../key-bindings.js';
import { watchOperation } from '../actions/workflow.js';
import { switchTo } from '../data/contexts.js';
import { chooseKind, kindsOf } from '../data/model-data.js';
import { goTo, type MainScreen, mainScreens, open, screenTitles } from '../input/navigation.js';
import { operationsOf } from '../lists/tables.js';
import type { State } from '../state.js';
import { type Command, plain } from './command.js';
import { setFilter } from './view.js';

/** Additional search words for screens that operators may look for under another name. */
const screenWords: Partial<Record<MainScreen, string>> = {
  members: 'controllers',
  register: 'keys tokens credentials revoked',
  hosts: 'machines nats servers certificates disk',
  rollout: 'follow change fleet stages applied rejected',
  history: 'past timeline happened',
};

export function placeCommands(state: State): readonly Command[] {
  return [
    plain('routers offline', 'Show routers that are not online', 'away lost silent', (now) => {
      const [there, effects] = goTo(now, 'routers');
      return [setFilter(there, '!online'), effects];
    }),
    ...mainScreens.map(({ screen, action }) =>
      plain(
        screen,
        `Go to ${screenTitles[screen]}`,
        `screen ${keyFor(state.keymap, action)} ${screenWords[screen] ?? ''}`,
        (now) => goTo(now, screen),
      ),
    ),
    plain('incidents', 'Show what went wrong, for how long, and why', 'outages failures', (now) =>
      open(now, { screen: 'incidents' }),
    ),
    plain('context', 'Show all clusters, and switch to one', 'contexts switch ctx', (now) =>
      open(now, { screen: 'contexts' }),
    ),
    ...state.contexts.rows.map(({ name, cluster }) =>
      plain(`context ${name}`, `Switch to ${name}, cluster ${cluster}`, 'contexts', (now) => switchTo(now, name)),
    ),
    ...kindsOf(state).map(({ kind }) =>
      plain(`model ${kind}`, `Browse the model: ${kind}`, `entities kind ${pluralOf(kind)}`, (now) => {
        const [there, effects] = goTo(now, 'model');
        const [chosen, more] = chooseKind(there, kind);
        return [chosen, [...effects.filter((effect) => effect.type !== 'request'), ...more]];
      }),
    ),
    ...operationsOf(state)
      .filter((operation) => operation.finishedAt === null)
      .map((operation) =>
        plain(`watch ${operation.id}`, `Watch: ${operationTitle(operation)}`, 'operation progress', (now) =>
          watchOperation(now, operation),
        ),
      ),
  ];
}

/** A kind also opens by its plural, such as `:policies`. */
function pluralOf(kind: string): string {
  return (entityTypeOfKind[kind] ?? `${kind}s`).toLowerCase();
}
