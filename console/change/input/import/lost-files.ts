/** Handles the imported configs whose stored files are neither in the import file nor in the cluster. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { packFileName } from '../../../../messaging/contents/pack-file.js';
import { rootsOfEntities } from '../../../contents/copies.js';
import { isComplete } from '../../../contents/known.js';
import { missingAmong } from '../../../contents/upload.js';
import { invalidImport } from '../../../model-files/invalid-import.js';
import type { AnySource, Wanted } from '../../../model-files/source.js';

/**
 * Marks the configs whose files are missing, so that the import leaves them out. A router saves the files of only its own
 * configs, so the other configs of its saved model may lack theirs.
 * @throws QuorateError `import-invalid` for an export or a snapshot, which has all files unless it is damaged
 */
export async function withoutLostFiles(source: AnySource, client: ApiClient, where: string): Promise<AnySource> {
  const configs = source.byKind === undefined ? source.wanted : (source.byKind.get('config') ?? []);
  const lost = new Set(
    await missingAmong(
      client,
      rootsOfEntities(configs).filter((root) => !isComplete(root)),
    ),
  );
  if (lost.size === 0) return source;
  const isLost = (wanted: Wanted): boolean => rootsOfEntities([wanted]).some((root) => lost.has(root));
  if (source.routersTimeline === undefined)
    throw invalidImport(
      `${where} is incomplete or damaged: it lacks files of the config ${Iterator.from(configs).find(isLost)?.name}`,
      'Copy the file again, or export again.',
    );
  const why = `none of the given routers has its files. Copy ${packFileName} with each model.json, or apply the config from git`;
  return { ...source, whyLeftOut: (wanted) => (isLost(wanted) ? why : undefined) };
}
