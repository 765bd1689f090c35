/** Commands that cancel and resume operations. The leader decides whether that is still possible. */

import { isCancellable } from '../../../../messaging/rules/health/advise/operator-wait.js';
import { isResumable, type OperationView } from '../../../../messaging/wire/schemas/operations.js';
import { operationTitle } from '../../../presentation/workflow-names.js';
import { barredBy } from '../actions/offers.js';
import { beginCancel, beginResume } from '../actions/workflow.js';
import { flashed } from '../input/navigation.js';
import { operationsOf } from '../lists/tables.js';
import type { Step } from '../messages.js';
import type { MenuItem } from '../overlays.js';
import type { State } from '../state.js';
import { type Command, changing, openMenu } from './command.js';

function menuOf(operation: OperationView): readonly MenuItem[] {
  const { id } = operation;
  if (isCancellable(operation)) return [{ digit: 1, command: `cancel ${id}` }];
  return isResumable(operation) ? [{ digit: 2, command: `resume ${id}` }] : [];
}

export function openOperationActions(state: State, operation: OperationView): Step<State> {
  const items = menuOf(operation);
  return items.length === 0
    ? flashed(state, 'info', 'This operation can be neither cancelled nor resumed.')
    : openMenu(state, operationTitle(operation), items);
}

export function operationCommands(state: State): readonly Command[] {
  const blocked = barredBy(state);
  return operationsOf(state).flatMap((operation) => {
    const title = operationTitle(operation);
    return menuOf(operation).map(({ command: id }) =>
      operation.state === 'failed'
        ? changing(id, `Resume: ${title}`, 'retry again operation', blocked, (now) => beginResume(now, operation))
        : changing(id, `Cancel: ${title}`, 'stop abort operation', blocked, (now) => beginCancel(now, operation)),
    );
  });
}
