/** Detects whether others could read or send messages on the connection to NATS. */
import { BlockList, isIPv4, isIPv6 } from 'node:net';
import { asksForTls, hostOf } from '../address.js';
import type { ConnectionOptions } from '../options.js';

type Credentials = Omit<ConnectionOptions, 'servers' | 'name'>;

/** A missing protection of a connection. */
export type Lack = (typeof lacks)[number];
export const lacks = ['authentication', 'tls'] as const;

/**
 * Returns the protections that a connection lacks. `reached` lists all known addresses of the servers. If all of them
 * are loopback addresses, the connection needs no protection. The server itself may still be open: see `isOpenToNetwork`.
 */
export function lacksOf(reached: readonly string[], credentials: Credentials): Lack[] {
  if (reached.every(isLoopback)) return [];
  const isEncrypted = credentials.tls !== undefined || reached.every(asksForTls);
  return [...(hasLogin(credentials) ? [] : ['authentication' as const]), ...(isEncrypted ? [] : ['tls' as const])];
}

export function hasLogin({ user, token, tokenFile, nkeySeedFile, credsFile, creds, tls }: Credentials): boolean {
  return [user, token, tokenFile, nkeySeedFile, credsFile, creds, tls?.certFile].some((each) => each !== undefined);
}

/** Matches `USER:PASSWORD@` or `TOKEN@` in each address of a list, also if the secret has a comma, a slash or an @ in it. */
export const userInfoPattern = /(?<=^|,|:\/\/)(?:(?!:\/\/)[^@])*@(?:[^,@]*@)*/g;

/**
 * Removes the credentials from a setting that holds addresses, as a string or a list. Any other value is returned
 * unchanged.
 */
export function withoutUserInfo(given: unknown): unknown {
  if (Array.isArray(given)) return given.map(withoutUserInfo);
  return typeof given === 'string' ? given.replaceAll(userInfoPattern, '') : given;
}

export function lackSentence(missing: readonly Lack[]): string {
  const words = { authentication: 'without authentication', tls: 'without TLS' } as const;
  return missing.map((lack) => words[lack]).join(' and ');
}

/** Whether a host, or the address of a server, is a loopback address. */
export function isLoopback(server: string): boolean {
  const host = isAddress(server) ? server : hostOf(server);
  return host === 'localhost' || (isIPv4(host) ? host.startsWith('127.') : isAddress(host) && isLoopbackV6(host));
}

/**
 * Whether the host is an IP address. Node's first `isIPv6` call is slow, so it is made only for text that begins like
 * an IPv6 address.
 */
function isAddress(host: string): boolean {
  return isIPv4(host) || (/^[\da-f]*:[\da-f]*:/i.test(host) && isIPv6(host));
}

/** Uses a `BlockList`, because IPv6 loopback has several spellings, and may embed an IPv4 address. */
function isLoopbackV6(host: string): boolean {
  const loopback = new BlockList();
  loopback.addSubnet('127.0.0.0', 8, 'ipv4');
  loopback.addAddress('::1', 'ipv6');
  return loopback.check(host, 'ipv6');
}
