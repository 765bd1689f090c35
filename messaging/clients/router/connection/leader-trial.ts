/** Finds out whether the leader of the router's own cluster answers over a connection. */
import { parseOrUndefined } from '../../../util/try-or.js';
import { controllersMax, leadershipAnswerSchema } from '../../../wire/schemas/router.js';
import type { Origin } from '../sync/endpoints.js';
import { senderOf, strangerRule } from '../sync/endpoints.js';

/**
 * - `none`: controllers of the router's cluster answer, but no leader does.
 * - `unknown`: none of them answers, or one answers without naming its cluster and its leader.
 */
export type LeaderContact = { readonly leader: string } | 'none' | 'unknown';

/** Asks one controller, or any, who leads. Resolves to null if no answer arrives. */
export type AskLeadership = (controller: string | undefined) => Promise<Uint8Array | null>;

/**
 * Only the leader's own answer counts, because a follower may hear a leader that this connection does not. Each controller is
 * asked by its id: while a route drops bytes, NATS still sends some of the requests for any controller into it.
 */
export function findLeader(ask: AskLeadership, controllers: readonly string[], origin: Origin): Promise<LeaderContact> {
  const { promise, resolve, reject } = Promise.withResolvers<LeaderContact>();
  const asked = new Set<string | undefined>();
  let without: 'none' | 'unknown' | undefined;

  async function askOnce(controller: string | undefined): Promise<void> {
    if (asked.has(controller) || asked.size > controllersMax) return;
    asked.add(controller);
    const bytes = await ask(controller);
    if (bytes === null) return;
    const { data } = leadershipAnswerSchema.safeParse(parseOrUndefined(Buffer.from(bytes).toString()));
    const sender = senderOf(data?.by);
    if (data === undefined || sender === undefined) without = 'unknown';
    else if (strangerRule(origin, sender) === null) {
      without ??= 'none';
      if (data.leader === data.controller) resolve({ leader: data.leader });
      else if (data.leader !== null) await askOnce(data.leader);
    }
  }

  Promise.all([undefined, ...controllers].map(askOnce)).then(() => resolve(without ?? 'unknown'), reject);
  return promise;
}
