/** The README's command installs a working `quorate`. It needs the npm registry. */

import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { installWith, pack } from './installed.js';
import { firstSteps } from './journey.js';

const [line = ''] =
  /^.*npm install --global .*/m.exec(readFileSync(path.join(checkoutRoot, 'README.md'), 'utf8')) ?? [];
/** The README's command packs the checkout, for which a package file or a git URL can be given instead. */
const lineFor = (source: string): string => line.replace(' .)', () => ` ${shellWord(source)})`);
const sources = { 'a package': () => pack(), 'a git URL': async () => `git+file://${checkoutRoot}` };

for (const [name, source] of Object.entries(sources))
  test.serial(`the README's command installs quorate from ${name}`, async (t) => {
    t.timeout(900_000);
    const installed = await installWith(lineFor(await source()));
    await t.notThrowsAsync(firstSteps(installed));
  });

test("the README's command names a mistyped source, and stops there", async (t) => {
  const cwd = temporaryDirectory('mistyped');
  const { code, stderr } = await runProcess('sh', ['-c', lineFor('./quorat.tgz')], {
    cwd,
    env: { npm_config_prefix: cwd },
  });
  t.not(code, 0);
  t.regex(stderr, /no such file.*quorat\.tgz/);
  t.notRegex(stderr, /usage/i);
});
