/**
 * The clusters that the console can switch to. This module lists the contexts, checks the health of each cluster, and
 * provides the settings for connecting to it.
 */

import { tryOr } from '../../../messaging/util/try-or.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { readCluster } from '../../session/cluster-view.js';
import { contextsPath, readContexts, requireUsable } from '../../session/contexts.js';
import { type ClientSettings, withSession } from '../../session/session.js';
import type { CommandContext, Target } from '../../terminal/context.js';
import { Output } from '../../terminal/output.js';
import type { Clusters, Origin } from '../../tui/state/clusters.js';
import { clientSettings } from './common.js';
import { withNatsTools } from './nats-tools.js';
import { resolveSettings } from './resolve.js';
import { connectionOptionsIn, targetOf, withContext } from './target.js';

/** A cluster that has not answered after this time is shown as unreachable. */
const lookMaxMs = 3_000;

/**
 * Returns the connection settings of a context. Among the flags and environment variables, only --insecure, the
 * password and the token apply, because the others describe the cluster with which the console was started.
 */
export function settingsOf({ env }: Pick<CommandContext, 'env'>, name: string, insecure: boolean) {
  const path = contextsPath(env);
  const context = readContexts(path).byName[name] ?? {};
  requireUsable(name, context, path);
  const { QUORATE_PASSWORD, QUORATE_TOKEN } = env;
  const others = Object.entries(env).filter(([variable]) => !/^(?:QUORATE|NATS)_/.test(variable));
  const sources = withNatsTools(
    {
      flags: { insecure: insecure || undefined, context: name },
      env: { ...Object.fromEntries(others), QUORATE_PASSWORD, QUORATE_TOKEN },
      file: withContext(null, name, context, path),
    },
    true,
  );
  const given: ClientSettings = resolveSettings(clientSettings, sources);
  return { given, target: targetOf(sources), options: connectionOptionsIn(sources) };
}

export function originOf({ env, out }: Pick<CommandContext, 'env' | 'out'>, target: Target | null): Origin {
  const context = target?.context ?? null;
  const { label, color } = context === null ? {} : (readContexts(contextsPath(env)).byName[context] ?? {});
  // The commands of a console are pasted into another shell, which may have another folder or context by then.
  const implied = target?.implied === undefined ? [] : [target.implied];
  const aim = out.aim && { ...out.aim, options: [...implied, ...out.aim.options] };
  return { from: target?.from ?? '', context, aim, mark: { label, color } };
}

export function clustersOf(context: CommandContext, insecure: boolean): Clusters {
  const { env, out } = context;
  const quiet = new Output({ ...out.io, stderr: { write: () => true } }, { json: false, quiet: true, noColor: true });
  return {
    list: () =>
      Object.entries(readContexts(contextsPath(env)).byName).map(([name, { label, color }]) => {
        // `look` reports a context whose nats context is gone.
        const { cluster = '', servers = [] } = tryOr(() => settingsOf(context, name, insecure).target, null) ?? {};
        return { name, cluster, servers, mark: { label, color } };
      }),
    look: async (name) => {
      try {
        const { given } = settingsOf(context, name, insecure);
        const { health, rows } = await withSession({ out: quiet }, { ...given, timeoutMs: lookMaxMs }, ({ client }) =>
          readCluster(client, given.cluster),
        );
        const leader = rows.find((row) => row.leads)?.id ?? null;
        return { level: health.level, sentence: health.sentence, leader, isReached: true };
      } catch (error) {
        return { level: 'bad', sentence: toQuorateError(error).message, leader: null, isReached: false };
      }
    },
  };
}
