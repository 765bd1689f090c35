/** The files and settings that an enrolment gives to a router. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { serverListsOf } from '../../../messaging/clients/router/connection/servers.js';
import { endpointFileName, readEndpointFile } from '../../../messaging/clients/router/disk/endpoint-file.js';
import { readLastServer } from '../../../messaging/clients/router/disk/last-server.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { withSettings } from '../../formats/yaml/config-edit.js';
import { toYaml } from '../../formats/yaml/serialize.js';
import { parseYaml, yamlError } from '../../formats/yaml/typed-yaml.js';
import { spellingsIn, valueAt } from '../../local/config-keys.js';
import type { EnrolmentToken } from './token.js';

export function routerFilesIn(directory: string) {
  const at = (name: string): string => join(directory, name);
  return { seed: at('router.seed'), creds: at('router.creds'), authority: at('ca.pem'), config: at('quorate.yaml') };
}

/**
 * Returns the text of the config file for the router that is enrolled in `directory`. If the file exists, only the
 * connection settings and the router's id are changed.
 * @throws QuorateError `invalid-config`
 */
export function routerConfig(token: EnrolmentToken, directory: string, path: string, present: string | null): string {
  const { servers: nats, cluster, router: id } = token;
  const files = routerFilesIn(directory);
  const key = token.jwt === undefined ? { nkeySeedFile: files.seed } : { credsFile: files.creds };
  const tls = { caFile: files.authority, first: token.tlsFirst };
  if (present === null) return toYaml({ nats, cluster, ...key, tls, router: { id, dataDir: directory } });
  return withSettings(present, path, {
    nats,
    cluster,
    // NATS accepts one kind of credentials at a time.
    user: null,
    passwordFile: null,
    tokenFile: null,
    nkeySeedFile: key.nkeySeedFile ?? null,
    credsFile: key.credsFile ?? null,
    'tls.caFile': tls.caFile,
    'tls.first': tls.first ?? null,
    'router.id': id,
    'router.dataDir': path === files.config ? directory : undefined,
  });
}

/** The router that a config file names; its fields are undefined if there is no such file. @throws QuorateError `invalid-config` */
export function configuredRouter(path: string): Readonly<Record<'cluster' | 'id' | 'nats' | 'dataDir', unknown>> {
  const text = existsSync(path) ? readTextFile(path) : '';
  try {
    const held = spellingsIn(Object(parseYaml(text, { texts: true })));
    const at = (key: string): unknown => valueAt(held, key.split('.'));
    return { cluster: at('cluster'), id: at('router.id'), nats: at('nats'), dataDir: at('router.dataDir') };
  } catch (error) {
    throw yamlError(error, text, path);
  }
}

/** The servers that the router in `directory` would try: the configured ones, and those that it has learned since. */
export async function currentServers(
  configured: readonly string[],
  directory: string,
  cluster: string,
): Promise<readonly string[]> {
  const saved = await readEndpointFile(join(directory, endpointFileName), cluster);
  const list = saved.found === 'list' ? saved.list : null;
  const last = await readLastServer(directory, cluster);
  return serverListsOf({ configured, hasTlsSettings: false, list, last }, Math.random)[0] ?? configured;
}
