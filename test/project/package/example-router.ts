/** Runs the example router's own AVA test as its reader would: copied into a project that depends on the installed package. */
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot, toolPath } from '../../support/checkout.js';
import { type FinishedProcess, runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

/** @param installed the folder of the installed package */
export function testExampleRouter(installed: string): Promise<FinishedProcess> {
  const project = temporaryDirectory('router-project');
  cpSync(path.join(installed, 'deploy', 'tcp-router'), project, { recursive: true });
  writeFileSync(path.join(project, 'package.json'), '{ "name": "my-router", "type": "module" }');
  mkdirSync(path.join(project, 'node_modules'));
  symlinkSync(installed, path.join(project, 'node_modules', 'quorate'));
  const ava = path.join(checkoutRoot, 'node_modules', 'ava');
  symlinkSync(ava, path.join(project, 'node_modules', 'ava'));
  const env = { NATS_SERVER: toolPath('nats-server'), NO_COLOR: '1', FORCE_COLOR: undefined };
  const options = { name: 'ava', cwd: project, env, timeoutMs: 180_000 };
  return runProcess(process.execPath, [path.join(ava, 'entrypoints', 'cli.js'), 'router.test.js'], options);
}
