/** The demo without the console: prints a status line each second, and the events in between. */

import { setTimeout as sleep } from 'node:timers/promises';
import { endOf } from '../../messaging/testing/process.js';
import { wallTime } from '../../messaging/util/steady-time.js';
import { allRouters } from '../client/read-routers.js';
import { eventLine } from '../inspect/events.js';
import { formatClock } from '../presentation/format.js';
import { glyphs } from '../presentation/tones.js';
import { followCluster } from '../session/cluster-view.js';
import type { Output } from '../terminal/output.js';
import type { RunningDemo } from './start.js';

export interface HeadlessOptions extends RunningDemo {
  readonly out: Output;
  readonly cluster: string;
  readonly signal: AbortSignal;
}

const everyMs = 1_000;

export async function showHeadless(options: HeadlessOptions): Promise<void> {
  const { out, client, connection, cluster, signal } = options;
  const stopEvents = client.watchEvents((event) => {
    if (out.json) out.printJsonLine({ type: 'event', event });
    else out.print(eventLine(out, event));
  });
  for (const child of [options.nats.child, ...options.controllers.values(), ...options.routers.values()])
    void endOf(child).then((sentence) => signal.aborted || out.warn(`${sentence}; its log is ${child.logFile}`));
  const follower = await followCluster(client, connection, cluster);
  while (!signal.aborted) {
    const { facts, health } = follower.view();
    const routers = await allRouters(client, {}, { timeoutMs: everyMs, signal })
      .then((all) => ({
        known: all.length,
        online: all.filter((each) => each.online).length,
        inSync: all.filter((each) => each.online && each.inSync).length,
      }))
      .catch(() => null);
    if (signal.aborted) break;
    const controllers = [...facts.nodes.values()].map((record) => record.status);
    if (out.json) out.printJsonLine({ type: 'status', at: wallTime(facts), health, routers, controllers });
    else
      out.print(
        `${out.style('dim', formatClock(wallTime(facts)))}  ${glyphs[health.level]} ${health.sentence}; ${routers === null ? 'routers unknown' : `${routers.inSync} of ${routers.known} routers in sync`}`,
      );
    await sleep(everyMs, undefined, { signal }).catch(() => undefined);
  }
  follower.stop();
  stopEvents();
}
