/**
 * The one parser for the address of a NATS server, wherever it comes from: settings, lists of controllers, saved files
 * and the announcements of servers. It reads the same host and port as the client library, which gives up on all its
 * addresses if it cannot read one of them.
 */

export interface Address {
  /** As given, in lower case; `nats` if there is none. The client library dials any scheme that it does not know as `nats`. */
  readonly scheme: string;
  /** Without brackets. */
  readonly host: string;
  readonly port: number;
  /** `HOST:PORT`, in the form of `connection.getServer()`. */
  readonly hostAndPort: string;
  /** The normal spelling. That of a WebSocket keeps its path and its credentials. */
  readonly url: string;
  readonly hasCredentials: boolean;
  /** False if the library would dial the address, but not the server that was meant, as with `nats:/host:4222`. */
  readonly isUsable: boolean;
}

const defaultPorts: Readonly<Record<string, number>> = { ws: 80, wss: 443 };
const natsPort = 4222;
const hostLengthMax = 253;

/** Returns null if the client library cannot dial the text. */
export function parseAddress(text: string): Address | null {
  const [, givenScheme = 'nats', rest = ''] = /^(?:(.*):\/\/)?(.*)$/s.exec(text.trim()) ?? [];
  const scheme = givenScheme.toLowerCase();
  const [, credentials, place = '', tail = ''] = /^([^/?#]*@)?([^/?#\\]*)(.*)$/s.exec(rest) ?? [];
  const authority = withBrackets(place);
  // The URL parser would drop tabs and line breaks, and a port that is the default of its scheme.
  const hostname = /\s/.test(authority) ? undefined : URL.parse(`http://${authority}`)?.hostname;
  if (hostname === undefined) return null;
  const isWebSocket = Object.hasOwn(defaultPorts, scheme);
  const port = Number(/:(\d+)$/.exec(authority)?.[1] ?? (isWebSocket ? defaultPorts[scheme] : natsPort));
  const hostAndPort = `${hostname}:${port}`;
  const isWhole = !givenScheme.includes('://') && (isWebSocket || !tail.includes(':'));
  return {
    scheme,
    host: hostname.replace(/^\[|\]$/g, ''),
    port,
    hostAndPort,
    url: isWebSocket ? `${scheme}://${rest}` : `${scheme === 'tls' ? 'tls' : 'nats'}://${hostAndPort}`,
    hasCredentials: credentials !== undefined,
    isUsable: isWhole && port > 0 && hostname.length <= hostLengthMax && /^(?:\[.*\]|[\w.-]+)$/.test(hostname),
  };
}

/** Puts a bare IPv6 address in brackets, and unwraps an IPv4 address that is mapped into one. */
function withBrackets(place: string): string {
  const mapped = /^\[?::ffff:([\d.]+\.\d+)\]?(:\d*)?$/i.exec(place);
  if (mapped !== null) return `${mapped[1]}${mapped[2] ?? ''}`;
  return /^[^[]*:.*:/.test(place) ? `[${place}]` : place;
}

/** Separates the usable addresses, each once and in its normal spelling, from the others. */
export function sortOutAddresses(given: readonly string[]): { readonly usable: string[]; readonly skipped: string[] } {
  const usable = new Set<string>();
  const skipped = new Set<string>();
  for (const text of given) {
    const address = parseAddress(text);
    if (address?.isUsable === true) usable.add(address.url);
    else skipped.add(text);
  }
  return { usable: [...usable], skipped: [...skipped] };
}

/** `HOST:PORT`, or the text itself if it is no address. */
export const addressOf = (server: string): string => parseAddress(server)?.hostAndPort ?? server;

export const withPort = (host: string, port: number): string => addressOf(`${withBrackets(host)}:${port}`);

/** The host without brackets; empty if there is none. */
export const hostOf = (server: string): string => parseAddress(server)?.host ?? '';

export const isWebSocket = (server: string): boolean => /^\s*wss?:\/\//i.test(server);

/**
 * Whether the address asks for TLS. The client library ignores the scheme `tls://`, and would accept a server without
 * TLS. Quorate therefore requires TLS for all servers if one address asks for it.
 */
export const asksForTls = (server: string): boolean => /^\s*(?:tls|wss):\/\//i.test(server);

/**
 * The URL of a server that the library reports as `HOST:PORT`. A server that another one has announced gets the scheme
 * of the addresses that the connection was given.
 */
export function urlOf(server: string, given: readonly string[]): string {
  const [plain, secure] = given.some(isWebSocket) ? ['ws', 'wss'] : ['nats', 'tls'];
  if (server.includes('://')) return server;
  return given.find((each) => addressOf(each) === server) ?? `${given.some(asksForTls) ? secure : plain}://${server}`;
}
