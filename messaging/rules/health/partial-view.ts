/** The view through one NATS server of several is never taken for the whole. Pure. */
import { type ClusterFacts, withoutSilent } from './members.js';
import { statusesOf } from './places.js';
import type { Reason } from './reason.js';
import { behindLostRoute } from './route-reasons.js';
import { serverOfMember } from './routes.js';

/** The reasons whose advice starts or gives up a controller. */
const aboutSilence = ['no-quorum', 'member-silent', 'no-cluster', 'nobody-heard', 'all-silent'];

/** Whether the silent controller `id`, or any if it is null, may run on a server that the observer has not asked. */
export function isViewPartial(facts: ClusterFacts, id: string | null): boolean {
  const [own, second] = facts.connection.serversViewed ?? [];
  if (own === undefined || second !== undefined) return false;
  const statuses = statusesOf(facts);
  const server = id === null ? undefined : serverOfMember(statuses, id);
  // A controller that is heard on the same server proves the route to it.
  return (
    server === undefined ||
    (server !== own && !statusesOf(withoutSilent(facts)).some(({ node }) => serverOfMember(statuses, node) === server))
  );
}

/** Says so once, before the first such advice. */
export function withPartialView(facts: ClusterFacts, reasons: readonly Reason[]): readonly Reason[] {
  const first = reasons.find(
    ({ code, node }) =>
      aboutSilence.includes(code) &&
      isViewPartial(facts, node) &&
      (node === null || behindLostRoute(facts, node) === null),
  );
  const caution = 'This view is through one NATS server of several, so first check the process on its machine.';
  return reasons.map((each) => (each === first ? { ...each, remedy: `${caution} ${each.remedy}` } : each));
}
