/** Deals with the configs of a file to import whose stored files are neither in it nor in the cluster. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { packFileName } from '../../../../messaging/contents/pack-file.js';
import { rootsOfEntities } from '../../../contents/copies.js';
import { isComplete } from '../../../contents/known.js';
import { missingAmong } from '../../../contents/upload.js';
import { invalidImport } from '../../../model-files/invalid-import.js';
import type { AnySource, Wanted } from '../../../model-files/source.js';

/**
 * A router saves only the files of its own configs, so any other config of its model is marked, and left out.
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
