/** Names that fit into one token of a subject, request ids, and the encodings of all identifiers that carry data. */
import { hash, randomBytes, randomUUID } from 'node:crypto';
import * as z from 'zod';

export const identifierPattern = /^[A-Za-z0-9_-]{1,64}$/;

/** Words that cannot be the id of a controller, because they have a special meaning in that position of a subject. */
export const reservedNodeIds: ReadonlySet<string> = new Set(['any', 'leader', 'all']);

export const identifierSchema = z
  .string()
  .regex(identifierPattern, 'must be 1 to 64 of the characters A-Z a-z 0-9 _ -');

export const nodeIdSchema = identifierSchema.refine((id) => !reservedNodeIds.has(id), {
  error: 'is a reserved word (any, leader, all)',
});

export function isIdentifier(text: string): boolean {
  return identifierPattern.test(text);
}

/** Makes any text usable as a subject token, so that for example a login name can be an operator's name. */
export function toIdentifier(text: string): string {
  const token = text.replace(/[^A-Za-z0-9_-]+/g, '-').slice(0, 64);
  return token === '' ? 'unknown' : token;
}

export const requestIdSchema = z
  .string()
  .regex(/^[A-Za-z0-9_-]{8,64}$/, 'must be 8 to 64 of the characters A-Z a-z 0-9 _ -');

/** Returns the request id for the `number`th change of a command that makes several changes. */
export function nthRequestId(id: string, number: number): string {
  return number === 1 ? id : `${id}-${number}`;
}

/**
 * Creates a request id: a version 7 UUID (RFC 9562, section 5.7), which begins with the time. An entity gets the id of
 * the request that created it, so new entities are appended to the database's index instead of being scattered over all
 * of its pages.
 */
export function newRequestId(): string {
  const time = Date.now().toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}

/*
 * The identifiers below carry data. Each encoding is part of the stored format, and must not change.
 */

/** Begins the request id of an undo that reverts a stopped rollout, or a change that routers did not apply. */
export const revertIdPrefix = 'undo_';
/** Follows the command's id in the request ids that undo a failed rollout. Those of an abort lack it. */
export const automaticIdSuffix = '-auto';

/** The id of the command that undoes a rollout. */
export const revertIdOf = (rolloutId: string): string => `${revertIdPrefix}${rolloutId}`;

/** The id from which the requests of an automatic undo are numbered. */
export const automaticIdOf = (revertId: string): string => `${revertId}${automaticIdSuffix}`;

/** The id of the command with which `--undo-on-reject` undoes a request. The hash keeps it within the length limit. */
export const rejectionRevertIdOf = (requestId: string): string => revertIdOf(hash('sha256', requestId).slice(0, 32));

export const isRevertId = (id: string): boolean => id.startsWith(revertIdPrefix);

/** Whether a write belongs to the undo of a failed rollout, or to that of `--undo-on-reject`, whose id is a hash. */
export function isAutomaticUndo(requestId: string): boolean {
  return new RegExp(`^${revertIdPrefix}([0-9a-f]{32}|.+${automaticIdSuffix})(-\\d+)?$`).test(requestId);
}

/** Ends a new id with a hash of the command's request id. A repeat after a failed rollout still gets an id of its own. */
export function rolloutIdFor(requestId: string, id: string): string {
  const head = id.slice(0, -12);
  return head + hash('sha256', head + requestId).slice(0, 12);
}

const uuidLength = 36;
const plannedDigits = 8;
const randomHex = (digits: number): string => randomBytes(digits).toString('hex').slice(0, digits);

/** Begins the id of every apply whose input has this hexadecimal digest. */
export const applyIdPrefix = (digest: string): string => `${digest.slice(0, 8)}-${digest.slice(8, 12)}-8`;

/** The id of an apply: a version 8 UUID (RFC 9562, section 5.8) that ends with the number of planned writes. */
export function newApplyId(prefix: string, planned: number): string {
  const count = planned.toString(16).padStart(plannedDigits, '0');
  return `${prefix}${randomHex(3)}-8${randomHex(3)}-${randomHex(4)}${count}`;
}

/** Reads the request id of one write of an apply. `number` is 0 if the id has none. */
export function parseApplyRequestId(requestId: string): { id: string; planned: number; number: number } {
  const id = requestId.slice(0, uuidLength);
  const planned = Number.parseInt(id.slice(-plannedDigits), 16);
  return { id, planned, number: Number(requestId.slice(uuidLength + 1)) };
}

/**
 * Up to 0.12.0, a large change was a series of rollouts, whose ids are version 8 UUIDs with a common prefix. Returns that prefix
 * for the id of such a rollout, or of one of its writes.
 */
export const seriesOf = (id: string): string | undefined =>
  /^([\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-b[\da-f]{3}-)[\da-f]{12}(?:-\d+)?$/.exec(id)?.[1];

/** Whether `quorate deploy` drives the operation. That includes all reservations. */
export const isDrivenByDeploy = ({ id }: { readonly id: string }): boolean => id.startsWith('deploy-');

/** The beginnings of the ids of reservations, by where the holder runs. */
export const reservationPrefixes = { operator: 'deploy-ssh-', host: 'deploy-host-' } as const;

export const newReservationId = (holder: keyof typeof reservationPrefixes): string =>
  `${reservationPrefixes[holder]}${newRequestId()}`;

export const isReservation = (id: string): boolean =>
  Object.values(reservationPrefixes).some((prefix) => id.startsWith(prefix));

export const isHostReservation = (id: string): boolean => id.startsWith(reservationPrefixes.host);

/** The name under which the register of hosts records a push of the revocations after a disaster. */
export const pushedEntryName = (disaster: string): string => `pushed:${disaster}`;

/** The name under which the register of hosts records a new address of a host. */
export const movedEntryName = (hostId: string, address: string): string => `moved:${hostId}:${address}`;

/** Undefined unless the name records a move of this host. */
export function movedAddressOf(name: string, hostId: string): string | undefined {
  const prefix = movedEntryName(hostId, '');
  return name.startsWith(prefix) ? name.slice(prefix.length) : undefined;
}
