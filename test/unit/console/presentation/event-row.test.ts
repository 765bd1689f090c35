import test from 'ava';
import { eventRowOf } from '../../../../console/presentation/event-row.js';
import { eventSchema } from '../../../../messaging/wire/schemas/events.js';

test('the end of an operation is shown as ok only if it is done', (t) => {
  const base = { v: 1, namespace: 'cluster', eventType: 'operation.finished', event_src_id: 'n1', event_id: 'e1' };
  const levelOf = (state: string) =>
    eventRowOf(eventSchema.parse({ ...base, timestamp: new Date(0).toISOString(), operation: { id: 'op', state } }), 0)
      .level;
  t.deepEqual(['done', 'failed', 'cancelled'].map(levelOf), ['ok', 'warn', 'info']);
});
