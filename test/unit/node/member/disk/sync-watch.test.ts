/** Tests when a member moves its syncs off the main thread. */
import test from 'ava';
import { SyncWatch } from '../../../../../node/member/disk/sync-watch.js';
import { clockAt } from '../../../../support/context.js';

function prefersBackgroundAfter(...durationsMs: readonly number[]): boolean {
  const ignore = (): void => undefined;
  const watch = new SyncWatch({ clock: clockAt(() => 0), probe: undefined, changed: ignore, failed: ignore });
  for (const durationMs of durationsMs) watch.note(durationMs);
  return watch.prefersBackground;
}

test('syncs move off the main thread on a slow disk, but not for occasional slow syncs on a fast one', (t) => {
  t.false(prefersBackgroundAfter(1, 40, 1, 60, 30, 1));
  t.true(prefersBackgroundAfter(1, 30, 30, 30));
  t.true(prefersBackgroundAfter(100));
});

function watchWithTime() {
  const seen = { nowMs: 0, wasSlow: false, look: (): void => undefined };
  const every = (_everyMs: number, look: () => void) => {
    seen.look = look;
    return () => undefined;
  };
  const watch = new SyncWatch({
    clock: { ...clockAt(() => seen.nowMs), every },
    probe: undefined,
    changed: (isSlow) => {
      seen.wasSlow ||= isSlow;
    },
    failed: () => undefined,
  });
  return { seen, watch };
}

test('one long sync that blocked the process may be a pause, until a second slow one confirms it', (t) => {
  const { seen, watch } = watchWithTime();
  watch.note(1_800);
  t.false(seen.wasSlow);
  watch.note(150);
  t.true(seen.wasSlow);
});

for (const [looks, isSlow] of [
  [1, false],
  [6, true],
] as const)
  test(`a background sync of 1.5 s in which the process ran ${looks} times is ${isSlow ? 'slow' : 'a pause'}`, async (t) => {
    const { seen, watch } = watchWithTime();
    const sync = Promise.withResolvers<void>();
    const measured = watch.measure(sync.promise);
    for (let look = 0; look < looks; look += 1) {
      seen.nowMs += 1_500 / looks;
      seen.look();
    }
    sync.resolve();
    await measured;
    t.is(seen.wasSlow, isSlow);
  });
