/**
 * A one-time token contains everything that a router needs to reach NATS, and a key that is valid only for enrolment.
 * Until the token is used, anyone who has it can enrol as that router, so it must be handled like a password.
 */

import * as z from 'zod';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { identifierSchema } from '../../../messaging/wire/identifiers.js';

const tokenSchema = z.object({
  cluster: identifierSchema,
  router: identifierSchema,
  servers: z.array(z.string().max(512)).min(1).max(32),
  /** Whether the servers expect the TLS handshake before they send their INFO greeting. */
  tlsFirst: z.boolean().optional(),
  seed: z.string().max(128),
  /** Only in operator mode. */
  jwt: z.string().max(4_096).optional(),
  /** Certificate of the authority, PEM. */
  authority: z.string().max(16_384),
  /** Milliseconds since 1970. */
  expiresAt: z.number(),
});
export type EnrolmentToken = z.infer<typeof tokenSchema>;

/** The prefixes make tokens recognisable, including to secret scanners. */
const prefixes = { static: 'quorate-enrol-1.', operator: 'quorate-enrol-2.' } as const;

export function encodeToken(token: EnrolmentToken): string {
  const prefix = token.jwt === undefined ? prefixes.static : prefixes.operator;
  return prefix + Buffer.from(JSON.stringify(token)).toString('base64url');
}

/** @throws QuorateError `invalid-request` if the text is not a token. The error does not include the text. */
export function decodeToken(text: string): EnrolmentToken {
  const given = text.trim();
  const prefix = Object.values(prefixes).find((each) => given.startsWith(each));
  const json = prefix === undefined ? '' : Buffer.from(given.slice(prefix.length), 'base64url').toString('utf8');
  const parsed = tokenSchema.safeParse(parseOrUndefined(json));
  if (parsed.success) return parsed.data;
  throw new QuorateError('invalid-request', 'the enrolment token is not valid or not complete', {
    remedy: 'Give the complete token that `quorate auth enrol router NAME` printed.',
  });
}
