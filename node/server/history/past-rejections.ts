/** The versions that routers have rejected, according to the history. A router forgets them when it restarts. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { RouterEvent } from '../../../messaging/wire/schemas/events.js';
import type { History } from './index.js';

export type PastRejection = NonNullable<RouterEvent['rejected']>[number] & {
  readonly router: string;
  /** In milliseconds since 1970. */
  readonly at: number;
};

const pageEvents = 1_000;
const pagesMax = 20;

/** Newest first. */
export async function pastRejections(history: Pick<History, 'page'>): Promise<readonly PastRejection[]> {
  const found: PastRejection[] = [];
  let oldest: { at: number; id: string } | undefined;
  for (let pages = 0, more = true; more && pages < pagesMax; pages += 1) {
    const read = history.page({ kinds: ['router'], before: { event: oldest }, limit: pageEvents });
    let page: ReturnType<typeof read>;
    while (page === undefined) page = await nextTurn().then(read);
    for (const event of page.events.filter((each) => each.namespace === 'router')) {
      const at = Date.parse(event.timestamp);
      oldest = { at, id: event.event_id };
      for (const each of event.rejected ?? []) found.push({ ...each, router: event.router_id, at });
    }
    more = page.more;
  }
  return found;
}
