/** The model that a router has saved, after an editor or a newer version has written it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { readModelFile, writeModelFile } from '../../../../../../messaging/clients/router/disk/model-file.js';
import { modelFileName } from '../../../../../../messaging/clients/router/disk/model-path.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';

async function findingAfter(edit: (text: string) => string) {
  const directory = temporaryDirectory();
  const path = join(directory, modelFileName);
  const owner = { cluster: 'c', router: 'r1', scope: 'whole' } as const;
  const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 1 } as const;
  await writeModelFile(path, owner, { clusterId: null, position, entities: [], liveAt: 0 });
  writeFileSync(path, edit(readFileSync(path, 'utf8')));
  return readModelFile({ ...owner, directory, list: null, ageMaxMs: Number.POSITIVE_INFINITY, now: 0 });
}

test('a router uses its saved model with a byte order mark and the line endings of Windows', async (t) => {
  t.like(await findingAfter((text) => `\ufeff${text.replaceAll('\n', '\r\n')}`), { found: 'model' });
});

test('a saved model of a newer version is not called damaged', async (t) => {
  const finding = await findingAfter((text) => text.replace('"formatVersion": 1', '"formatVersion": 3'));
  t.regex(JSON.stringify(finding), /"unreadable".*format of a newer version/);
});
