/**
 * The one search for another NATS server. An address is not a server: a name counts as all its addresses, and a balancer may
 * lead elsewhere each time. This module lists the candidates and opens the trial connections. Its callers decide when to
 * search, and what a server must offer.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { NatsConnection } from 'nats';
import { addressOf, parseAddress, withPort } from '../address.js';
import { offersTls } from '../credentials/certificates.js';
import { announcedBy } from '../dial/announced.js';
import { isTunnelled, type Pin, serverOf } from '../dial/move.js';

export interface Candidate {
  /** The address as it was given. */
  readonly server: string;
  /** Set if its name has several addresses. */
  readonly pin?: Pin | undefined;
}

export interface Trial extends Candidate {
  readonly connection: NatsConnection;
  readonly mayBeBalancer: boolean;
  /** Hands the connection to the caller. Otherwise the search closes it. */
  keep(): void;
}

export type Lookup = (host: string) => Promise<readonly string[]>;

export interface ServerSearch {
  /** The connection that has not found what it needs. */
  readonly from: NatsConnection;
  readonly servers: readonly string[];
  /** A rejection counts as null. */
  readonly open: (candidate: Candidate) => Promise<NatsConnection | null>;
  readonly lookup?: Lookup | undefined;
  /** Tries the current address even if it can lead only to the current server. */
  readonly retriesCurrent?: boolean;
  /** Dials all candidates together, instead of one after the other. */
  readonly atOnce?: boolean;
}

/** Limits the further logins of one search at addresses that may be balancers. */
export const redialsMax = 8;
const addressesOfNameMax = 16;
/** Addresses that have led to this many different servers are taken for a plain list. */
const plainListMin = 3;

export const systemLookup: Lookup = async (host) => (await lookup(host, { all: true })).map(({ address }) => address);

/** A server of a NATS cluster that knows none of the dialled addresses as its own may be one of several behind them. */
export function mayBeBalancer(connection: Pick<NatsConnection, 'info'>, dialled: readonly string[]): boolean {
  const { info } = connection;
  if (info?.cluster === undefined) return false;
  const announced = announcedBy(connection);
  const own = [withPort(info.host, info.port), ...announced];
  // Servers behind a balancer may all be set to announce its address, which then is the only one.
  const announcesOnlyAlias = new Set(announced).size === 1 && !dialled.includes(own[0] ?? '');
  return announcesOnlyAlias || !dialled.some((address) => own.includes(address));
}

type Listed = Candidate & { readonly dialled: readonly string[] };

async function candidatesOf(
  server: string,
  { from, lookup = systemLookup, retriesCurrent }: ServerSearch,
): Promise<readonly Listed[]> {
  const { host = '', port = 0, hostAndPort = server } = parseAddress(server) ?? {};
  // Skip the lookup behind a proxy. The proxy resolves names itself, and the site may have no working name server.
  const ips = isIP(host) === 0 && !isTunnelled(from) ? [...new Set(await lookup(host).catch(() => []))] : [];
  const isTls = offersTls(from.info);
  if (ips.length > 1)
    return ips
      .slice(0, addressesOfNameMax)
      .map((ip) => ({ server, pin: { ip, isTls }, dialled: [withPort(ip, port)] }));
  const dialled = [hostAndPort, ...ips.map((ip) => withPort(ip, port))];
  return retriesCurrent || hostAndPort !== serverOf(from) || mayBeBalancer(from, dialled) ? [{ server, dialled }] : [];
}

/**
 * Shows each trial to `isDone`, until that returns true. The current address comes last.
 * @param isDone also learns whether an earlier connection has led to the same server
 */
export async function searchServers(
  search: ServerSearch,
  isDone: (trial: Trial, isKnown: boolean) => boolean | Promise<boolean>,
): Promise<void> {
  const { from, servers } = search;
  const reached = new Set([from.info?.server_id]);
  // These stay open until the end, or a balancer that picks the least busy server would pick the same one again.
  const held = new Set<NatsConnection>();
  const balancers: Listed[] = [];
  let hasEnded = false;
  const visit = async (candidate: Listed): Promise<void> => {
    const connection = hasEnded || from.isClosed() ? null : await search.open(candidate).catch(() => null);
    if (connection === null) return;
    const isKnown = reached.has(connection.info?.server_id);
    const trial = {
      ...candidate,
      connection,
      mayBeBalancer: mayBeBalancer(connection, candidate.dialled),
      keep: () => void held.delete(connection),
    };
    reached.add(connection.info?.server_id);
    held.add(connection);
    if (trial.mayBeBalancer) balancers.push(candidate);
    if (await isDone(trial, isKnown)) hasEnded = true;
    if (!trial.mayBeBalancer && held.delete(connection)) hangUp(connection);
  };
  const each = async <Item>(items: readonly Item[], work: (item: Item) => Promise<void>): Promise<void> => {
    if (search.atOnce) await Promise.all(items.map(work));
    else for (const item of items) if (!hasEnded) await work(item);
  };
  const rank = (server: string): number => Number(addressOf(server) === serverOf(from));
  try {
    await each(
      servers.toSorted((a, b) => rank(a) - rank(b)),
      async (server) => each(await candidatesOf(server, search), visit),
    );
    // Each visit of a balancer appends it again, so they take turns.
    if (reached.size < plainListMin)
      for (const candidate of balancers.values().take(redialsMax)) await visit(candidate);
  } finally {
    for (const connection of held) hangUp(connection);
  }
}

export function hangUp(connection: NatsConnection): void {
  connection.close().catch(() => undefined);
}
