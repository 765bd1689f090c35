/**
 * A promise is a vote or an acknowledgement of entries, which the sender must keep on disk. This file extracts promises
 * from messages, and compares them.
 */
import type { Index, KnownPast, Message, RequiredLogEnd, Term } from './types.js';

/**
 * The required log end of a recovering member. No log can reach it, so only `requireLogEnd` ends the recovering state.
 */
export const unknownLogEnd: RequiredLogEnd = { index: Number.MAX_SAFE_INTEGER, term: Number.MAX_SAFE_INTEGER };

export function isUnknown(requiredLogEnd: RequiredLogEnd | undefined): boolean {
  return requiredLogEnd !== undefined && requiredLogEnd.term === unknownLogEnd.term;
}

export type Promised = Pick<KnownPast, 'term' | 'index'>;

export function isLater(one: Promised, other: Promised): boolean {
  return one.term > other.term || (one.term === other.term && one.index > other.index);
}

/** The term and index that a message promises to be durable at its sender; undefined if it promises nothing. */
export function promiseOf(message: { readonly type: string; readonly term: Term }): Promised | undefined {
  const { type, term, granted, rejected, index } = message as Partial<Message> & {
    readonly type: string;
    readonly term: Term;
    readonly granted?: boolean;
    readonly rejected?: boolean;
    readonly index?: Index;
  };
  if (type === 'vote' || (type === 'voteReply' && granted === true)) return { term, index: 0 };
  return type === 'appendReply' && rejected === false ? { term, index: index ?? 0 } : undefined;
}
