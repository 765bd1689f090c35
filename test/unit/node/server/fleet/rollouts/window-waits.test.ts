/** When the leader takes a router to be waiting for its window. */
import test from 'ava';
import type { RouterVerdict } from '../../../../../../node/server/fleet/rollouts/command-changes.js';
import { WindowWaits } from '../../../../../../node/server/fleet/rollouts/window-waits.js';

const rejection = { kind: 'config', id: 'web', version: 2, reason: 'bad' };
const verdicts: Readonly<Record<string, RouterVerdict>> = {
  waiting: { state: 'waiting', until: 9, types: ['web'] },
  pending: { state: 'pending' },
  applied: { state: 'applied' },
  rejected: { state: 'rejected', final: true, rejection },
  unverified: { state: 'rejected', final: true, rejection: { ...rejection, unverified: true } },
};
const verdictNamed = (name = ''): RouterVerdict => verdicts[name] ?? { state: 'pending' };

/** Each sighting is what the router has said, and then any of `closed`, `offline` and `late`. */
const table: readonly [sightings: string, state: string, needsBakeTime?: true][] = [
  ['waiting closed', 'waiting'],
  // Its clock may differ from that of the leader.
  ['waiting', 'waiting'],
  ['pending closed', 'pending'],
  ['pending closed late', 'waiting'],
  ['pending closed offline', 'waiting'],
  ['pending late', 'pending'],
  ['waiting offline', 'pending'],
  ['rejected closed late', 'rejected'],
  ['applied closed offline', 'applied'],
  ['waiting closed, pending closed', 'waiting'],
  ['waiting closed, waiting offline', 'pending'],
  ['waiting closed, pending', 'pending', true],
  ['waiting closed, applied closed', 'applied', true],
];
for (const [sightings, state, needsBakeTime = false] of table)
  test(`${sightings}: ${state}`, (t) => {
    const waits = new WindowWaits();
    const states = sightings.split(', ').map((text, nowMs) => {
      const [said, ...words] = text.split(' ');
      const facts = { isOnline: !words.includes('offline'), isLate: words.includes('late') };
      const opensAt = words.includes('closed') ? 9 : undefined;
      return waits.verdictOn('a', { ...facts, opensAt, verdict: verdictNamed(said) }, nowMs).state;
    });
    t.deepEqual([states.at(-1), waits.takeWindowOpened(), waits.takeWindowOpened()], [state, needsBakeTime, false]);
  });

test('an illness counts as earlier only if it began during the wait, and has lasted', (t) => {
  for (const [sightings, expected] of [
    ['waiting ill, applied ill', true],
    ['waiting well, unverified ill', true],
    ['waiting well, applied ill', false],
    ['waiting well, rejected ill', false],
    ['waiting ill, waiting well, applied ill', false],
  ] as const) {
    const waits = new WindowWaits();
    const seen = sightings.split(', ').map((text) => text.split(' '));
    t.is(
      seen.map(([said, is]) => waits.wasIllBefore('a web', verdictNamed(said), is === 'well')).at(-1),
      expected,
      sightings,
    );
  }
});
