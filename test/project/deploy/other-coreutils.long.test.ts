/** Repeats the tests of the host's script and of the agent's files with other programs than GNU's on the PATH. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { remoteWord } from '../../../console/deploy/remote/ssh.js';
import { checkoutRoot, findTool, toolPath } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const files = [
  'project/deploy/kept-files',
  'unit/console/deploy/host-lock',
  'system/agent/managed-file.long',
  'system/agent/ownership.long',
].map((name) => `dist/test/${name}.test.js`);

/** Only the set-up of the tests runs these programs. */
const ofSetUp = ['unshare', 'mount', 'umount'];

for (const tool of ['rust-coreutils', 'busybox'] as const)
  (findTool(tool) === undefined ? test.skip : test.serial)(`hosts and agents handle files with ${tool}`, async (t) => {
    t.timeout(400_000);
    const [program, folder] = [toolPath(tool), temporaryDirectory(tool)];
    const names = execFileSync(program, ['--list'], { encoding: 'utf8' }).trim().split('\n');
    for (const name of names.filter((each) => !ofSetUp.includes(each)))
      writeFileSync(path.join(folder, name), `#!/bin/sh\nexec ${remoteWord(program)} '${name}' "$@"\n`, {
        mode: 0o755,
      });
    const { code, stdout, stderr } = await runProcess(
      process.execPath,
      ['node_modules/ava/entrypoints/cli.js', ...files],
      {
        cwd: checkoutRoot,
        env: { ...process.env, PATH: `${folder}:${process.env['PATH']}` },
        timeoutMs: 300_000,
      },
    );
    t.is(code, 0, `${stdout}${stderr}`);
  });
