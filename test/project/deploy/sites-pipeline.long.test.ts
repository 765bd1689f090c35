/** The pipeline of deploy/sites gives a change the plain name of a commit only if that commit has all that is delivered. */
import { execFileSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

/** The message that the pipeline gives to `quorate` after a commit and these commands. */
function messageAfter(commands: string): string {
  const home = temporaryDirectory('pipeline');
  const cwd = path.join(home, 'repository/sites');
  cpSync(path.join(checkoutRoot, 'deploy/sites'), cwd, { recursive: true });
  writeFileSync(path.join(home, 'quorate'), '#!/bin/sh\nprintf %s "$QUORATE_MESSAGE"\n', { mode: 0o755 });
  const script = `commit() { git add -A; git -c user.name=a -c user.email=a@example.org commit -qm Reviewed; }
    ./pipeline; git init -q ..; commit; ${commands}; ./pipeline`;
  const env = { HOME: home, PATH: `${home}:${process.env['PATH']}` };
  return execFileSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8', stdio: 'pipe' });
}

const edits = {
  'an edited file': 'echo "# a" >>fleet/shop.d/robots.conf',
  'a new file': 'git config status.showUntrackedFiles no; echo "# a" >fleet/shop.d/sale.conf',
  'an ignored file': 'echo a >fleet/shop.d/a.creds',
  'an ignored table': 'git rm -q --cached sites.csv; echo sites.csv >>.gitignore; commit',
};
for (const [title, commands] of Object.entries(edits))
  test(`${title} marks the commit as edited`, (t) => {
    t.regex(messageAfter(commands), /^\(edited\) \w+ Reviewed$/);
  });

test('generated files, keys, notes and leftovers do not mark the commit', (t) => {
  const commands = 'mkdir tokens; touch tokens/a notes.txt ../other fleet/.DS_Store fleet/shop.d/robots.conf~';
  t.regex(messageAfter(commands), /^\w+ Reviewed$/);
});
