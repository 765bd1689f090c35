/**
 * Keys for handlers that render their data, such as the agent. The same data can give other files after a template has
 * changed, so each rendering is a content of its own, with its own trial and probation. Its key is
 * that of the data, optionally followed by `#FINGERPRINT` and by tildes. Pure.
 */
import { hash } from 'node:crypto';
import type { Content } from './config-store.js';

const revisionCharacters = 12;

/** The key of the data alone, to which the reports refer. */
export function dataKeyOf(key: string): string {
  return key.replace(/[#~].*/, '');
}

export function hasSameData(one: Content | null | undefined, other: Content | null): boolean {
  return one != null && other !== null && dataKeyOf(one.key) === dataKeyOf(other.key);
}

export function variantOf({ key, data }: Content, fingerprint: string): Content {
  return { key: `${dataKeyOf(key)}#${fingerprint}`, data };
}

export function isVariant({ key }: Pick<Content, 'key'>): boolean {
  return key.includes('#');
}

/** The content under a key that none of `taken` has, so that its new files do not replace those that have passed. */
export function distinctFrom(taken: readonly Content[], content: Content): Content {
  const isTaken = taken.some(({ key }) => key === content.key);
  return isTaken ? distinctFrom(taken, { ...content, key: `${content.key}~` }) : content;
}

/** Differs for other data, and for another rendering of the data that is running. */
export function revisionOf(key: string): string {
  return hash('sha256', key.replace(/~.*/, '')).slice(0, revisionCharacters);
}
