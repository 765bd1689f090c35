/** No answer is not the same as nothing. */
import test from 'ava';
import { tables } from '../../../../../console/tui/state/lists/tables.js';
import type { State } from '../../../../../console/tui/state/state.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import {
  answerOf,
  cutOffState,
  degradedState,
  freshState,
  healthyState,
  keys,
  startAt,
  stateAfter,
  tick,
} from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';

const unheard: Readonly<Record<string, State>> = {
  'NATS is down': cutOffState(),
  'NATS has just gone down': stateAfter(healthyState(), { type: 'connection', up: false }),
  'no controller has answered yet': freshState(),
  'all controllers have fallen silent': stateAfter(healthyState(), tick(startAt + 60_000)),
};

for (const [situation, state] of Object.entries(unheard))
  test(`when ${situation}, no list or menu claims that there is nothing`, (t) => {
    // The contexts come from a local file.
    for (const [name, table] of Object.entries(tables))
      if (name !== 'contexts') t.regex(table.empty(state), /^Unknown: /u, name);
    for (const key of ['m', '7', '9'])
      t.notRegex(frameOf(stateAfter(state, ...keys(key))), /nothing to fix|no problems|no backups are scheduled/u);
  });

test('there is no snapshot only if every controller has said so', (t) => {
  const request = (node: string) => ({ verb: 'snapshot.list', node, params: {} }) as const;
  const none = (node: string) => answerOf('snapshot.list', request(node), { snapshots: [] });
  const asked = (state: State): State => stateAfter(state, ...keys('9'), tick(state.now), none('n1'), none('n2'));
  const outcome = { ok: false, error: new QuorateError('timeout').toWire() } as const;
  const timedOut = stateAfter(asked(healthyState()), {
    type: 'answer',
    verb: 'snapshot.list',
    request: request('n3'),
    outcome,
  });
  t.regex(frameOf(timedOut), /Unknown: no answer from n3/u);
  t.regex(frameOf(asked(degradedState())), /Unknown: no answer from n3/u);
  t.regex(frameOf(stateAfter(asked(healthyState()), none('n3'))), /No controller has a snapshot/u);
});
