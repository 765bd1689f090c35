/**
 * Steps shared by a migration and a rollback. The same model continues on a new timeline, with the other index type.
 * Writes are paused only around the switch itself (the operation's record pauses them, see `pausesWrites`). The switch
 * records a mapping from the old position to the new one, which lets routers keep their model; they are verified
 * afterwards. If the controller stops at any step, it restarts in its old or its new mode, and the operation continues.
 */

import { formatCount, plural, someNames } from '../../../messaging/util/words.js';
import { formatPosition, type IndexType } from '../../../messaging/wire/position.js';
import type { RoutersArrived } from '../actions.js';
import { leftBehindBy } from '../checks/mode.js';
import type { NoReturn, Step, Verification } from '../definition.js';
import { resumeWrites as resumeAfterRestore } from '../restore.js';
import type { Progress } from './progress.js';
import { failed, pollIntervalMs, waitUntil } from './waits.js';

export { pauseWrites } from '../restore.js';

/**
 * Time limit for publishing all changes. They are published as soon as they are applied, so a timeout means that NATS
 * is not reachable.
 */
export const publishedMaxMs = 30_000;
/** The step waits this long for routers; the verification checks slower ones later. */
export const followMaxMs = 10_000;
/**
 * After this time without any progress, the verification stops waiting for the remaining routers. The limit is long, because
 * there may be thousands of routers on busy machines.
 */
export const arrivedStillMaxMs = 120_000;
/** The polling interval grows with the number of routers, because each poll takes time. */
export function arrivedPollMs(routers: number): number {
  return Math.max(pollIntervalMs, routers / 40);
}
const namedMax = 5;

const exchanged: NoReturn = {
  because: 'the model is being switched to the other index type, on a new timeline',
  instead:
    'Wait until the operation ends. To go back, use `quorate migrate --rollback`; after a rollback, `quorate migrate`.',
};

export const resumeWrites: Step = { ...resumeAfterRestore, noReturn: exchanged };

export function lastIndex(indexType: IndexType): Step {
  return {
    name: `last-${indexType}-index`,
    title: () => `Publish all changes up to the last ${indexType} index`,
    run: async (work) => {
      const { actions } = work;
      await waitUntil(work, {
        forMs: publishedMaxMs,
        until: async () => (await actions.allPublished()) || 'some changes are not published yet',
        otherwise: (last) => failed(last, 'Check the connection to NATS.'),
      });
      return `the last one is ${formatPosition(actions.position())}`;
    },
  };
}

export function switchTo(indexType: IndexType, title: string): Step {
  return {
    name: `count-by-${indexType}`,
    title: () => title,
    noReturn: exchanged,
    run: async (work) => {
      const { actions } = work;
      if (actions.position().indexType !== indexType) {
        await work.recheck(`count-by-${indexType}`);
        await actions.changeMode(indexType);
        work.checkpoint();
      }
      return `the model continues at ${formatPosition(actions.position())}, timeline ${actions.position().timeline.id}`;
    },
  };
}

export const routersFollow: Step = {
  name: 'routers-follow',
  title: () => 'Wait until the connected routers have the model on the new timeline',
  noReturn: exchanged,
  run: async (work) => {
    let seen = await work.actions.routersArrived(leftBehindBy(work.parameters));
    await waitUntil(work, {
      forMs: followMaxMs,
      everyMs: () => arrivedPollMs(seen.connected),
      until: async () => {
        seen = await work.actions.routersArrived(leftBehindBy(work.parameters));
        return seen.verified === seen.connected || inWords(seen);
      },
      otherwise: 'continue',
    });
    return inWords(seen);
  },
};

export const routersArrived: Verification = {
  name: 'routers-arrived',
  title: () => 'Each connected router is on the new timeline, with the same model hash',
  run: async (work) => {
    let seen: RoutersArrived | undefined;
    await waitUntil(work, {
      forMs: arrivedStillMaxMs,
      everyMs: () => arrivedPollMs(seen?.connected ?? 0),
      progress: () => (seen === undefined ? {} : progressOf(seen)),
      until: async () => {
        seen = await work.actions.routersArrived(leftBehindBy(work.parameters));
        if (!seen.heardAll && seen.verified === seen.connected)
          return 'listening for routers that were connected before this controller started';
        return (seen.verified === seen.connected && seen.different.length === 0) || inWords(seen);
      },
      otherwise: (last, why) =>
        failed(
          `not all routers are on the new timeline, and ${why}: ${last}`,
          'They retry automatically; check them with `quorate routers`. If a router has a different model, stop it, move model.json out of its data directory, and start it again.',
        ),
    });
    return seen === undefined ? '' : inWords(seen);
  },
};

function progressOf({ heardAll, connected, arrived, verified, loadedBytes }: RoutersArrived): Progress {
  return { counters: { ...loadedBytes, 'all routers': connected + arrived + verified }, isWorking: !heardAll };
}

function inWords({ connected, arrived, verified, waitingFor, different }: RoutersArrived): string {
  if (connected === 0) return 'no router is connected';
  const said = `${formatCount(verified)} of ${plural(connected, 'connected router')} ${connected === 1 ? 'has' : 'have'} the same model`;
  if (verified === connected) return said;
  const open = `${said} (${formatCount(arrived)} on the new timeline), not yet: ${someNames(waitingFor, namedMax)}`;
  return different.length === 0 ? open : `${open}; a different model is on ${different.slice(0, namedMax).join(', ')}`;
}
