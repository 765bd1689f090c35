/** Tests how long a removal waits for a member that does not answer. Silence before the removal counts too. */
import test from 'ava';
import type { Work } from '../../../../node/workflows/definition.js';
import { awayConfirmMs, untilItKnows } from '../../../../node/workflows/remove.js';

/** Returns how long the verification waits from time 0. `heardAt` is the time of the member's last status, or null. */
async function waitedMs(heardAt: number | null, leaderStartedAt: number): Promise<number> {
  let now = 0;
  const statuses = {
    leader: () => ({ ageMs: 0, status: { startedAt: leaderStartedAt } }),
    gone: () => (heardAt === null ? undefined : { ageMs: now - heardAt }),
  };
  const actions = {
    now: () => now,
    leadership: () => ({ leader: 'leader' }),
    status: (id: keyof typeof statuses) => statuses[id](),
    knowsRemoved: async () => 'away',
  };
  const pause = async (): Promise<void> => {
    now += 100;
  };
  // The verification uses no other member of `Work`.
  await untilItKnows({ actions, pause, checkpoint: () => {}, say: async () => {} } as unknown as Work, 'gone');
  return now;
}

test('a removal waits until the member has been silent for long enough, and no longer', async (t) => {
  t.is(await waitedMs(-60_000, -90_000), 0);
  t.is(await waitedMs(-1_000, -90_000), awayConfirmMs - 1_000);
  t.is(await waitedMs(null, -90_000), 0);
  t.is(await waitedMs(null, -500), awayConfirmMs - 500);
});
