/** The functions of the host's script that delete an installation, run on stand-in folders. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { checkoutRoot } from '../../support/checkout.js';
import { quickCount } from '../../support/sample.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { drawn } from '../../support/texts.js';

const onLinux = process.platform === 'linux' ? test : test.skip;
const withMounts = spawnSync('unshare', ['--mount', 'true']).status === 0 ? test : test.skip;
const [functions] = readFileSync(path.join(checkoutRoot, 'dist/packed/host.sh'), 'utf8').split(
  '# These steps also run',
);

/** Runs `lines` in a small installed archive, with `names` as their arguments. */
function inInstallation(lines: string, names: readonly string[] = [], wrapper: readonly string[] = []): string {
  const script = `${functions}
    flush() { :; }; await_other_steps() { :; }
    is_archive=true package=$OPT/quorate previous=$OPT/previous staging=$OPT/staged
    mkdir -p "$package/deploy" "$package/docs"; cd "$package"
    echo '{"version": "2.0.0"}' >package.json; echo ours >deploy/site.jq; echo ours >docs/page
    find . -type f ! -name $listed -exec sha256sum {} + >$listed
    ${lines}`;
  const env = { PATH: process.env['PATH'], OPT: temporaryDirectory('opt') };
  const { stdout, stderr } = spawnSync('env', [...wrapper, 'sh', '-c', script, 'sh', 'step', '60', ...names], {
    env,
    encoding: 'utf8',
  });
  return stdout + stderr;
}

onLinux('added and changed files are kept whatever their names, and only those', async (t) => {
  const name = fc.string({ unit: fc.constantFrom(...'a é*\n\\\'"-$'), minLength: 1, maxLength: 5 });
  const property = fc.property(fc.uniqueArray(name, { maxLength: 4 }), (names) => {
    const said = inInstallation(
      `for each; do echo ours >"docs/$each"; done; echo mine >deploy/site.jq; retire "$package"
      cd "$own"; find . ! -type d -exec printf '|%s' {} +`,
      names,
    );
    const [notice = '', ...kept] = said.split('|./');
    assert.match(notice, /^Kept in .*quorate\.kept-/m);
    assert.deepEqual(kept.sort(), ['deploy/site.jq', ...names.map((each) => `docs/${each}`)].sort());
  });
  await t.notThrowsAsync(fc.assert(property, drawn(quickCount(20))));
});

onLinux('an untouched archive leaves nothing, one without a list stays whole, and no link is followed', (t) => {
  t.is(inInstallation('cd /; retire "$package"; ls -A "$OPT"'), '');
  t.regex(inInstallation('mkdir docs/empty; retire "$package"; ls "$own/docs"'), /\nempty\n$/);
  t.regex(inInstallation('ln -s "$package" ../link; retire "$OPT/link"; cat docs/page'), /the link.*\nours\n$/);
  t.regex(inInstallation('rm $listed; retire "$package"; cat "$own/docs/page"'), /whole replaced.*\nours\n$/);
  t.regex(inInstallation('mv docs ..; ln -s ../docs; retire "$package"; cat "$own/docs/page"'), /\nours\n$/);
});

onLinux('a host is judged by its installed version, whatever marker is left', (t) => {
  const judged = (earlier: string) =>
    inInstallation(`: >$switched; echo ${earlier} >"$previous.version"; is_upgraded && echo new || echo old`);
  t.deepEqual([judged('1.0.0'), judged('2.0.0')], ['new\n', 'old\n']);
});

onLinux('a package that does not fit is refused before it is received', (t) => {
  t.regex(inInstallation('stage sum 999999999999'), /has \d+ MiB free, but the package needs/);
  t.regex(inInstallation('stage sum 1'), /did not arrive completely/);
});

onLinux('if the free space is unknown, the step warns and continues', (t) => {
  const said = inInstallation('df() { return 1; }; stage sum 1');
  t.regex(said, /^Warning: could not check the free space.*did not arrive completely/ms);
});

withMounts('nothing is deleted through a mount, from an archive or from a package of npm', (t) => {
  for (const isArchive of [true, false]) {
    const said = inInstallation(
      `is_archive=${isArchive}; cp -r deploy "$OPT/git"; mount --bind "$OPT/git" deploy
      mv "$package" "$package 1"; package="$package 1"; retire "$package"; cat "$OPT/git/site.jq"`,
      [],
      ['unshare', '--mount'],
    );
    t.regex(said, /something is mounted in it.*\nours\n$/);
  }
});
