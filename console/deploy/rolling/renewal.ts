/** Remembers the hosts that an unfinished renewal has already done, so that repeating the command continues it. */
import { hash } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import type { AuthStore } from '../../auth/folder/store.js';

const progressSchema = z.object({ basis: z.string(), at: z.number(), renewed: z.array(z.string()) });
const resumableMs = 24 * 3_600_000;

const fileOf = (store: AuthStore): string => join(store.directory, 'renewal.json');

/** A renewal begins again if the hosts, the keys or the authority have changed since it was interrupted. */
function basisOf(store: AuthStore): string {
  const { hosts, identities } = store.read();
  const controllers = identities.filter(({ role }) => role === 'controller');
  const basis = JSON.stringify([hosts, controllers, readTextFile(store.authorityFile)]);
  return hash('sha256', basis);
}

export function renewedHosts(store: AuthStore, now: number): readonly string[] {
  if (!existsSync(fileOf(store))) return [];
  const { data } = progressSchema.safeParse(parseOrUndefined(readTextFile(fileOf(store))));
  return data?.basis === basisOf(store) && Math.abs(now - data.at) < resumableMs ? data.renewed : [];
}

export function recordRenewed(store: AuthStore, id: string, now: number): void {
  const renewed = [...renewedHosts(store, now), id];
  store.write(fileOf(store), `${JSON.stringify({ basis: basisOf(store), at: now, renewed })}\n`);
}

export function endRenewal(store: AuthStore): void {
  rmSync(fileOf(store), { force: true });
}
