/** Names and addresses of hosts. */
import { isIP } from 'node:net';
import * as z from 'zod';

const namePattern = /^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$/;

export const hostSchema = z
  .string()
  .refine((host) => namePattern.test(host) || (isIP(host) === 6 && !host.includes('%')), {
    error: 'is not a host name or an address',
  })
  .transform(plainHost);

/**
 * Writes an IPv6 address in its shortest form, and one that only maps an IPv4 address (`::ffff:10.0.0.1`) as that address. TLS
 * libraries refuse the mapped form in a certificate, or do not match it.
 */
export function plainHost(host: string): string {
  if (isIP(host) !== 6) return host;
  const shortest = URL.parse(`nats://[${host}]`)?.hostname.slice(1, -1) ?? host;
  const groups = /^::ffff:([\da-f]{1,4}):([\da-f]{1,4})$/.exec(shortest)?.slice(1);
  if (groups === undefined) return shortest;
  return Buffer.from(groups.map((group) => group.padStart(4, '0')).join(''), 'hex').join('.');
}

export function hostAndPort(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
