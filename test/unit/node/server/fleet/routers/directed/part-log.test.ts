/** What directed delivery claims to know about a router's part, and the size of its messages. */
import test from 'ava';
import type { PartChange } from '../../../../../../../messaging/wire/schemas/directed.js';
import { StepEncoder } from '../../../../../../../node/server/fleet/routers/directed/encoder.js';
import { PartLog, type Step } from '../../../../../../../node/server/fleet/routers/directed/part-log.js';
import { serviceLimits } from '../../../../../../../node/server/fleet/routers/limits.js';
import { at, entityOf } from '../../../../../../ui/console/fixtures.js';

const { replyBytesMax } = serviceLimits;

/** A step with one entity of each size. Their characters take two bytes each. */
function stepAt(index: number, ...bytes: number[]): Step {
  const put = bytes.map((size) => entityOf('config', 'c', { spec: { data: 'é'.repeat(size / 2) } }));
  return { position: at(index), modelPreviousIndex: index - 1, routers: 1, delta: { put, removed: [] } };
}

function logOf(...steps: Step[]): PartLog {
  const log = new PartLog(at(10));
  for (const step of steps) log.add(step, ['edge']);
  log.advance(at(50), 0);
  return log;
}

function batchOf(log: PartLog, after: number) {
  const { text, through, more } = new StepEncoder().take(log.after('edge', after));
  return { changes: JSON.parse(`[${text}]`) as PartChange[], bytes: Buffer.byteLength(text), through, more };
}

test('a batch ends before its limit in bytes, and the next continues it', (t) => {
  const log = logOf(...[20, 30, 40].map((index) => stepAt(index, 0.4 * replyBytesMax)));
  t.like(batchOf(log, 10), { changes: [{ previousIndex: 10 }, { previousIndex: 20 }], through: 30, more: true });
  t.true(batchOf(log, 10).bytes <= replyBytesMax);
  t.like(batchOf(log, 30), { changes: [{ previousIndex: 30 }], through: 40, more: false });
});

test('a step that exceeds a message is fetched, unless it has only one entity', (t) => {
  const firstOf = (step: Step) => batchOf(logOf(step), 10).changes.map(({ fetch, put }) => [fetch, put.length]);
  t.deepEqual(firstOf(stepAt(20, 0.6 * replyBytesMax, 0.6 * replyBytesMax)), [[true, 0]]);
  t.deepEqual(firstOf(stepAt(20, 2 * replyBytesMax)), [[undefined, 1]]);
  t.deepEqual(firstOf({ ...stepAt(20), delta: null }), [[true, 0]]);
});

test("a router's position reaches to its next change, and not across unknown changes or timelines", (t) => {
  const log = logOf(stepAt(20), stepAt(30));
  const reached = () => [at(5), at(10), at(20), at(30), at(60), at(30, 2)].map((held) => log.reach('edge', held).index);
  t.deepEqual(reached(), [5, 19, 29, 50, 60, 30]);
  log.dropThrough(25);
  t.deepEqual(reached(), [5, 10, 29, 50, 60, 30]);
});

test('a router is untouched only by changes that the log knows, and that are not its own', (t) => {
  const log = logOf(stepAt(20));
  const isUntouched = (first: number, last: number, epoch = 1): boolean =>
    log.isUntouched('edge', { first: at(first, epoch), last: at(last, epoch), indexes: new Set([first, last]) });
  t.true(isUntouched(19, 21));
  for (const [first, last, epoch] of [
    [20, 21, 1],
    [19, 20, 1],
    [10, 11, 1],
    [50, 51, 1],
    [19, 21, 2],
  ] as const)
    t.false(isUntouched(first, last, epoch), `${first} to ${last} in epoch ${epoch}`);
});
