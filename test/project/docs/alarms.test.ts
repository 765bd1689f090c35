/** docs/reference/alarms.md explains every alarm, and names no other alarm. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { alarmCodes } from '../../../node/server/publish/alarms.js';
import { checkoutRoot } from '../../support/checkout.js';

test('docs/reference/alarms.md explains every alarm, and lists no unknown alarm', (t) => {
  const text = readFileSync(path.join(checkoutRoot, 'docs/reference/alarms.md'), 'utf8');
  const rows = [...text.matchAll(/^\| (`[^|]+`) \| .{20}/gm)];
  const sorted = (codes: readonly string[]) => [...codes].sort((a, b) => (a < b ? -1 : 1));
  t.deepEqual(sorted(rows.flatMap(([, codes]) => codes?.match(/[a-z-]+/g) ?? [])), sorted(alarmCodes));
});
