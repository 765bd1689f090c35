/** Compares this build with the names, flags and fields of the latest release (`surface.json`). */
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';

const timeoutMs = 600_000;

test('every released command, export, message field, JSON key, setting, error code and metric still exists', async (t) => {
  t.timeout(timeoutMs);
  const script = path.join(checkoutRoot, 'test/project/released/surface.mjs');
  const { code, stdout, stderr } = await runProcess(process.execPath, [script, checkoutRoot], { timeoutMs });
  t.is(code, 0, stdout + stderr);
});
