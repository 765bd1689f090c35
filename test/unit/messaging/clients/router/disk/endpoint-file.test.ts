import { mkdirSync, type PathLike, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import fsPromises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { basename, dirname, join } from 'node:path';
import test from 'ava';
import {
  endpointFileName,
  readEndpointFile,
  writeEndpointFile,
} from '../../../../../../messaging/clients/router/disk/endpoint-file.js';
import type { EndpointList } from '../../../../../../messaging/index.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';

const list: EndpointList = {
  v: 1,
  cluster: 'test',
  clusterId: 'id',
  position: { timeline: { id: 'A', epoch: 1 }, indexType: 'raft', index: 5 },
  controllers: [{ id: 'n1', name: 'n1', addresses: ['nats://n1:4222'], role: 'voter', protocol: { min: 1, max: 1 } }],
};
const newFile = () => join(temporaryDirectory('router'), 'deep', endpointFileName);

test('a written list is read back, and nothing else is left in the folder', async (t) => {
  const path = newFile();
  await writeEndpointFile(path, list);
  await writeEndpointFile(path, { ...list, position: { ...list.position, index: 6 } });
  const finding = await readEndpointFile(path, 'test');
  t.is(finding.found === 'list' ? finding.list.position.index : finding.found, 6);
  t.deepEqual(readdirSync(join(path, '..')), [endpointFileName]);
});

test('the endpoint file is written to a temporary file, synced and renamed, and then its folder is synced', async (t) => {
  const path = newFile();
  const folder = dirname(path);
  mkdirSync(folder, { recursive: true });
  const done: string[] = [];
  const { open, rename } = fsPromises;
  const nameOf = (of: PathLike) => (String(of) === folder ? 'folder' : basename(String(of)));
  const isOurs = (of: PathLike) => String(of).startsWith(folder);
  fsPromises.open = async (...given: Parameters<typeof open>) => {
    const handle = await open(...given);
    if (!isOurs(given[0])) return handle;
    const { writeFile, sync } = handle;
    handle.writeFile = async (...contents: Parameters<typeof writeFile>) => {
      done.push(`write ${nameOf(given[0])}`);
      return await writeFile.apply(handle, contents);
    };
    handle.sync = async () => {
      await sync.call(handle);
      done.push(`sync ${nameOf(given[0])}`);
    };
    return handle;
  };
  fsPromises.rename = async (from, to) => {
    await rename(from, to);
    if (isOurs(to)) done.push(`rename ${nameOf(from)} ${nameOf(to)}`);
  };
  syncBuiltinESMExports();
  try {
    await writeEndpointFile(path, list);
  } finally {
    Object.assign(fsPromises, { open, rename });
    syncBuiltinESMExports();
  }
  const beside = `.${endpointFileName}.new`;
  t.deepEqual(done, [`write ${beside}`, `sync ${beside}`, `rename ${beside} ${endpointFileName}`, 'sync folder']);
});

test('a file that is truncated at any point is reported as damaged or empty', async (t) => {
  const path = newFile();
  await writeEndpointFile(path, list);
  const whole = readFileSync(path);
  for (let size = 0; size < whole.length - 2; size += 1) {
    writeFileSync(path, whole);
    truncateSync(path, size);
    const { found } = await readEndpointFile(path, 'test');
    t.is(found, size === 0 ? 'empty' : 'damaged');
  }
});

test('a file with one changed character is reported as damaged', async (t) => {
  const path = newFile();
  await writeEndpointFile(path, list);
  const whole = readFileSync(path, 'utf8');
  writeFileSync(path, whole.replace('nats://n1:4222', 'nats://n7:4222'));
  t.is((await readEndpointFile(path, 'test')).found, 'damaged');
});

test('a list of another cluster in the file is not used', async (t) => {
  const path = newFile();
  await writeEndpointFile(path, list);
  t.is((await readEndpointFile(path, 'other')).found, 'damaged');
});

test('a missing file, or a folder in its place, is reported without throwing', async (t) => {
  const path = newFile();
  t.is((await readEndpointFile(path, 'test')).found, 'missing');
  mkdirSync(path, { recursive: true });
  t.is((await readEndpointFile(path, 'test')).found, 'unreadable');
});

// Serial, because another test also replaces `open`.
test.serial('a write that fails halfway leaves the existing file unchanged, and no temporary file', async (t) => {
  const path = newFile();
  await writeEndpointFile(path, list);
  const before = readFileSync(path, 'utf8');
  const { open } = fsPromises;
  fsPromises.open = async (...given: Parameters<typeof open>) => {
    const handle = await open(...given);
    handle.writeFile = async (contents) => {
      await handle.write(String(contents).slice(0, 20));
      throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    };
    return handle;
  };
  syncBuiltinESMExports();
  try {
    const newer = { ...list, position: { ...list.position, index: 6 } };
    await t.throwsAsync(() => writeEndpointFile(path, newer), { code: 'ENOSPC' });
  } finally {
    fsPromises.open = open;
    syncBuiltinESMExports();
  }
  t.is(readFileSync(path, 'utf8'), before);
  t.deepEqual(readdirSync(dirname(path)), [endpointFileName]);
});
