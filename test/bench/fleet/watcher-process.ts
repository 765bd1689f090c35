/** Runs many etcd watchers in one process, each on a connection of its own, and notes when each has parsed a value. */
import { machineMs } from '../../support/fleet.js';
import { watch } from '../etcd.js';
import type { WatcherSettings } from './watchers.js';

process.once('message', ({ urls, watched }: WatcherSettings) => {
  // The first responses confirm the watches. After that, each round has one response for each watcher.
  let expected = watched.flat().length;
  let times: number[] = [];

  function heard(answer: Buffer): void {
    const start = answer.indexOf('{"kind"');
    if (start >= 0) JSON.parse(answer.toString('utf8', start));
    times.push(machineMs());
    if (times.length < expected) return;
    process.send?.(times);
    expected = watched.length;
    times = [];
  }

  for (const [number, keys] of watched.entries()) watch(urls[number % urls.length] ?? '', keys, heard);
});
process.on('disconnect', () => process.exit());
