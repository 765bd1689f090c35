import test from 'ava';
import { newRequestId, requestIdSchema } from '../../../../messaging/wire/identifiers.js';

test('request ids are unique UUIDs of version 7 that begin with their creation time', (t) => {
  const before = Date.now();
  const ids = Array.from({ length: 1_000 }, newRequestId);
  const after = Date.now();
  t.is(new Set(ids).size, ids.length);
  for (const id of ids) {
    t.regex(id, /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    const time = Number.parseInt(id.slice(0, 8) + id.slice(9, 13), 16);
    t.true(time >= before && time <= after);
    t.true(requestIdSchema.safeParse(id).success);
  }
});

test('request ids of different milliseconds sort by their creation time', (t) => {
  // Each pair is the last time with some number of hexadecimal digits, and the first time with one more.
  const times = Array.from({ length: 11 }, (_, index) => 16 ** (index + 1)).flatMap((time) => [time - 1, time]);
  const { now } = Date;
  try {
    const ids = times.map((time) => {
      Date.now = () => time;
      return newRequestId();
    });
    t.deepEqual(ids.toSorted(), ids);
  } finally {
    Date.now = now;
  }
});
