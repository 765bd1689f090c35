/** The cluster of an open console. It is identified by its name and its authority, while its servers may change. */

import { devNull } from 'node:os';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { OwnCluster } from '../../tui/state/clusters.js';
import { settingsOf } from './clusters.js';
import { clientSettings } from './common.js';
import { authoritiesIn, isSameSet, type Route } from './route.js';

/**
 * Removes the variables that describe another cluster, and keeps the secrets. The result is for whole commands, so unlike
 * `settingsOf`, this also keeps QUORATE_INSECURE and the variables that do not concern the connection.
 */
export function withoutConnection(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const { password: _password, token: _token, insecure: _insecure, ...choosing } = clientSettings;
  const names = Object.values(choosing).map((setting) => setting.env);
  return Object.fromEntries(Object.entries(env).filter(([name]) => !names.includes(name) && !name.startsWith('NATS_')));
}

export function ownClusterOf(route: Route): OwnCluster {
  const authorities = authoritiesIn(route.tlsCa);
  const plannedServers = (): readonly string[] | null => {
    if (authorities.length === 0) return null;
    const planned = tryOr(() => settingsOf(route, route.context ?? route.cluster, false).given, null);
    const isOwn = planned?.cluster === route.cluster && isSameSet(authoritiesIn(planned.tlsCa), authorities);
    return isOwn ? planned.nats : null;
  };
  // Servers that the operator has chosen instead of those of the context, such as a tunnel, stay.
  const followsContext = isSameSet(plannedServers() ?? [], route.nats);
  let servers: readonly string[] = route.nats;
  return {
    servers: () => {
      if (followsContext) servers = plannedServers() ?? servers;
      return servers;
    },
    invocationOf: async (line) =>
      (await import('./invocation.js')).invocationOf(line, { ...route, nats: [...servers], authorities }),
  };
}

/** A cluster without credentials. The empty config file sets the context in use aside. */
export function localCluster(env: NodeJS.ProcessEnv, cluster: string, url: string): OwnCluster {
  const flags = ` ${shellOption('nats', url)} ${shellOption('config', devNull)}`;
  return ownClusterOf({ cluster, nats: [url], context: null, flags, env: withoutConnection(env) });
}
