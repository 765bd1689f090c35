// Provides versions of Node other than the checkout's own, from the npm package `node` or from the user.
import { mkdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fail, run } from './say.mjs';

/** Installs into `target`. Returns the reason for a failure, or undefined. A failure leaves nothing behind. */
export function installOtherNode(version, target) {
  rmSync(target, { recursive: true, force: true });
  mkdirSync(target, { recursive: true });
  const manifest = { dependencies: { node: version }, allowScripts: { node: true } };
  writeFileSync(path.join(target, 'package.json'), JSON.stringify(manifest));
  const { ok, output } = run('npm', ['install', '--no-audit', '--no-fund', '--loglevel=error'], { cwd: target });
  if (ok) return undefined;
  rmSync(target, { recursive: true, force: true });
  return `npm install failed: ${output.split('\n')[0]}`;
}

/** The Node that QUORATE_TEST_NODE names, or else this one. */
export function nodeForTests() {
  const named = process.env.QUORATE_TEST_NODE;
  if (!named) return { file: process.execPath, version: process.versions.node };
  const { ok, output } = run(path.resolve(named), ['--print', 'process.versions.node']);
  if (!ok) fail(`QUORATE_TEST_NODE=${named} is not the path of a Node that runs; correct or unset it.`, 2);
  return { file: realpathSync(named), version: output };
}
