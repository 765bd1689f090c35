/** Uploads the files that a command is about to write, with a progress line. Blocks that the cluster already has are skipped. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { rootsOfEntities } from '../../contents/copies.js';
import { upload } from '../../contents/upload.js';
import { formatBytes } from '../../presentation/format.js';
import type { Output } from '../../terminal/output.js';
import { ProgressLine } from '../../terminal/progress.js';

export async function uploadFiles(
  { out, signal }: { readonly out: Output; readonly signal: AbortSignal },
  client: ApiClient,
  entities: Parameters<typeof rootsOfEntities>[0],
): Promise<void> {
  const progress = new ProgressLine(out, 'Uploading', formatBytes);
  await upload(client, rootsOfEntities(entities), { signal, onProgress: progress.show }).finally(() => progress.end());
}
