/** Decides which addresses a controller gives to routers. Routers of every release must be able to use each of them. */

import { firstNames, listed } from '../util/words.js';
import { addressesMax } from '../wire/schemas/router.js';
import { isWebSocket, sortOutAddresses } from './address.js';

export interface Advertised {
  /** In their normal spelling. Empty only if no address was given, or there is no fallback. */
  readonly addresses: readonly string[];
  /** The given addresses that routers do not get. */
  readonly skipped: readonly string[];
}

/** @param fallback stands in for the addresses that are unusable */
export function advertisedOf(given: readonly string[], fallback: readonly string[] = []): Advertised {
  const { usable, skipped } = sortOutAddresses(given.filter((address) => !isWebSocket(address)));
  const unusable = [...skipped, ...given.filter(isWebSocket)];
  const all = [...new Set([...usable, ...(unusable.length > 0 ? sortOutAddresses(fallback).usable : [])])];
  return { addresses: all.slice(0, addressesMax), skipped: [...unusable, ...usable.slice(addressesMax)] };
}

const shownMax = 3;
const shownLengthMax = 80;

export function skippedInWords(skipped: readonly string[]): string {
  const shown = skipped.slice(0, shownMax).map((address) => JSON.stringify(address.slice(0, shownLengthMax)));
  return listed(firstNames(shown, shownMax, skipped.length));
}

export const advertiseRemedy = `Correct --advertise, which takes up to ${addressesMax} addresses such as nats://host:4222, and restart the controller.`;
