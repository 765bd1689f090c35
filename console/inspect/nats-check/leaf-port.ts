/** Finds out whether a NATS server accepts leaf nodes. It does not tell its clients, so the port has to be tried. */

import { dirname, resolve } from 'node:path';
import { parseAddress } from '../../../messaging/nats/address.js';
import { readGreeting } from '../../../messaging/nats/probes/server-probe.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { hostAndPort } from '../../auth/folder/host.js';
import { AuthStore } from '../../auth/folder/store.js';

const usualPorts = { clients: 4222, leaves: 7422 };
/** A firewall may drop the attempt, which must not slow down the check. */
const answerMaxMs = 1_500;

/**
 * Tries the port that the key folder of the credentials names. Without a folder, it tries the usual port if the server is in
 * operator mode, or has the usual port for clients.
 */
export async function hasLeafPort(url: string, credsFile: string | undefined, timeoutMs: number): Promise<boolean> {
  const { host: hostname = '', port: clientPort } = parseAddress(url) ?? {};
  const port =
    leafPortBeside(credsFile) ??
    (credsFile !== undefined || clientPort === usualPorts.clients ? usualPorts.leaves : undefined);
  return (
    port !== undefined && (await readGreeting(hostAndPort(hostname, port), Math.min(timeoutMs, answerMaxMs))) !== null
  );
}

function leafPortBeside(credsFile: string | undefined): number | undefined {
  if (credsFile === undefined) return undefined;
  // Reading fails if the file is not in a key folder.
  return tryOr(() => new AuthStore(dirname(dirname(resolve(credsFile)))).read().trust?.leafPort, undefined);
}
