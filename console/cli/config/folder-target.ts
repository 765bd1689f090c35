/**
 * `quorate auth` chooses its cluster by the key folder, which may belong to another cluster than the selected context or
 * cluster name.
 */
import { shellOption } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { serversOf } from '../../auth/folder/deployment.js';
import { AuthStore } from '../../auth/folder/store.js';
import { contextsPath, isOfStore, readContexts } from '../../session/contexts.js';
import { usageError } from '../../terminal/context.js';
import { folderSetting, reachSetting } from '../flags/deployment.js';
import { clientSettings } from './common.js';
import { resolveSettings, type Sources, sourceOf } from './resolve.js';
import { inContext } from './sources.js';

interface FolderTarget {
  /** The options with which other commands reach the folder's cluster. */
  readonly options: readonly string[];
  /** Present if no flag names the folder, and other commands would use another cluster. */
  readonly mismatch?: {
    readonly directory: string;
    readonly ofFolder: string;
    readonly selected: string;
    readonly selectedBy: string;
  };
}

/**
 * @param changesKeys whether the command issues or revokes a key
 * @throws QuorateError `usage` if it would do so in the default folder, while another cluster is selected
 */
export async function folderTargetOf(
  sources: Sources,
  changesKeys: boolean,
): Promise<{ readonly options: readonly string[]; readonly warning?: string }> {
  const isFileNamed = 'config' in sources.flags || Boolean(sources.env['QUORATE_CONFIG']);
  const file = await inContext(sources, isFileNamed, async () => 'file').catch(() => sources.file);
  // The command itself reports a folder that cannot be read.
  const { options, mismatch }: FolderTarget = tryOr(() => targetIn(sources, { ...sources, file }), { options: [] });
  if (mismatch === undefined) return { options };
  const { directory, ofFolder, selected, selectedBy } = mismatch;
  if (changesKeys && sourceOf(folderSetting, sources) === undefined)
    throw usageError(
      `${directory} holds the keys of the cluster ${ofFolder}, but ${selected} is selected (${selectedBy}); nothing was changed`,
      `Give ${shellOption('dir', directory)} for ${ofFolder}, or --dir with the key folder of ${selected}.`,
    );
  const warning = `this command acts on cluster ${ofFolder}, whose keys are in ${directory}, not on ${selected} (${selectedBy}); --dir names another key folder`;
  return { options, warning };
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
  return {
    options,
    mismatch: { directory, ofFolder: deployment.cluster, selected: cluster, selectedBy: source.label },
  };
}
