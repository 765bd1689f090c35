/** The rules of the register of hosts, which the controllers and the key folders share. Pure. */
import type { HostEntry, HostRegister } from '../schemas/hosts.js';

export const noHosts: HostRegister = { entries: [], revocationLevel: 0 };

export const leafServerName = (leaf: string): string => `leaf-${leaf}`;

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

export function mergeHostRegisters(held: HostRegister, added: HostRegister): HostRegister {
  return {
    entries: mergeHosts(held.entries, added.entries),
    revocationLevel: Math.max(held.revocationLevel, added.revocationLevel),
  };
}
