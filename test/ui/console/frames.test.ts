/** The console draws at most thirty frames in any second, whatever messages and keys arrive. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { paceFrames } from '../../../console/tui/screens/frames.js';
import { eventually } from '../../support/wait.js';

const framesPerSecondMax = 30;

for (const keyEveryMs of [1, 34, 40, 48, 55, 70, 100, 1_000]) {
  test(`with a key every ${keyEveryMs} ms and a flood of events, events are drawn at no more than 30 frames a second`, async (t) => {
    const drawn: { readonly at: number; readonly why: string }[] = [];
    const frames = paceFrames((why) => drawn.push({ at: performance.now(), why }));
    const timers = [setInterval(frames.heard, 1), setInterval(frames.acted, keyEveryMs)];
    await sleep(2_500);
    for (const timer of timers) clearInterval(timer);
    frames.stop();
    for (const [index, { at }] of drawn.entries()) {
      const within = drawn.slice(index).filter((each) => each.at - at < 1_000).length;
      t.true(within <= framesPerSecondMax + 1, `${within} frames in a second`);
    }
    t.true(drawn.filter(({ why }) => why === 'heard').length > 1);
  });
}

test('a key is drawn at once while events wait, and a key right after it gets a frame of its own', async (t) => {
  const drawn: string[] = [];
  const frames = paceFrames((why) => drawn.push(why));
  t.teardown(frames.stop);
  frames.heard();
  frames.acted();
  t.deepEqual(drawn, ['heard'], 'one frame shows the key and the events');
  frames.acted();
  await eventually(() => drawn.length > 1, { what: 'the frame of the second key' });
  t.deepEqual(drawn, ['heard', 'acted']);
});

test('one message draws one frame, and an idle console draws no more', async (t) => {
  let drawn = 0;
  const frames = paceFrames(() => (drawn += 1));
  t.teardown(frames.stop);
  frames.heard();
  await sleep(400);
  t.is(drawn, 1);
});
