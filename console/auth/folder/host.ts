/** Names and addresses of hosts. */
import { isIP } from 'node:net';
import * as z from 'zod';

const labelPattern = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/i;
/** Resolvers disagree on a name that ends in a number: some read `10.0.0.010` as 10.0.0.8, and others reject it. */
const numberPattern = /^(?:\d+|0x[\da-f]*)$/i;

function isHost(host: string): boolean {
  if (isIP(host) !== 0) return !host.includes('%');
  const labels = host.split('.');
  return (
    host.length <= 253 && labels.every((label) => labelPattern.test(label)) && !numberPattern.test(labels.at(-1) ?? '')
  );
}

export const hostSchema = z
  .string()
  .refine(isHost, { error: 'is not a host name or an address, such as nats1.example.com, 10.0.0.1 or fd00::1' })
  .transform((host) => plainHost(host.toLowerCase()));

/**
 * Whether this name or address identifies a single host to other machines, that is, it is not a wildcard, multicast or
 * IPv6 link-local address.
 */
export function isUnicast(host: string): boolean {
  if (isIP(host) === 4) return !/^(?:0|22[4-9]|2[3-5]\d)\./.test(host);
  return host !== '::' && !/^(?:fe[89ab][\da-f]|ff[\da-f]{2}):/.test(host);
}

/**
 * Normalises an IPv6 address to its shortest form, and an IPv4-mapped address (`::ffff:10.0.0.1`) to the IPv4 address.
 * TLS libraries reject the mapped form in a certificate, or do not match it.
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
