/** Tests the store of past events: queries, pruning, and that losing its file is harmless. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { HistoryKind } from '../../../../messaging/wire/history-kinds.js';
import { type HistoryRow, HistoryStore } from '../../../../node/storage/index.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const row = (at: number, kind: HistoryKind = 'election'): HistoryRow => {
  const id = `${kind}-${at}`;
  return { key: id, at, id, kind, body: `{"id":"${id}"}` };
};
const all = { since: 0, until: 1e9, kinds: ['election', 'router'] as const, limit: 100 };
const file = (): string => path.join(temporaryDirectory('history'), 'history.db');
const timesOf = (store: HistoryStore) => store.page(all).map(({ at }) => at);

test('a duplicate event is stored once, and pages list events newest first', (t) => {
  const store = new HistoryStore(file(), 'test');
  store.add([row(3), row(1), row(2)]);
  store.add([row(2), row(4, 'router')]);
  t.deepEqual(timesOf(store), [4, 3, 2, 1]);
  t.deepEqual(
    store.page({ ...all, since: 1, until: 3 }).map(({ at }) => at),
    [2, 1],
  );
  t.deepEqual(
    store.page({ ...all, kinds: ['election'], before: row(3), limit: 1 }).map(({ at }) => at),
    [2],
  );
  store.close();
});

test('pruning drops the oldest events first, and router events do not displace an election', (t) => {
  const store = new HistoryStore(file(), 'test');
  store.add([row(1), row(5), ...Array.from({ length: 20 }, (_, at) => row(100 + at, 'router'))]);
  store.prune({ oldest: 2, eventsMax: 8 }, 1_000);
  t.deepEqual(timesOf(store), [119, 118, 117, 116, 5]);
  t.is(store.oldest(), 5);
  store.close();
});

test('the event history starts empty if its file is damaged or belongs to another cluster', (t) => {
  const name = file();
  const open = (cluster = 'test'): HistoryStore => new HistoryStore(name, cluster);
  const first = open();
  first.add([row(1)]);
  first.close();
  const again = open();
  t.is(again.id, first.id);
  t.deepEqual(timesOf(again), [1]);
  again.close();
  const other = open('other');
  t.deepEqual(timesOf(other), []);
  t.not(other.id, first.id);
  other.close();
  writeFileSync(name, 'this is no database, however long it is'.repeat(1_000));
  const anew = open();
  t.deepEqual(timesOf(anew), []);
  anew.add([row(7)]);
  t.deepEqual(timesOf(anew), [7]);
  anew.close();
});

test('large events are read and kept up to a number of bytes', (t) => {
  const store = new HistoryStore(file(), 'test');
  store.add(Array.from({ length: 100 }, (_, at) => ({ ...row(at), body: '€'.repeat(10_000) })));
  t.is(store.page({ ...all, bytesMax: 100_000 }).length, 4);
  while (store.prune({ oldest: 0, eventsMax: 1_000, bytesMax: 1_100_000 }, 10));
  t.deepEqual([timesOf(store).length, store.oldest()], [30, 70]);
  store.close();
});
