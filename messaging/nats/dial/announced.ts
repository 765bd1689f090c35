/**
 * Keeps what NATS servers announce where the client library would lose it. The library has no public way to do that, so this
 * module relies on private fields of the pinned version, which announced-servers.long.test.ts checks.
 */
import type { NatsConnection } from 'nats';
import * as z from 'zod';
import { parseOrUndefined } from '../../util/try-or.js';
import { addressOf } from '../address.js';

interface PrivateFields {
  readonly protocol?: {
    readonly servers: { getServers(): { readonly listen: string; gossiped: boolean; tlsName: string }[] };
    readonly transport?: { readonly infoLine?: Uint8Array };
  };
}

const greetingSchema = z.object({ connect_urls: z.array(z.string()) });

/**
 * The addresses that the connection's server announces, with its own first. A server may have several. The library ignores
 * those of a greeting that precedes the TLS handshake, because they are not authenticated, so they are only a hint.
 */
export function announcedBy(connection: Pick<NatsConnection, 'info'>): readonly string[] {
  const known = connection.info?.connect_urls;
  const line = (connection as PrivateFields).protocol?.transport?.infoLine;
  if (known !== undefined || line === undefined) return known ?? [];
  const greeting = parseOrUndefined(Buffer.from(line).toString('utf8').replace(/^INFO/, ''));
  return greetingSchema.safeParse(greeting).data?.connect_urls ?? [];
}

/** Gives the connection further configured servers. It stays where it is, and keeps every server that it knows. */
export function addServers(connection: NatsConnection, servers: readonly string[]): void {
  const before = new Map(connection.getServers().map((each) => [each.listen, each]));
  const added = new Map(servers.map((server) => [addressOf(server), server]));
  for (const { listen, gossiped } of before.values()) if (!gossiped) added.delete(listen);
  if (added.size === 0) return;
  connection.setServers([...before.keys().filter((listen) => !added.has(listen)), ...added.values()]);
  // The library now takes all for configured, and has cleared the names under which it checks their certificates.
  for (const entry of (connection as PrivateFields).protocol?.servers.getServers() ?? []) {
    const old = before.get(entry.listen);
    if (old === undefined) continue;
    if (!added.has(entry.listen)) entry.gossiped = old.gossiped;
    if (!added.has(entry.listen) || old.didConnect) entry.tlsName = old.tlsName;
  }
}
