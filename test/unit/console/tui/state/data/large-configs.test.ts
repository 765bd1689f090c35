/** The console's lists are limited in bytes. */
import test from 'ava';
import { takeEvents } from '../../../../../../console/tui/state/data/store.js';
import { entityBytesMax, eventBytesMax } from '../../../../../../console/tui/state/limits.js';
import { jsonBytes } from '../../../../../../messaging/util/json-size.js';
import { largeEvent } from '../../../../../support/large-configs.js';
import { freshState } from '../../../../../ui/console/fixtures.js';

test('large configs fill the lists up to their sizes, and the list of entities says that it is cut', (t) => {
  const fresh = freshState();
  const { events, history, model } = takeEvents(
    { ...fresh, model: { ...fresh.model, kind: 'config', readAt: fresh.now } },
    Array.from({ length: 600 }, (_, at) => largeEvent(at + 1)),
  );
  const fill = (items: unknown, bytesMax: number): string => (jsonBytes(items) / bytesMax).toFixed(2);
  t.is(fill(events.rows, eventBytesMax), '1.00');
  t.is(fill(history.frequent, eventBytesMax), '1.00');
  t.is(fill(model.entities, entityBytesMax), '1.00');
  t.deepEqual([events.rows[0]?.at, model.more], [600, true]);
});
