/**
 * Snapshots that operators download with `quorate snapshot save`. A new one is written to the transfer folder, which is
 * emptied at every start, and is deleted when its client has finished or has stopped reading. A snapshot of the catalogue
 * is read where it is.
 */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { ignoringErrors } from '../../../../messaging/util/try-or.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { type SnapshotFile, transferFolderName } from '../../../storage/index.js';
import type { Context } from '../../context/index.js';
import type { BackupCatalogue } from './catalogue.js';

/** Maximum number of concurrent downloads. Each takes as much disk space as the model. */
export const downloadsMax = 2;
/** A download that is not read for this long is deleted. */
export const downloadIdleMsMax = 60_000;
/** Size of a chunk. Even in base64, it stays well below the `max_payload` that controllers require anyway. */
const pieceBytes = 192 * 1024;

export class SnapshotDownloads {
  readonly #context: Context;
  readonly #catalogue: Pick<BackupCatalogue, 'read' | 'verify'>;
  readonly #open = new Map<
    string,
    { readonly file: SnapshotFile; readonly isTemporary: boolean; cancelExpiry: () => void }
  >();
  /** The client of each download that is open or being written. */
  readonly #clients = new Map<string, string>();
  #made = 0;
  #stopped = false;

  constructor(context: Context, catalogue: Pick<BackupCatalogue, 'read' | 'verify'>) {
    this.#catalogue = catalogue;
    this.#context = context;
  }

  /** Writes a snapshot for the request with this id, or opens the one with this name. @throws QuorateError `overloaded` */
  async open(id: string, client: string, name?: string): Promise<ApiResult<'snapshot.open'>> {
    // One further download is kept for other clients, so that a single key cannot prevent all backups.
    const reserved = [...this.#clients.values()].includes(client) ? 0 : 1;
    if (this.#clients.size >= downloadsMax + reserved)
      throw new QuorateError('overloaded', `this controller is already sending ${this.#clients.size} snapshots`, {
        remedy: 'Try again in a minute, or ask another controller with --node ID.',
        details: { retryAfterMs: 1_000 },
      });
    if (this.#clients.has(id)) throw new QuorateError('already-exists', 'a download with this request id is open');
    const { storage, dataDirectory } = this.#context;
    this.#made += 1;
    this.#clients.set(id, client);
    const path = join(dataDirectory, transferFolderName, `download-${this.#made}.snapshot`);
    const file = await (name === undefined ? storage.createSnapshot(path) : this.#kept(name)).catch(
      (error: unknown) => {
        this.#clients.delete(id);
        throw error;
      },
    );
    if (this.#stopped) throw new QuorateError('stopping');
    this.#open.set(id, { file, isTemporary: name === undefined, cancelExpiry: this.#expire(id) });
    return { id, sizeBytes: file.sizeBytes, sha256: file.sha256, position: file.manifest.meta.position };
  }

  /** Returns one chunk. A read at the end of the file deletes the snapshot. @throws QuorateError `not-found` */
  async read({ id, offset }: ApiParsedParams<'snapshot.read'>): Promise<ApiResult<'snapshot.read'>> {
    const download = this.#open.get(id);
    if (download === undefined)
      throw new QuorateError('not-found', 'the controller no longer has this snapshot', {
        remedy: 'The controller has restarted, or the transfer paused for a minute. Save the snapshot again.',
      });
    download.cancelExpiry();
    if (offset >= download.file.sizeBytes) {
      this.#delete(id);
      return { data: '' };
    }
    download.cancelExpiry = this.#expire(id);
    return {
      data: Buffer.from(await this.#catalogue.read(download.file, offset, pieceBytes)).toString('base64'),
    };
  }

  stop(): void {
    this.#stopped = true;
    for (const [id, { cancelExpiry }] of this.#open) {
      cancelExpiry();
      this.#delete(id);
    }
  }

  /** Clusters may share a backup folder, and a key for one of them must not read the models of the others. */
  async #kept(name: string): Promise<SnapshotFile> {
    const file = await this.#catalogue.verify(name);
    if (file.manifest.clusterName === this.#context.cluster) return file;
    throw new QuorateError('invalid-request', `${name} belongs to the cluster ${file.manifest.clusterName}`, {
      remedy: 'Save it through a controller of that cluster, or copy the file from its host.',
    });
  }

  #expire(id: string): () => void {
    return this.#context.clock.after(downloadIdleMsMax, () => this.#delete(id));
  }

  #delete(id: string): void {
    const download = this.#open.get(id);
    this.#open.delete(id);
    this.#clients.delete(id);
    // Ignore an error. A failing disk raises its own alarm, and the next start empties the folder.
    if (download?.isTemporary) ignoringErrors(() => rmSync(download.file.path, { force: true }));
  }
}
