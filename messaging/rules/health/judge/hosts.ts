/** One row for the host of each controller. A value that no recent status gives is null. */

import { hostOf } from '../../../nats/address.js';
import type { NatsServerStatus, Place } from '../../../wire/schemas/hosts.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { lostRoutesOf, membersAt } from '../word/route-reasons.js';
import { clusterTime, daysUntil } from './certificates.js';
import { type ClusterFacts, type MemberRow, membersOf } from './members.js';
import { natsServersOf } from './nats-servers.js';
import { placeOf, statusesOf } from './places.js';
import { endsAt } from './routes.js';

export { placeOf };

export interface HostRow {
  readonly controller: string;
  readonly member: MemberRow;
  readonly host: string | null;
  readonly platform: NonNullable<Place['platform']> | null;
  readonly version: string | null;
  /** The server on this host, or else the one that the controller prefers. */
  readonly natsServer: NatsServerStatus | null;
  /** The running controllers to whose NATS servers the route is lost. */
  readonly noRouteTo: readonly string[];
  readonly freeBytes: number | null;
  /** Days until the certificate of that server expires; negative once it has expired. */
  readonly certificateDays: number | null;
  readonly authorityDays: number | null;
  /** `off` if no backups are scheduled. `ageMs` is null before the first backup. */
  readonly backup: { readonly ageMs: number | null; readonly failed: boolean } | 'off' | null;
}

export function hostsOf(facts: ClusterFacts): readonly HostRow[] {
  const servers = natsServersOf(facts);
  const lost = lostRoutesOf(facts);
  const recorded = statusesOf(facts).flatMap(({ members }) => members);
  const days = (at: number | undefined) => (at === undefined ? null : daysUntil(at, clusterTime(facts)));
  return membersOf(facts).map((member) => {
    const last = member.record?.status;
    const recent = member.silent ? undefined : last;
    const place = placeOf(facts, member.id);
    const natsServer =
      recent?.natsServers?.[0] ??
      servers.find(({ address }) => address === last?.natsServers?.[0]?.address || hostOf(address) === place?.name);
    return {
      controller: member.id,
      member,
      host: place?.name ?? null,
      platform: place?.platform ?? null,
      version: last?.version ?? recorded.find(({ id }) => id === member.id)?.version ?? null,
      natsServer: natsServer ?? null,
      noRouteTo: membersAt(lost.filter((route) => endsAt(route, member.id))).filter((id) => id !== member.id),
      freeBytes: recent?.host?.freeBytes ?? null,
      certificateDays: days(natsServer?.certificateExpiresAt),
      authorityDays: days(natsServer?.authorityExpiresAt),
      backup: recent === undefined ? null : backupOf(recent),
    };
  });
}

function backupOf({ backup, at }: NodeStatus): HostRow['backup'] {
  if (backup === null) return 'off';
  return { ageMs: backup.last && Math.max(0, at - backup.last.at), failed: backup.failure !== null };
}
