import test from 'ava';
import { LinkQuality } from '../../../../../../messaging/clients/router/connection/link-quality.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

const links: readonly (readonly [string, number[], congestedMs: number, timeouts: number[]])[] = [
  ['a fast link', [20], 0, [3_000]],
  ['a fast link to a server that was busy', [2_000, 20], 0, [3_000]],
  ['a slow link', [1_200], 0, [14_400, 14_400, 14_400]],
  ['a link that has become slow', [20, 600, 600, 600], 0, [7_200, 7_200, 7_200]],
  ['a link that is full for a while', [20], 20_000, [3_000, 15_000, 15_000, 15_000]],
  ['a link that stays full', [20], Infinity, [3_000, ...Array(22).fill(15_000)]],
];
for (const [what, [first = 0, ...later], congestedMs, expected] of links)
  test(`the attempts of a failing trial connection over ${what}`, async (t) => {
    const clock = new ManualClock();
    const quality = new LinkQuality(clock, () => {});
    quality.connected(first);
    for (const ms of later) quality.forWatchdog.onRoundTrip(ms);
    const timeouts: number[] = [];
    const attempt = async (timeoutMs: number) => {
      timeouts.push(timeoutMs);
      clock.advance(timeoutMs);
      if (clock.now() < congestedMs) quality.forWatchdog.onCongested();
      return false;
    };
    t.false(await quality.succeeds(attempt));
    t.deepEqual(timeouts, expected);
  });
