/** The agent keeps what belongs to a file besides its text, and reloads only for a write that has happened. */
import { execFileSync, spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { attributesWarning, copyAttributes } from '../../../console/agent/files/attributes.js';
import { sha256Of } from '../../../console/agent/files/file-version.js';
import { Agent } from '../../../console/agent/index.js';
import { noConfig } from '../../../messaging/clients/router/config/guard-state.js';
import { isSpareFolder } from '../../../messaging/contents/file-names.js';
import type { RouterClient } from '../../../messaging/index.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { machine, never } from './support/machine.js';

const withPython = spawnSync('python3', ['-c', 'import os; os.setxattr']).status === 0 ? test : test.skip;
const withMounts = process.getuid?.() === 0 && spawnSync('unshare', ['-m', 'true']).status === 0 ? test : test.skip;

withPython('a replaced file keeps its ACL and its extended attributes, unless the agent has warned', async (t) => {
  const { start, site, file, writeByHand } = machine();
  const python = (code: string) =>
    execFileSync('python3', ['-c', `import os, struct, sys; f = sys.argv[1]; ${code}`, file], { encoding: 'utf8' });
  const attributes = () =>
    python('print(os.stat(f).st_mode, [(n, os.getxattr(f, n)) for n in sorted(os.listxattr(f))])');
  writeByHand('old\n');
  const entries = '1, 6, -1, 2, 4, 65534, 4, 0, -1, 16, 4, -1, 32, 0, -1';
  python(
    `os.setxattr(f, "system.posix_acl_access", struct.pack("<I" + 5 * "HHi", 2, ${entries})); os.setxattr(f, "user.note", b"x")`,
  );
  const before = attributes();
  await start().apply('new');
  t.deepEqual([site(), attributes() === before], ['new\n', attributesWarning() === undefined]);
});

test.serial('cp copies an SELinux label as an attribute, and its complaints count even if it exits with 0', (t) => {
  const [folder, before] = [temporaryDirectory('cp'), process.env['PATH']];
  writeFileSync(path.join(folder, 'cp'), '#!/bin/sh\necho "$@" >&2', { mode: 0o755 });
  process.env['PATH'] = folder;
  t.teardown(() => void Object.assign(process.env, { PATH: before }));
  t.regex(copyAttributes([[3, 1]]) ?? '', /--no-preserve=\S*context/);
  t.regex(attributesWarning() ?? '', /install GNU/);
});

withMounts('a file that is a mount point is written in place', async (t) => {
  const { start, file, writeByHand } = machine();
  const outside = path.join(temporaryDirectory('host'), 'site.conf');
  writeByHand('');
  writeFileSync(outside, 'a longer text by hand\n');
  execFileSync('mount', ['--bind', outside, file]);
  t.teardown(() => void execFileSync('umount', [file]));
  await start().apply('new');
  t.is(readFileSync(outside, 'utf8'), 'new\n');
});

test('a write that fails causes no reload, for new data and for data that has passed before', async (t) => {
  const { start, loads, file } = machine();
  const agent = start();
  for (const word of ['one', 'two']) await agent.apply(word);
  const obstacle = path.join(path.dirname(file), readdirSync(path.dirname(file)).find(isSpareFolder) ?? '');
  await agent.managed.keepReady([]);
  writeFileSync(obstacle, '');
  for (const word of ['one', 'three']) {
    const call = { signal: new AbortController().signal, key: `"${word}"`, passed: ['"one"', '"two"'], revision: 'r1' };
    await t.throwsAsync(agent.managed.apply(word, { ...call, reason: 'change' }));
    await agent.apply('two');
  }
  rmSync(obstacle);
  await agent.apply('three');
  t.deepEqual(loads(), ['one', 'two', 'three']);
});

test('an original whose path has left the rule returns with the end of the config', async (t) => {
  const { start, at, site, writeByHand } = machine();
  writeByHand('by hand');
  await start().apply('one');
  await start({ path: at('other.conf') }).apply(undefined);
  t.is(site(), 'by hand');
});

test('the end of a config leaves alone the file to which its path now points', async (t) => {
  const { start, at, file, read } = machine();
  const agent = start();
  await agent.apply('one');
  writeFileSync(at('shared'), 'mine');
  execFileSync('ln', ['-sf', at('shared'), file]);
  await agent.managed.apply(undefined, {
    signal: never,
    key: noConfig.key,
    passed: [],
    reason: 'change',
    revision: '',
  });
  t.is(read('shared'), 'mine');
});

test('the original of a rule that was renamed or deleted is kept, and named once', async (t) => {
  const { start, at, file, read, writeByHand } = machine();
  writeByHand('by hand');
  await start().apply('one');
  mkdirSync(at('agent'));
  renameSync(at('data'), at('agent/former'));
  const said: string[] = [];
  for (const _ of ['first start', 'second start']) {
    const agent = new Agent(
      { local: {}, ownPaths: [] },
      { routerId: 'edge', dataDirectory: at(''), env: {}, log: (_level, line) => said.push(line) },
    );
    agent.attach({ onConfig: () => t.fail() } as unknown as RouterClient);
    await agent.idle();
  }
  const copy = path.join('agent/former/originals', sha256Of('by hand').slice(0, 12), file);
  t.is(read(copy), 'by hand');
  t.is(said.filter((line) => line.endsWith(copy)).length, 1);
});

withPython('each of many files keeps its own attributes, also one that is deleted and returns later', async (t) => {
  const { start, at } = machine();
  const names = Array.from({ length: 250 }, (_, number) => `${number}.conf`);
  const agent = start({ files: [], folder: { path: at('conf.d'), field: 'files' }, reload: 'true' });
  const give = (text: string, from = 0) =>
    agent.apply({ files: Object.fromEntries(names.slice(from).map((name) => [name, text])) });
  const python = (code: string) =>
    execFileSync('python3', ['-c', `import os\nfor f in sorted(os.listdir()):\n if f[0] != ".": ${code}`], {
      cwd: at('conf.d'),
      encoding: 'utf8',
    });
  const listing = () => python('print(f, os.stat(f).st_mode, [os.getxattr(f, n) for n in os.listxattr(f)])');
  await give('one');
  python('os.setxattr(f, "user.name", f.encode()); os.chmod(f, 0o750)');
  const before = listing();
  for (const text of ['two', 'three', 'four', 'five']) await give(text, 2);
  await agent.managed.keepReady([]);
  await give('six');
  t.is(listing() === before, attributesWarning() === undefined);
});

test('a new private key does not take the mode of a deleted file', async (t) => {
  const { start, at } = machine();
  const agent = start({ files: [], folder: { path: at('conf.d'), field: 'files' }, reload: 'true' });
  const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  for (const files of [{ a: 'one' }, { b: '1' }, { b: '2' }, { b: '3' }, { a: key }]) await agent.apply({ files });
  t.is(statSync(at('conf.d/a')).mode & 0o777, 0o600);
});

for (const mishap of ['rm "$0"', 'echo edit >"$0.new" && mv "$0.new" "$0"'])
  withPython(`an original returns with its attributes after: ${mishap}`, async (t) => {
    const { start, file, writeByHand } = machine();
    const python = (code: string) => execFileSync('python3', ['-c', `import os, sys; f = sys.argv[1]; ${code}`, file]);
    writeByHand('old\n');
    python('os.setxattr(f, "user.note", b"x")');
    const { apply, managed } = start();
    await apply('new');
    await managed.keepReady([]);
    execFileSync('sh', ['-c', mishap, file]);
    await apply(undefined);
    t.is(python('print(os.listxattr(f))').includes('user.note'), attributesWarning() === undefined);
  });
