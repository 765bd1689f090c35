/** Reads `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, and chooses the proxy for a WebSocket address. Pure. */
import { BlockList, isIP } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import { asksForTls, parseAddress } from '../address.js';
import { isLoopback } from '../credentials/security.js';

export const proxyVariables = ['HTTPS_PROXY', 'HTTP_PROXY', 'NO_PROXY'] as const;
export type ProxyVariable = (typeof proxyVariables)[number];
export type ProxyEnv = Readonly<Record<string, string | undefined>>;

export interface HttpProxy {
  /** `http://HOST:PORT` or `https://HOST:PORT`. It never includes the login, so it is safe to show. */
  readonly origin: string;
  readonly login?: { readonly user: string; readonly password: string };
}

export interface ProxyChoice {
  readonly variable: ProxyVariable;
  /**
   * Null if the variable is not the address of an HTTP proxy. Its value must then not be shown, because it may hold a password.
   */
  readonly proxy: HttpProxy | null;
}

export const proxyFormRemedy = 'Set it to http://HOST:PORT, or to http://USER:PASSWORD@HOST:PORT.';

/** The lower-case spelling wins, as in curl and Node. Empty if the variable is set to nothing. */
export function proxyValueOf(env: ProxyEnv, variable: ProxyVariable): string | undefined {
  const values = [env[variable.toLowerCase()], env[variable]].map((value) => value?.trim());
  return values.find(Boolean) ?? values.find((value) => value !== undefined);
}

/** The login ends at the last @, so that a password works both with and without percent-encoding. */
export function parseProxy(text: string): HttpProxy | null {
  const [, scheme = 'http', login, place = ''] = /^(?:(\w+):\/\/)?(?:(.*)@)?(.*)$/s.exec(text) ?? [];
  const url = /^https?$/i.test(scheme) && /^[^\s/?#\\]+\/?$/.test(place) ? URL.parse(`${scheme}://${place}`) : null;
  if (url === null) return null;
  const origin = `${url.protocol}//${url.hostname}:${url.port || (url.protocol === 'https:' ? 443 : 80)}`;
  if (!login) return { origin };
  const [user = '', ...password] = login.split(':');
  return { origin, login: { user: percentDecoded(user), password: percentDecoded(password.join(':')) } };
}

/** The canonical URL of a proxy, including its password. */
export function formatProxy({ origin, login }: HttpProxy): string {
  if (login === undefined) return origin;
  return origin.replace('://', `://${encodeURIComponent(login.user)}:${encodeURIComponent(login.password)}@`);
}

export const noProxyEntriesOf = (text: string): readonly string[] => text.toLowerCase().match(/[^\s,]+/g) ?? [];

/** Undefined if the WebSocket at `server` is dialled directly. */
export function proxyFor(server: string, env: ProxyEnv): ProxyChoice | undefined {
  const variable = asksForTls(server) ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = proxyValueOf(env, variable);
  const address = parseAddress(server);
  if (!value || address === null || isLoopback(address.host)) return undefined;
  // The first three are always exempt, because a proxy would resolve them to its own machine.
  const exempt = ['localhost', '0.0.0.0', '::', ...noProxyEntriesOf(proxyValueOf(env, 'NO_PROXY') ?? '')];
  if (exempt.some((entry) => covers(entry, address.host, address.port))) return undefined;
  return { variable, proxy: parseProxy(value) };
}

/**
 * Whether an entry of `NO_PROXY` matches, as in curl: a name covers its subdomains, and a network its IP addresses. No name is
 * looked up.
 */
function covers(entry: string, host: string, port: number): boolean {
  if (entry === '*') return true;
  const [, bracketed, plain, onlyPort] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(entry) ?? [];
  if (onlyPort !== undefined && Number(onlyPort) !== port) return false;
  const pattern = bracketed ?? plain ?? entry;
  if (isIP(host) !== 0) return isInNetwork(host, pattern);
  return `.${host.replace(/\.$/, '')}`.endsWith(`.${pattern.replaceAll(/^\*?\.|\.$/g, '')}`);
}

function isInNetwork(ip: string, network: string): boolean {
  const [, base = '', bits] = /^([^/]*)(?:\/(\d+))?$/.exec(network) ?? [];
  const [family, bitsMax] = isIP(ip) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (isIP(base) !== isIP(ip) || Number(bits ?? 0) > bitsMax) return false;
  const list = new BlockList();
  list.addSubnet(base, Number(bits ?? bitsMax), family);
  return list.check(ip, family);
}

/** The passwords of the proxies in this environment, as they are and percent-encoded. */
export function proxyPasswordsIn(env: ProxyEnv): readonly string[] {
  const names = ['HTTPS_PROXY', 'HTTP_PROXY', 'ALL_PROXY'].flatMap((name) => [name, name.toLowerCase()]);
  const passwords = names.flatMap((name) => parseProxy(env[name]?.trim() ?? '')?.login?.password ?? []);
  return passwords.flatMap((password) => [password, encodeURIComponent(password)]);
}
