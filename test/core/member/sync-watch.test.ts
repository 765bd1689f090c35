/** Tests when a member moves its syncs off the main thread. */
import test from 'ava';
import { SyncWatch } from '../../../node/member/disk/sync-watch.js';
import { clockAt } from '../../support/context.js';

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
