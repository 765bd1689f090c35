/**
 * Decides when to draw, at no more than thirty frames a second. A key press is drawn at once, unless the previous key
 * was drawn less than a thirtieth of a second ago. Data from the cluster is drawn a tenth of a second after the last
 * frame, or together with a key press that comes shortly before that time.
 */
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { frameMs, keyFrameMs } from '../../state/limits.js';
import type { State } from '../../state/state.js';

/** Whether `next` needs a frame. If only time has passed, it does so when the clock on the screen shows another second. */
export function needsFrame(drawn: State, next: State): boolean {
  const secondOf = (state: State): number => Math.floor(wallTime(state) / 1_000);
  const before: Readonly<Record<string, unknown>> = { ...drawn, now: next.now, wallOffsetMs: next.wallOffsetMs };
  return secondOf(drawn) !== secondOf(next) || Object.entries(next).some(([name, value]) => before[name] !== value);
}

export interface Frames {
  readonly heard: () => void;
  readonly acted: () => void;
  readonly stop: () => void;
}

type Why = 'heard' | 'acted';

/**
 * Pending data is drawn with a key press if it is due within this time. It is somewhat longer than the time between two
 * frames for keys, because timers fire with varying delays.
 */
const soonMs = 1.5 * keyFrameMs;

/**
 * @param draw draws a frame. With the reason `heard`, it must also draw the pending data from the cluster. It is never
 * called after `stop`, or synchronously from `heard`.
 */
export function paceFrames(draw: (why: Why) => void): Frames {
  const timers: Record<Why, NodeJS.Timeout | null> = { heard: null, acted: null };
  let drawnAt = Number.NEGATIVE_INFINITY;
  let actedAt = Number.NEGATIVE_INFINITY;
  let heardDueAt = 0;
  let stopped = false;

  function drawNow(why: Why): void {
    timers[why] = null;
    drawnAt = performance.now();
    if (why === 'acted') actedAt = drawnAt;
    const isForBoth = why === 'acted' && timers.heard !== null && heardDueAt <= drawnAt + soonMs;
    if (isForBoth) {
      clearTimeout(timers.heard ?? undefined);
      timers.heard = null;
    }
    draw(isForBoth ? 'heard' : why);
  }

  function drawIn(waitMs: number, why: Why): void {
    timers[why] = setTimeout(() => drawNow(why), Math.max(0, waitMs));
  }

  return {
    heard: () => {
      if (stopped || timers.heard !== null) return;
      heardDueAt = drawnAt + frameMs;
      drawIn(heardDueAt - performance.now(), 'heard');
    },
    acted: () => {
      if (stopped || timers.acted !== null) return;
      const waitMs = actedAt + keyFrameMs - performance.now();
      if (waitMs <= 0) drawNow('acted');
      else drawIn(waitMs, 'acted');
    },
    stop: () => {
      stopped = true;
      for (const timer of Object.values(timers)) if (timer !== null) clearTimeout(timer);
    },
  };
}
