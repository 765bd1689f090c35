/** Runs many etcd watchers in one process, each on a connection of its own, and notes when each has parsed a value. */
import { machineMs } from '../../support/fleet.js';
import { watchAll } from '../etcd.js';

const [count = '0', ...urls] = process.argv.slice(2);
const watchers = Number(count);
let times: number[] = [];

/** Records the arrival of a response, and sends all arrival times to the parent once every watcher has received one. */
function heard(answer: Buffer): void {
  const start = answer.indexOf('{"kind"');
  if (start >= 0) JSON.parse(answer.toString('utf8', start));
  times.push(machineMs());
  if (times.length < watchers) return;
  process.send?.(times);
  times = [];
}

for (let number = 0; number < watchers; number += 1) watchAll(urls[number % urls.length] ?? '', heard);
process.on('disconnect', () => process.exit());
