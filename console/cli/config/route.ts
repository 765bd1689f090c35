/** The route by which a console has reached its cluster, and the comparison of its servers and authorities. */

import { X509Certificate } from 'node:crypto';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { certificatePattern } from '../../../messaging/nats/credentials/certificates.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { ConnectionSettings } from '../../session/session.js';
import type { Target } from '../../terminal/context.js';

type Address = Pick<ConnectionSettings, 'cluster' | 'nats' | 'tlsCa'>;

/** How the console has reached its cluster. */
export interface Route extends Address, Pick<Target, 'context' | 'flags'> {
  readonly env: NodeJS.ProcessEnv;
}

export const isSameSet = (a: readonly string[], b: readonly string[]): boolean =>
  a.toSorted().join() === b.toSorted().join();

/** The public keys in a file of authorities. Unlike the certificates, they stay the same after a renewal. */
export function authoritiesIn(file: string | undefined): readonly string[] {
  if (file === undefined) return [];
  const keyOf = (pem: string) => String(new X509Certificate(pem).publicKey.export({ type: 'spki', format: 'pem' }));
  return tryOr(() => readTextFile(file).match(certificatePattern)?.map(keyOf) ?? [], []);
}
