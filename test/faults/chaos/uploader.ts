/** A command that keeps uploading a folder of several requests, and then gives it to a config. */
import { setTimeout as sleep } from 'node:timers/promises';
import { addPacked } from '../../../console/contents/known.js';
import { upload } from '../../../console/contents/upload.js';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { unpackBlock } from '../../../messaging/contents/blocks.js';
import { rootsIn } from '../../../messaging/contents/references.js';
import { createWhenReady } from '../../../messaging/testing/create-entities.js';
import { isRetryable } from '../../../messaging/wire/errors.js';
import type { Random } from '../../support/random.js';
import { randomText, storeTree } from '../../support/trees.js';

const config = { kind: 'config', id: 'folder' };
const fileBytes = 300_000;
const pauseMs = 1_500;

export async function createFolderConfig(api: ApiClient): Promise<void> {
  await createWhenReady(api, { kind: 'configType', name: 'folder.v1', spec: { schema: {} } });
  await api.request('model.create', { ...config, name: config.id, spec: { type: 'folder.v1', data: {} } });
}

export function startUploader(api: ApiClient, random: Random) {
  /** The blocks of the last acknowledged folder, and of those after it whose outcome is unknown, by their roots. */
  const possible = new Map<string, readonly string[]>();
  const problems: string[] = [];
  let [isStopped, stored] = [false, 0];

  async function storeOne(): Promise<void> {
    const packed = new Map<string, Uint8Array>();
    const files = storeTree({ same: 'in each folder', large: randomText(random, fileBytes) }, packed);
    for (const block of packed.values()) addPacked(block);
    const [root = ''] = rootsIn(files);
    await upload(api, [root]);
    possible.set(root, [...packed.keys()]);
    await api.request('model.update', { ...config, patch: { spec: { data: { files } } } }, { timeoutMs: 15_000 });
    for (const other of possible.keys()) if (other !== root) possible.delete(other);
    stored += 1;
  }

  const running = (async () => {
    while (!isStopped || stored === 0) {
      await storeOne().catch((error: unknown) => isRetryable(error) || problems.push(`an upload has failed: ${error}`));
      if (problems.length > 0) return;
      await sleep(pauseMs);
    }
  })();

  return {
    async stop(): Promise<void> {
      isStopped = true;
      await running;
    },
    /** Checks that each member holds the whole folder. */
    async problemsOn(members: Iterable<string>): Promise<readonly string[]> {
      const [root = ''] = rootsIn((await api.request('model.get', config)).entity.spec);
      if (!possible.has(root)) problems.push('the config has lost an acknowledged folder');
      for (const node of members)
        for (const hash of possible.get(root) ?? []) {
          const { blocks } = await api.request('content.get', { hashes: [hash] }, { node });
          if (unpackBlock(Buffer.from(blocks[0] ?? '', 'base64'))?.hash !== hash)
            problems.push(`${node} lacks the block ${hash}`);
        }
      return problems;
    },
  };
}
