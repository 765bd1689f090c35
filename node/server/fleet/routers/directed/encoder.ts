/** Encodes steps as the JSON of `PartChange`. A step is serialised once for all the routers that receive it. */

import { sizedCache } from '../../../../../messaging/util/caches.js';
import type { PartChange } from '../../../../../messaging/wire/schemas/directed.js';
import { serviceLimits as limits } from '../limits.js';
import type { LinkedStep, Step } from './part-log.js';

interface Encoded {
  /** The JSON without its opening brace, and without `previousIndex`. */
  readonly rest: string;
  readonly bytes: number;
}

/** Room for `previousIndex` in each change. */
const linkBytes = 40;

export class StepEncoder {
  readonly #kept = sizedCache<Step, Encoded>(limits.changesCacheBytes, ({ bytes }) => bytes);

  /** Encodes as many steps as fit into a message, separated by commas. `through` is the index of the last of them. */
  take(
    steps: Iterable<LinkedStep>,
    bytesMax = Infinity,
  ): { readonly text: string; readonly through: number; readonly more: boolean } {
    const texts: string[] = [];
    let total = 0;
    let through = 0;
    for (const { step, previousIndex } of steps) {
      const { rest, bytes } = this.#kept.get(step) ?? this.#encode(step);
      total += bytes + linkBytes;
      if (texts.length > 0 && total > Math.min(bytesMax, limits.replyBytesMax))
        return { text: texts.join(','), through, more: true };
      texts.push(`{"previousIndex":${previousIndex},${rest}`);
      through = step.position.index;
    }
    return { text: texts.join(','), through, more: false };
  }

  #encode(step: Step): Encoded {
    const { position, history, previousHistory, routers, delta } = step;
    const isSent = delta !== null && fitsMessage(delta);
    const change: Omit<PartChange, 'previousIndex'> = {
      position,
      history,
      previousHistory,
      reportAfterMs: reportAfterMs(routers),
      ...(isSent ? { put: delta.put, removed: delta.removed } : { put: [], removed: [], fetch: true }),
    };
    const rest = JSON.stringify(change).slice(1);
    const encoded = { rest, bytes: Buffer.byteLength(rest) };
    this.#kept.set(step, encoded);
    return encoded;
  }
}

/** The reports of many routers would compete with the deliveries to the rest, and with the leader's heartbeats. */
function reportAfterMs(routers: number): number | undefined {
  return routers < limits.largeFleetMin ? undefined : Math.round((1_000 * routers) / limits.reportsPerSecond);
}

/** Stops at the limit, because a thousand large configs would take long to serialise. A single entity always fits. */
export function fitsMessage({ put, removed }: Pick<PartChange, 'put' | 'removed'>): boolean {
  if (put.length + removed.length <= 1) return true;
  let bytes = 0;
  return [...put, removed].every((each) => {
    bytes += Buffer.byteLength(JSON.stringify(each)) + 1;
    return bytes <= limits.replyBytesMax;
  });
}
