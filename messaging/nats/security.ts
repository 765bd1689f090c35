/** Detects whether others could read or send messages on the connection to NATS. */
import { BlockList, isIPv4, isIPv6 } from 'node:net';
import type { ConnectionOptions } from './options.js';

/** A missing protection of a connection. */
export type Lack = (typeof lacks)[number];
export const lacks = ['authentication', 'tls'] as const;

/** `reached`: all known addresses of the servers. Connections within one machine need no protection. */
export function lacksOf(reached: readonly string[], credentials: Omit<ConnectionOptions, 'servers' | 'name'>): Lack[] {
  if (reached.every(isLoopback)) return [];
  const { user, token, tokenFile, nkeySeedFile, credsFile, tls } = credentials;
  const isAuthenticated = [user, token, tokenFile, nkeySeedFile, credsFile, tls?.certFile].some(
    (each) => each !== undefined,
  );
  const isEncrypted = tls !== undefined || reached.every(asksForTls);
  return [...(isAuthenticated ? [] : ['authentication' as const]), ...(isEncrypted ? [] : ['tls' as const])];
}

/** Matches `USER:PASSWORD@` or `TOKEN@` in each address of a list, also if the secret has a comma, a slash or an @ in it. */
export const userInfoPattern = /(?<=^|,|:\/\/)(?:(?!:\/\/)[^@])*@(?:[^,@]*@)*/g;

/** Removes the credentials from addresses as a setting gives them: one text or a list. Any other value is returned as it is. */
export function withoutUserInfo(given: unknown): unknown {
  if (Array.isArray(given)) return given.map(withoutUserInfo);
  return typeof given === 'string' ? given.replaceAll(userInfoPattern, '') : given;
}

/**
 * The client library ignores the scheme `tls://` and would accept a server without TLS. One address with TLS therefore requires
 * it of all servers.
 */
export function asksForTls(server: string): boolean {
  return server.startsWith('tls://') || server.startsWith('wss://');
}

export function lackSentence(missing: readonly Lack[]): string {
  const words = { authentication: 'without authentication', tls: 'without TLS' } as const;
  return missing.map((lack) => words[lack]).join(' and ');
}

/** A host, or the address of a server. */
export function isLoopback(server: string): boolean {
  const host = isAddress(server) ? server : hostOf(server);
  return host === 'localhost' || (isIPv4(host) ? host.startsWith('127.') : isAddress(host) && isLoopbackV6(host));
}

/** Node is slow when it first checks for an IPv6 address, so only check text that begins like an address. */
function isAddress(host: string): boolean {
  return isIPv4(host) || (/^[\da-f]*:[\da-f]*:/i.test(host) && isIPv6(host));
}

/** IPv6 loopback has several spellings and may embed an IPv4 address. */
function isLoopbackV6(host: string): boolean {
  const loopback = new BlockList();
  loopback.addSubnet('127.0.0.0', 8, 'ipv4');
  loopback.addAddress('::1', 'ipv6');
  return loopback.check(host, 'ipv6');
}

/** The host without brackets; empty if there is none. */
export function hostOf(server: string): string {
  const url = URL.parse(server.includes('://') ? server : `nats://${server}`);
  return (url?.hostname ?? '').replace(/^\[|\]$/g, '');
}
