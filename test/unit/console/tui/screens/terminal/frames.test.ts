/** The console draws at most thirty frames in any second, whatever messages and keys arrive. */
import { mock } from 'node:test';
import test from 'ava';
import { type Frames, paceFrames } from '../../../../../../console/tui/screens/terminal/frames.js';

const framesPerSecondMax = 30;

/** Calls `step` once in each simulated millisecond, and returns the frames that were drawn. */
function drawnIn(durationMs: number, step: (frames: Frames, nowMs: number) => void) {
  const drawn: { readonly at: number; readonly why: string }[] = [];
  let nowMs = 0;
  mock.timers.enable({ apis: ['setTimeout'] });
  mock.method(performance, 'now', () => nowMs);
  try {
    const frames = paceFrames((why) => drawn.push({ at: nowMs, why }));
    while (nowMs < durationMs) {
      step(frames, nowMs);
      nowMs += 1;
      mock.timers.tick(1);
    }
    return drawn;
  } finally {
    mock.reset();
  }
}

for (const keyEveryMs of [1, 34, 40, 48, 55, 70, 100, 1_000]) {
  test(`with a key every ${keyEveryMs} ms and a flood of events, events are drawn at no more than 30 frames a second`, (t) => {
    const drawn = drawnIn(2_500, (frames, nowMs) => {
      frames.heard();
      if (nowMs % keyEveryMs === 0) frames.acted();
    });
    for (const [index, { at }] of drawn.entries()) {
      const within = drawn.slice(index).filter((each) => each.at - at < 1_000).length;
      t.true(within <= framesPerSecondMax + 1, `${within} frames in a second`);
    }
    t.true(drawn.filter(({ why }) => why === 'heard').length > 1);
  });
}

test('a key is drawn at once while events wait, and a key right after it gets a frame of its own', (t) => {
  const drawn = drawnIn(400, (frames, nowMs) => {
    if (nowMs === 0) for (const call of [frames.heard, frames.acted, frames.acted]) call();
  });
  t.deepEqual(drawn[0], { at: 0, why: 'heard' }, 'one frame shows the key and the events');
  t.deepEqual(
    drawn.map(({ why }) => why),
    ['heard', 'acted'],
  );
});

test('one message draws one frame, and an idle console draws no more', (t) => {
  t.is(drawnIn(400, (frames, nowMs) => nowMs === 0 && frames.heard()).length, 1);
});
