/** Names that fit into one token of a subject: clusters, controllers, routers, operators. */
import { randomUUID } from 'node:crypto';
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

/** Begins the request id of an undo that reverts a stopped rollout, or a change that routers did not apply. */
export const revertIdPrefix = 'undo_';
/** Follows the command's id in the request ids that undo a failed rollout. Those of an abort lack it. */
export const automaticIdSuffix = '-auto';

/** Whether a write belongs to the undo of a failed rollout, or to that of `--undo-on-reject`, whose id is a hash. */
export function isAutomaticUndo(requestId: string): boolean {
  return new RegExp(`^${revertIdPrefix}([0-9a-f]{32}|.+${automaticIdSuffix})(-\\d+)?$`).test(requestId);
}
