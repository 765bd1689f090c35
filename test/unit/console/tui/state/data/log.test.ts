/** The tail that a controller keeps of its log, and the console that follows it. */
import test from 'ava';
import { logBytesMax } from '../../../../../../console/tui/state/limits.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import { systemClock } from '../../../../../../node/member/clock.js';
import { OperationLog } from '../../../../../../node/server/cluster/operations/log.js';
import { Log } from '../../../../../../node/server/log/index.js';
import { LogTail, tailBytesMax, tailLineBytesMax } from '../../../../../../node/server/log/tail.js';
import { restoreOperation } from '../../../../../system/restore/operation.js';
import { answerOf, healthyState, keys, stateAfter } from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

function logged(tail: LogTail, messages: readonly string[], fields = {}): LogTail {
  for (const message of messages) tail.add({ at: 0, level: 'info', message, by: {}, fields });
  return tail;
}

function polled(state: State, tail: LogTail, node = 'n1'): State {
  const params = { after: state.log.after };
  return stateAfter(
    state,
    answerOf('log.tail', { verb: 'log.tail', node, params }, { ...tail.read(params), level: 'info' }),
  );
}

const following = (): State => stateAfter(healthyState(), ...keys('L'));
const flood = Array.from({ length: 100 }, () => '日本 "語" '.repeat(300));

test('the tail of a log is limited in bytes, for each line and in all', (t) => {
  const { lines } = logged(new LogTail(1), flood).read({});
  t.is(lines.at(-1)?.sequence, flood.length);
  t.true(Buffer.byteLength(JSON.stringify(lines)) <= tailBytesMax + 1);
  t.true(lines.every(({ text }) => Buffer.byteLength(text) <= tailLineBytesMax && !text.includes('\uFFFD')));
});

test('the tail of a log contains no secrets', (t) => {
  const { lines } = logged(new LogTail(1), ['cannot reach nats://bob:hunter2@a'], { token: 'hunter2' }).read({});
  t.is(lines[0]?.text, 'cannot reach nats://[hidden]@a token=[hidden]');
});

test('the console shows each line once, marks a restart, and ignores the answer of another controller', (t) => {
  const tail = logged(new LogTail(1), ['one']);
  const first = polled(following(), tail);
  const second = polled(polled(first, logged(tail, ['two'])), logged(new LogTail(7), ['other']), 'n2');
  const restarted = polled(second, logged(new LogTail(2), ['three']));
  t.deepEqual(
    restarted.log.rows.map(({ text }) => text),
    ['three', '(n1 has restarted)', 'two', 'one'],
  );
});

test('the console marks the lines that it has missed, and limits those that it keeps', (t) => {
  const tail = new LogTail(1);
  let state = following();
  for (let poll = 0; poll < 12; poll += 1) state = polled(state, logged(tail, flood));
  const text = state.log.rows.map((row) => row.text).join('');
  t.regex(text, /\(\d+ lines not kept in memory\)/u);
  t.true(Buffer.byteLength(text) <= logBytesMax);
});

test('at 80 columns, each row about an operation shows what has changed', (t) => {
  const log = new Log({ clock: systemClock, write: () => undefined });
  log.describe(() => ({ term: 2 }));
  const operations = new OperationLog(log);
  const operation = restoreOperation('a'.repeat(32), 'b'.repeat(64), 'running');
  for (const state of ['pending', 'running', 'done'] as const)
    operations.note({ ...operation, steps: operation.steps.map((step) => ({ ...step, state })) });
  operations.note({ ...operation, state: 'done' });
  t.regex(
    frameOf(polled(following(), log.tail)),
    /workflow=restore state=done.*\n.*stepState=done.*\n.*stepState=running.*\n.*workflow=restore state=running/,
  );
  t.regex(log.tail.read({}).lines[0]?.text ?? '', /term=2 operationId=a{32}$/);
});
