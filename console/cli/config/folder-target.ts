/** `quorate auth` chooses its cluster by a key folder, whatever context or cluster name is selected. */
import { shellOption } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { serversOf } from '../../auth/deployment.js';
import { AuthStore } from '../../auth/store.js';
import { contextsPath, isOfStore, readContexts } from '../../session/contexts.js';
import { folderSetting, reachSetting } from '../flags/deployment.js';
import { clientSettings } from './common.js';
import { resolveSettings, type Sources, sourceOf } from './resolve.js';
import { inContext } from './sources.js';

interface FolderTarget {
  /** The options with which other commands reach the folder's cluster. */
  readonly options: readonly string[];
  /** Present if the folder was not named, and other commands would use another cluster. */
  readonly warning?: string;
}

export async function folderTargetOf(sources: Sources): Promise<FolderTarget> {
  const isFileNamed = 'config' in sources.flags || Boolean(sources.env['QUORATE_CONFIG']);
  const file = await inContext(sources, isFileNamed, async () => 'file').catch(() => sources.file);
  // The command itself reports a folder that cannot be read.
  return tryOr(() => targetIn(sources, { ...sources, file }), { options: [] });
}

/** @param selected the sources that a command with a context would have */
function targetIn(sources: Sources, selected: Sources): FolderTarget {
  const { directory, servers } = resolveSettings({ directory: folderSetting, servers: reachSetting }, sources);
  const store = new AuthStore(directory);
  const deployment = store.read();
  const [context] =
    Object.entries(readContexts(contextsPath(sources.env)).byName).find(
      ([, each]) => each.cluster === deployment.cluster && isOfStore(each, store),
    ) ?? [];
  const nats = shellOption('nats', (servers ?? serversOf(deployment)).join(','));
  const options =
    context === undefined
      ? [nats, shellOption('cluster', deployment.cluster)]
      : [shellOption('context', context), ...(servers === undefined ? [] : [nats])];

  const { cluster } = resolveSettings({ cluster: clientSettings.cluster }, selected);
  const source = sourceOf(clientSettings.cluster, selected);
  if ('dir' in sources.flags || source === undefined || cluster === deployment.cluster) return { options };
  const warning = `this command acts on cluster ${deployment.cluster}, whose keys are in ${directory}, not on ${cluster} (${source.label}); --dir names another key folder`;
  return { options, warning };
}
