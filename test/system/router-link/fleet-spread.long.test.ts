/** A large fleet returns to NATS evenly, and a small one at once. */
import test from 'ava';
import { connectRouterWith } from '../../../messaging/clients/router/client.js';
import { FleetSpread } from '../../../messaging/clients/router/connection/backoff.js';
import { type ConnectionOptions, openConnection } from '../../../messaging/nats/connection.js';
import { startCluster } from '../../support/cluster.js';
import { createFleet, fleetRouterId } from '../../support/fleet.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

function spreadOf(periodMs: number | undefined, drawn: number, nowMs = 0): FleetSpread {
  const spread = new FleetSpread({ now: () => nowMs, random: () => drawn });
  spread.agree(periodMs);
  return spread;
}

test('whenever the server returns, as many routers arrive in each second', (t) => {
  for (const nowMs of [0, 1_234, 86_400_001]) {
    const waits = Array.from({ length: 4_000 }, (_, at) => spreadOf(4_000, (at + 0.5) / 4_000, nowMs).untilTurnMs());
    const bySecond = Object.values(Object.groupBy(waits, (ms) => Math.floor(ms / 1_000)));
    t.deepEqual(
      bySecond.map((each) => each?.length),
      [1_000, 1_000, 1_000, 1_000],
    );
  }
});

test('a router pauses only when each of its servers has failed', (t) => {
  const pauses = [0, 1, 2, 3, 4, 5, 6].map((failures) => spreadOf(4_000, 0.25).pauseMs(failures, 3));
  t.deepEqual(pauses, [0, 0, 0, 3_000, 0, 0, 3_000]);
});

test('no answer of a controller keeps a router away for long', (t) => {
  t.deepEqual(
    [undefined, 0, -5, 1e12].map((periodMs) => spreadOf(periodMs, 0).untilTurnMs()),
    [0, 0, 0, 10_000],
  );
});

for (const [routers, isSpread] of [
  [5, false],
  [200, true],
] as const)
  test(`with ${routers} of 250 routers recently online, attempts to reconnect are ${isSpread ? '' : 'not '}spread`, async (t) => {
    const cluster = await startCluster({ standalone: true });
    const ids = Array.from({ length: 250 }, (_, number) => fleetRouterId(number));
    await Promise.all(ids.map((id) => cluster.api.request('model.create', { kind: 'router', id, name: id, spec: {} })));
    const others = createFleet({ cluster: cluster.name, servers: [cluster.natsUrl], routers, scope: 'own' });
    await others.start(60_000);
    await others.end();
    const attempts: { readonly hasPaused: boolean; readonly makesTrials: boolean | undefined }[] = [];
    function open(options: ConnectionOptions) {
      function pauseMs(servers: number): number {
        const ms = options.pauseMs?.(servers) ?? 0;
        attempts.push({ hasPaused: ms > 0, makesTrials: options.explainsFailures?.() });
        return ms;
      }
      return openConnection({ ...options, pauseMs });
    }
    const place = { cluster: cluster.name, servers: [cluster.natsUrl], dataDirectory: temporaryDirectory('router') };
    const router = await connectRouterWith(open, { ...place, id: fleetRouterId(249) });
    for (let outages = 0; outages < 2; outages += 1) {
      await router.whenLive();
      attempts.length = 0;
      await cluster.nats.kill();
      await eventually(() => attempts.length >= 2, { what: 'two attempts' });
      t.deepEqual(
        attempts.slice(0, 2),
        [false, isSpread].map((hasPaused) => ({ hasPaused, makesTrials: !isSpread })),
      );
      await cluster.nats.restart();
    }
    await router.whenLive();
    await router.close();
    await cluster.end();
  });
