/** The leader runs an operation whose record it did not write. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import { systemClock } from '../../../../../../node/member/clock.js';
import { decodeCommand } from '../../../../../../node/model/index.js';
import { OperationService } from '../../../../../../node/server/cluster/operations/index.js';
import type { OperationDeps } from '../../../../../../node/server/cluster/operations/sources.js';
import { World } from '../../../../../core/workflows/world.js';
import { fakeContext, type Given } from '../../../../../support/context.js';
import { eventually } from '../../../../../support/wait.js';

test('an operation that a former leader forwards after the election is run by the new leader', async (t) => {
  const world = new World();
  const context = fakeContext({ nodeId: 'b', clock: systemClock, storage: { model: world.store } });
  const runners: string[] = [];
  const parts: Given<OperationDeps> = {
    replica: {
      appliedIndex: 1,
      status: () => null,
      leadership: () => ({ role: 'leader', term: 2, leader: 'b' }),
      propose: (data) => {
        const command = decodeCommand(data);
        if (command.type === 'operation.put') runners.push(command.operation.runner);
      },
    },
  };
  new OperationService(context, parts as OperationDeps).setLeading(true);
  // By now, the new leader has found that no operation is under way.
  await nextTurn();

  const by = { id: 'late', requestedBy: 'olga', origin: null };
  await world.ask((engine) => engine.start({ workflow: 'join', node: 'x', role: 'voter' }, by));
  context.signals.emit('applied', [{ index: 2, term: 2, outcome: { type: 'operation', index: 2, revision: 1 } }]);
  await eventually(() => runners.length > 0, { what: 'b to take the operation over', timeoutMs: 10_000 });
  t.deepEqual(runners, ['b']);
});
