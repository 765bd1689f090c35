/** `npm run archive` refuses a Node that would not run on the hosts that the deployment guide lists. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { checkoutRoot, findTool, hasSharedNode } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const script = path.join(checkoutRoot, 'scripts/archive/main.mjs');

async function refuses(t: ExecutionContext, args: readonly string[], cause: RegExp, node = process.execPath) {
  const folder = temporaryDirectory('archives');
  const { code, stderr } = await runProcess(node, [script, ...args, folder]);
  t.is(code, 2, stderr);
  t.regex(stderr, cause);
  t.deepEqual(readdirSync(folder), []);
}

function fileOf(contents: string): string {
  const file = path.join(temporaryDirectory('node'), 'node');
  writeFileSync(file, contents, 'latin1');
  return file;
}

const conda = findTool('node-conda');
(conda ? test : test.skip)("conda-forge's Node is refused, whether it runs the build or is named", async (t) => {
  const cause = /needs shared libraries that a host may lack \(libnode.*nodejs\.org.*--node/;
  await refuses(t, [], cause, conda);
  await refuses(t, ['--node', conda ?? ''], cause);
});

const withOfficialNode = hasSharedNode ? test.serial.skip : test.serial;

for (const [what, change, cause] of [
  ['with another library', (all) => all.replace('libatomic.so.1', 'libicuuc.so.78'), /may lack \(libicuuc\.so\.78\)/],
  ['for a newer glibc', (all) => all.replace('GLIBC_2.28', 'GLIBC_2.35'), /may lack \(GLIBC_2\.35\)/],
  ['for a newer libstdc++', (all) => all.replace('GLIBCXX_3.4.21', 'GLIBCXX_3.4.30'), /lack \(GLIBCXX_3\.4\.30\)/],
  ['of an older version', (all) => all.replace(/node\.js\/v\d\d/, 'node.js/v24'), /is Node 24\..*needs 26/],
  ['for another processor', (all) => `${all.slice(0, 0x12)}\x15${all.slice(0x13)}`, /neither for x64 nor/],
  ['that is cut off', (all) => all.slice(0, all.length / 2), /is not a whole program/],
] as const satisfies readonly (readonly [string, (all: string) => string, RegExp])[])
  withOfficialNode(`a Node ${what} is refused`, (t) =>
    refuses(t, ['--node', fileOf(change(readFileSync(process.execPath, 'latin1')))], cause),
  );

test('a relative path counts from the folder in which npm was called', async (t) => {
  const cwd = path.join(checkoutRoot, 'docs');
  const { stderr } = await runProcess('npm', ['run', 'archive', '--', '--node', 'README.md'], { cwd });
  t.regex(stderr, /docs\/README\.md is not a whole program/);
});

withOfficialNode('a slip in the arguments is named', async (t) => {
  await refuses(t, ['--node', '/no/such/node'], /cannot be read \(ENOENT\)/);
  await refuses(t, ['--node', checkoutRoot], /cannot be read \(EISDIR\).*bin\/node/);
  await refuses(t, ['--node', fileOf('#!/bin/sh\nexec node "$@"\n')], /is not a whole program/);
  await refuses(t, ['--node', '/usr/bin/env'], /is not Node|may lack/);
  await refuses(t, ['--node', process.execPath, '--node', process.execPath], /two Nodes are for/);
  await refuses(t, ['--nodes', process.execPath], /usage:/);
  await refuses(t, ['other'], /only one folder/);
  t.regex(
    (await runProcess(process.execPath, [script, process.execPath])).stderr,
    /is a file.*\n.*archive -- \[--node/,
  );
});
