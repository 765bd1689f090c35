/** The console of 0.2.0 sends its requests as `UUID-6`, which looks like a later part of a command. */
import test from 'ava';
import { commandIdOf } from '../../../../../node/model/index.js';
import { partOfStamp } from '../../../../../node/server/changes/entity-writes.js';

test('an undo under a numbered UUID is accepted, and its changes form one command of their own', (t) => {
  const undo = '2852da13-ff97-44ea-985a-54c4a1bafffc-6';
  for (const requestId of [undo, `${undo}-2`])
    t.is(commandIdOf({ requestId, partOf: partOfStamp(requestId, undo) }), undo);
});
