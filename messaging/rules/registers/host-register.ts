/** The rules of the register of hosts, which the controllers and the key folders share. Pure. */

import { byText } from '../../util/words.js';
import { movedAddressOf, movedEntryName, pushedEntryName } from '../../wire/identifiers.js';
import type { HostEntry, HostRegister } from '../../wire/schemas/hosts.js';

export const noHosts: HostRegister = { entries: [], revocationLevel: 0 };

const idOf = ({ kind, name }: HostEntry): string => `${kind}/${name}`;

/** Merges `added` into `held`. An entry of `held` that does not change is returned as the same object. */
export function mergeHosts(held: readonly HostEntry[], added: readonly HostEntry[]): HostEntry[] {
  const byId = new Map(held.map((entry) => [idOf(entry), entry]));
  for (const entry of added) {
    const before = byId.get(idOf(entry)) ?? entry;
    const [newer, { certificateExpiresAt = 0 }] = entry.revision > before.revision ? [entry, before] : [before, entry];
    const isLater = certificateExpiresAt > (newer.certificateExpiresAt ?? 0);
    byId.set(idOf(entry), isLater ? { ...newer, certificateExpiresAt } : newer);
  }
  return [...byId.values()];
}

/** The entries that merging `added` into `held` creates or changes. */
export function changedHosts(held: readonly HostEntry[], added: readonly HostEntry[]): HostEntry[] {
  const unchanged = new Set(held);
  return mergeHosts(held, added).filter((entry) => !unchanged.has(entry));
}

/** The hosts that are no members, and whose removal from the plan is not recorded. `removed` are former members. */
export function absentHosts(
  { entries }: HostRegister,
  members: readonly string[],
  removed: readonly string[],
): string[] {
  const hosts = entries.filter(({ kind }) => kind === 'host');
  const retired = hosts.flatMap(({ name, address }) => (address === undefined ? name : []));
  const known = new Set([...hosts.map(({ name }) => name), ...removed]);
  return [...known].filter((id) => !members.includes(id) && !retired.includes(id)).sort(byText);
}

/**
 * Records that a key folder has pushed its revocations since a disaster. The stored entry has the form of a removed
 * server.
 */
export const pushedEntry = (disaster: string): HostEntry => ({
  kind: 'server',
  name: pushedEntryName(disaster),
  revision: 0,
});

export const isPushedAfter = ({ entries }: HostRegister, disaster: string): boolean =>
  entries.some((entry) => idOf(entry) === idOf(pushedEntry(disaster)));

/**
 * Records a new address of a host, also in the form of a removed server. The host's own entry cannot store the move, because a
 * host is removed with revision 1.
 */
export const movedEntry = (id: string, address: string, movedAt: number): HostEntry => ({
  kind: 'server',
  name: movedEntryName(id, address),
  revision: movedAt,
});

export function lastMoveOf(
  entries: readonly HostEntry[],
  id: string,
): { address: string; movedAt: number } | undefined {
  const moves = entries.flatMap(({ name, revision }) => {
    const address = movedAddressOf(name, id);
    return address === undefined ? [] : { address, movedAt: revision };
  });
  return moves.sort((a, b) => b.movedAt - a.movedAt)[0];
}

export function mergeHostRegisters(held: HostRegister, added: HostRegister): HostRegister {
  return {
    entries: mergeHosts(held.entries, added.entries),
    revocationLevel: Math.max(held.revocationLevel, added.revocationLevel),
  };
}
