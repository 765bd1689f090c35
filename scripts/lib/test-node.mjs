// Chooses the Node on which the tests run.
import { realpathSync } from 'node:fs';
import path from 'node:path';
import { fail, run } from './say.mjs';

/** The Node that QUORATE_TEST_NODE names, or else this one. */
export function nodeForTests() {
  const named = process.env.QUORATE_TEST_NODE;
  if (!named) return { file: process.execPath, version: process.versions.node };
  const { ok, output } = run(path.resolve(named), ['--print', 'process.versions.node']);
  if (!ok) fail(`QUORATE_TEST_NODE=${named} is not the path of a Node that runs; correct or unset it.`, 2);
  return { file: realpathSync(named), version: output };
}
