/** Warns before the certificates of the NATS servers, or their authority, expire. */

import { dayMs } from '../../../util/time-units.js';
import { inOrder, plural } from '../../../util/words.js';
import type { Reason } from '../word/reason.js';
import { renewalRemedy } from '../word/remedies.js';
import { certificateWarnDays } from './limits.js';
import type { ClusterFacts } from './members.js';
import { natsServersOf, serverReportsOf } from './nats-servers.js';
import { deploymentOf, statusesOf } from './places.js';

/** The time on the controllers. The clock that is furthest ahead is the first to refuse a certificate. */
export function clusterTime(facts: ClusterFacts): number {
  return Math.max(...statusesOf(facts).map(({ at }) => at));
}

/** The nearest whole number of days; negative as soon as the time has passed. */
export function daysUntil(at: number, now: number): number {
  return at < now ? Math.floor((at - now) / dayMs) : Math.round((at - now) / dayMs);
}

export const isExpiring = (at: number, now: number): boolean => at - now <= certificateWarnDays * dayMs;
export const dateOf = (at: number): string => new Date(at).toISOString().slice(0, 10);

/** For example `expires in 2 days, on 2031-05-04`. */
export function expiryInWords(at: number, now: number, verb = 'expires'): string {
  if (at < now) return `expired on ${dateOf(at)}`;
  return `${verb} in ${at - now < dayMs ? 'less than a day' : plural(daysUntil(at, now), 'day')}, on ${dateOf(at)}`;
}

export function certificateReasons(facts: ClusterFacts): readonly Reason[] {
  const now = clusterTime(facts);
  // Each controller has its own copy of the authority, so all reports count.
  const authorityAt = Math.min(...serverReportsOf(facts).flatMap(({ authorityExpiresAt }) => authorityExpiresAt ?? []));
  const isAuthorityDue = isExpiring(authorityAt, now);
  const remedy = renewalRemedy(deploymentOf(facts)?.platform, isAuthorityDue ? 'authority' : 'certificate');
  const reason = (code: string, subject: string, at: number, verb?: string): Reason => {
    const sentence = `${subject} ${expiryInWords(at, now, verb)}.`;
    return { code, level: at < now ? 'bad' : 'warn', sentence, remedy, node: null };
  };
  const due = natsServersOf(facts).flatMap(({ address, certificateExpiresAt: at }) =>
    at !== undefined && isExpiring(at, now) ? { address, at } : [],
  );
  const ofServers = [...Map.groupBy(due, ({ at }) => dateOf(at)).values()].map((group) => {
    const names = inOrder(group.map(({ address }) => address));
    const first = Math.min(...group.map(({ at }) => at));
    return group.length === 1
      ? reason('certificate-expires', `The certificate of NATS server ${names}`, first)
      : reason('certificate-expires', `The certificates of NATS servers ${names}`, first, 'expire');
  });
  if (!isAuthorityDue) return ofServers;
  return [reason('authority-expires', 'The certificate authority of the NATS servers', authorityAt), ...ofServers];
}
