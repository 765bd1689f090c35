/** How long `quorate router --dry-run` waits for the current model. */
import test from 'ava';
import { awaitModel } from '../../../../console/inspect/agent-preview.js';
import type { RouterPhase } from '../../../../messaging/index.js';

async function secondsWaited(phaseAt: (seconds: number) => RouterPhase, timeoutMs?: number): Promise<number> {
  let nowMs = 0;
  const client = { phase: phaseAt(0) };
  const after = (delayMs: number, call: () => void): void => {
    nowMs += delayMs;
    client.phase = phaseAt(nowMs / 1_000);
    call();
  };
  await awaitModel(client, {
    timeoutMs,
    signal: new AbortController().signal,
    clock: { monotonicMs: () => nowMs, after },
  });
  return Math.round(nowMs / 1_000);
}

test('a dry run waits while the model loads, or as long as --timeout says', async (t) => {
  t.is(await secondsWaited((at) => (at < 90 ? 'syncing' : 'live')), 90);
  t.is(await secondsWaited(() => 'disconnected'), 15);
  t.is(await secondsWaited((at) => (at < 10 ? 'disconnected' : 'greeting')), 25);
  t.is(await secondsWaited(() => 'syncing'), 600);
  t.is(await secondsWaited(() => 'disconnected', 40_000), 40);
});
