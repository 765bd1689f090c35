/** Notes that ask the operator to act are shown in full. */
import test from 'ava';
import type { SnapshotView } from '../../../../../messaging/wire/schemas/api.js';
import {
  answerOf,
  at,
  blankStatus,
  healthyState,
  keys,
  startAt,
  stateAfter,
  statusOf,
  tick,
} from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';
import { sizes } from '../../../../ui/console/scenes.js';

test('the overview shows offline routers before the other notes, with the advice, at each size', (t) => {
  const leader = statusOf('n1', { routers: { online: 0, known: 300 } });
  for (const size of sizes) {
    const frame = frameOf(healthyState(size, [leader, statusOf('n2'), statusOf('n3'), blankStatus('n4')]));
    t.regex(frame, /Healthy/u);
    t.regex(frame, /○ 300 of 300 routers are not online\..*\n +→ List them with :routers offline.*n4 is blank/su);
  }
});

function backupsFrame(size: (typeof sizes)[number], createdBy: string): string {
  const files = Array.from(
    { length: 70 },
    (_, index): SnapshotView => ({
      name: `${index}.snapshot`,
      path: `/backups/${index}.snapshot`,
      sizeBytes: 4_096,
      position: at(index + 1),
      createdAt: startAt - index * 60_000,
      createdBy,
      origin: 'scheduled',
      problem: null,
    }),
  );
  const answers = ['n1', 'n2', 'n3'].map((node) =>
    answerOf('snapshot.list', { verb: 'snapshot.list', node, params: {} }, { snapshots: node === 'n1' ? files : [] }),
  );
  return frameOf(stateAfter(healthyState(size), ...keys('9'), tick(startAt + 400), ...answers, ...keys('end')));
}

test('the Backups screen names the backups of a former member, and still reaches its last row', (t) => {
  for (const size of sizes) {
    const frame = backupsFrame(size, 'old');
    const note = 'No member prunes the 70 scheduled backups of old. Delete those that you no longer need.';
    t.true(frame.replaceAll(/\s+/gu, ' ').includes(note), frame);
    t.regex(frame, /▸.* 69\.snapshot/u);
    t.notRegex(backupsFrame(size, 'n1'), /prunes/u);
  }
});
