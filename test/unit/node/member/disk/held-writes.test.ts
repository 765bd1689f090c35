/**
 * Writes that wait for disk space are merged into one write, which has the latest version of each entry and no
 * acknowledgement of a replaced entry.
 */
import test from 'ava';
import { HeldWrites } from '../../../../../node/member/disk/held-writes.js';
import { type Entry, initialConfiguration, type Message, type Ready } from '../../../../../node/raft/index.js';

const entry = (index: number, term: number): Entry => ({ type: 'empty', index, term });
const acknowledgement = (to: string, term: number, index: number): Message => ({
  type: 'appendReply',
  from: 'n1',
  to,
  term,
  rejected: false,
  index,
  hintIndex: 0,
  hintTerm: 0,
});

function readyOf(entries: readonly Entry[], messagesAfterPersist: readonly Message[]): Ready {
  return {
    number: 1,
    entries,
    messagesAfterPersist,
    mustSync: true,
    messages: [],
    committedEntries: [],
    hardState: undefined,
    snapshot: undefined,
    readResults: [],
    proposalResults: [],
    snapshotOffer: undefined,
    leadership: undefined,
    removed: undefined,
  };
}

test('entries that the next leader replaces before there is room are not acknowledged to the old leader', (t) => {
  const held = new HeldWrites(readyOf([entry(2, 2), entry(3, 2)], [acknowledgement('n2', 2, 3)]));
  held.add(readyOf([entry(2, 3)], [acknowledgement('n3', 3, 2)]));
  const { entries, messagesAfterPersist } = held.ready();
  t.deepEqual(entries, [entry(2, 3)]);
  t.deepEqual(messagesAfterPersist, [acknowledgement('n3', 3, 2)]);
});

test('held entries that are not replaced are acknowledged together with later ones', (t) => {
  const held = new HeldWrites(readyOf([entry(2, 2)], [acknowledgement('n2', 2, 2)]));
  held.add(readyOf([entry(3, 2)], [acknowledgement('n2', 2, 3)]));
  const { entries, messagesAfterPersist } = held.ready();
  t.deepEqual(entries, [entry(2, 2), entry(3, 2)]);
  t.deepEqual(messagesAfterPersist, [acknowledgement('n2', 2, 2), acknowledgement('n2', 2, 3)]);
});

test('a snapshot replaces the entries that were held before it, and their acknowledgements', (t) => {
  const held = new HeldWrites(readyOf([entry(2, 2)], [acknowledgement('n2', 2, 2)]));
  const snapshot = { index: 9, term: 3, configuration: initialConfiguration(['n1', 'n2', 'n3']) };
  held.add({ ...readyOf([entry(10, 3)], [acknowledgement('n3', 3, 10)]), snapshot });
  const { entries, messagesAfterPersist } = held.ready();
  t.deepEqual(entries, [entry(10, 3)]);
  t.deepEqual(messagesAfterPersist, [acknowledgement('n3', 3, 10)]);
});
