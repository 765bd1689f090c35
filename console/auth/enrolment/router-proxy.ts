/**
 * The proxy setting of a router, stored in a private file in its data directory. The router reads the file itself, so the
 * commands of its rules never inherit the proxy variables. The setting is not in the config file, so that earlier releases
 * still start.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { type ProxyEnv, proxyValueOf } from '../../../messaging/nats/proxy/variables.js';

export const proxyFileIn = (directory: string): string => join(directory, 'proxy.env');

/** @throws QuorateError `invalid-config` if the file exists, but cannot be read */
export function readProxyFile(directory: string): ProxyEnv {
  const file = proxyFileIn(directory);
  const remedy = 'Run `quorate deploy router` as root, which gives the file to the user of the router.';
  return existsSync(file) ? parseEnv(readTextFile(file, { what: 'the proxy setting', remedy })) : {};
}

/** The `proxyEnv` of a router's connections. Undefined if it has no stored proxy, so that the environment applies. */
export function storedProxy(directory: string | undefined): ProxyEnv | undefined {
  const stored = directory === undefined ? {} : readProxyFile(directory);
  return proxyValueOf(stored, 'HTTPS_PROXY') || proxyValueOf(stored, 'HTTP_PROXY') ? stored : undefined;
}
