/**
 * The advice and the marks of a controller that is out of service. damage.long.test.ts and recover.long.test.ts
 * test the behaviour.
 */

import { join } from 'node:path';
import test from 'ava';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import { systemClock } from '../../../../../../node/member/clock.js';
import { writeWhenRoom } from '../../../../../../node/member/disk/full-disk.js';
import { initialConfiguration } from '../../../../../../node/raft/index.js';
import { DataLossWatch } from '../../../../../../node/server/cluster/watch/data-loss.js';
import { SqliteRaftStore } from '../../../../../../node/storage/log/raft-store.js';
import { metaAt } from '../../../../../core/storage/model-store-contract.js';
import { nextTimeline, survivor } from '../../../../../core/storage/recover-support.js';
import { fakeContext } from '../../../../../support/context.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';

function remedyOf(voters: readonly string[], indexType: 'raft' | 'legacy', isReadable = true): string {
  const meta = metaAt(5);
  const context = fakeContext({
    dataDirectory: '/var/my data',
    storage: {
      raft: { markDamaged: () => undefined },
      model: {
        meta: () => {
          if (!isReadable) throw new QuorateError('damaged');
          return { ...meta, configuration: initialConfiguration(voters), position: { ...meta.position, indexType } };
        },
      },
    },
  });
  new DataLossWatch(context).outOfService(new QuorateError('damaged', 'Entry 3 of the log is damaged.'));
  return context.alarms.list()[0]?.remedy ?? '';
}

test('the remedy for one damaged voter of several is to reset and replace it', (t) => {
  for (const remedy of [remedyOf(['n1', 'n2', 'n3'], 'raft'), remedyOf(['n1'], 'raft', false)])
    t.regex(remedy, /shows a leader.*`quorate reset --data-dir '\/var\/my data'`.*`quorate members replace n1 NEW`/);
});

test('the remedy for the only copy of a damaged model is quorate doctor, never a reset or a replacement', (t) => {
  for (const remedy of [remedyOf(['n1'], 'raft'), remedyOf(['n1', 'n2', 'n3'], 'legacy')]) {
    t.regex(remedy, /`quorate doctor --data-dir '\/var\/my data'`/);
    t.notRegex(remedy, /members replace|reset/);
  }
});

test('writing a mark to a full disk is retried until there is room', (t) => {
  const due: (() => void)[] = [];
  const after = (_delayMs: number, call: () => void) => {
    due.push(call);
    return () => undefined;
  };
  let attempts = 0;
  writeWhenRoom({ ...systemClock, after }, () => {
    attempts += 1;
    if (attempts < 3) throw new QuorateError('storage-full');
  });
  for (const call of due) call();
  t.is(attempts, 3);
});

test('a member counts as left behind even if its mark could not be written', (t) => {
  const store = new SqliteRaftStore(join(temporaryDirectory(), 'raft.db'));
  store.close();
  const mark = { by: 'n2', index: 3, leftBehindBy: { id: 'newer', epoch: 1_001 } };
  t.throws(() => store.markRemoved(mark));
  t.deepEqual(store.removedMark(), mark);
});

test('the model of a member that is left behind gets the end of its log, which may have been acknowledged', async (t) => {
  const storage = await survivor(temporaryDirectory());
  t.teardown(() => storage.close());
  new DataLossWatch(fakeContext({ storage, dataDirectory: 'data' })).leftBehind('n2', nextTimeline);
  const { manifest } = await storage.createSnapshot();
  t.is(manifest.countByKind.service, 40);
  t.deepEqual(storage.raft.removedMark()?.leftBehindBy, nextTimeline);
});
