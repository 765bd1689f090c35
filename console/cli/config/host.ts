/** Lets commands on a host of `quorate deploy` reach its cluster without options, with the host's read-only key. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { clientConfigFile, hostConfigPaths } from '../../deploy/host/layout.js';
import type { ConfigFile } from '../../formats/yaml/config-file.js';
import type { ClientSettings } from '../../session/session.js';
import type { Command } from '../framework/command.js';
import { clientSettings } from './common.js';
import { loadConfigFile } from './file.js';
import { withNatsTools } from './nats-tools.js';
import { resolveSettings, type Sources, sourceOf } from './resolve.js';

export const isControllerConfig = (file: ConfigFile | null): boolean =>
  file !== null && resolve(file.path) === hostConfigPaths.controller;

/** Adds the host's settings, unless the user has chosen other servers, another name or another kind of credentials. */
export function withHostClient(command: Command, sources: Sources): Sources {
  const actsAsController =
    command.readsHostConfig === true || Object.values(command.settings).some(({ key }) => key?.startsWith('node.'));
  if (actsAsController || !existsSync(clientConfigFile)) return sources;
  // The controller's own key may not send the requests of an operator.
  const own = isControllerConfig(sources.file) ? null : sources.file;
  const given = withNatsTools({ ...sources, file: own }, true);
  const { nats, user, token, tokenFile, nkeySeedFile, as } = clientSettings;
  if ([nats, user, token, tokenFile, nkeySeedFile, as].some((each) => sourceOf(each, given) !== undefined))
    return sources;
  const host = loadConfigFile(clientConfigFile, null);
  const holder = (key: string): ConfigFile => (own?.get(key) === undefined ? host : own);
  const file: ConfigFile = {
    ...host,
    get: (key) => holder(key).get(key),
    where: (key, inside) => holder(key).where(key, inside),
  };
  return { ...sources, file };
}

/** Settings that connect with the key of this host's controller, which every release has installed. */
export function asHostController(id: string): ClientSettings & { readonly speaksAs: 'controller' } {
  const file = loadConfigFile(hostConfigPaths.controller, null);
  const settings = resolveSettings(clientSettings, { flags: { as: id }, env: {}, file });
  return { ...settings, timeoutMs: 5_000, speaksAs: 'controller' };
}
