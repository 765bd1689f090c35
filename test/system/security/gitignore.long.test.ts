/** `git add -A` stages no secret of a key folder, and every other file. With the real git. */
import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const secret = /PRIVATE KEY-----|\bS[AOU][A-Z2-7]{56}\b|^kind: Secret$/m;

function repository() {
  const cwd = temporaryDirectory('repository');
  const git = (...words: string[]) => execFileSync('git', words, { cwd, encoding: 'utf8' });
  git('init', '-q');
  const at = (name: string): string => path.join(cwd, name);
  const write = (name: string, text: string): void => {
    mkdirSync(path.dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text);
  };
  const quorate = async (t: ExecutionContext, line: string): Promise<void> => {
    const { code, stderr } = await callQuorate(line.split(' '), { cwd, timeoutMs: 60_000 });
    t.is(code, 0, stderr);
  };
  /** @param folder the key folder */
  const hidesExactlySecrets = (t: ExecutionContext, folder: string): void => {
    const ignored = git('ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--', folder).split('\0');
    const all = git('ls-files', '-z', '--others', '--', folder).split('\0');
    const secrets = all.filter((name) => name !== '' && secret.test(readFileSync(at(name), 'utf8')));
    t.not(secrets.length, 0);
    t.deepEqual(ignored.filter(Boolean), secrets, folder);
  };
  return { cwd, at, write, quorate, hidesExactlySecrets };
}

for (const lines of [
  ['auth init --mode static'],
  ['auth init --mode operator'],
  ['deploy plan --cluster lab --hosts 127.0.0.1', 'auth leaf site --host 127.0.0.1 --routers a'],
  ['deploy plan --cluster lab --kubernetes --image example.com/quorate:1'],
])
  test.serial(`after \`${lines.at(-1)}\`, git ignores exactly the secrets`, async (t) => {
    const { at, write, quorate, hidesExactlySecrets } = repository();
    // The key folder is the repository itself. An earlier key is kept aside.
    for (const name of ['notes.md', 'ca.key.md', 'creds/README', 'fleet/ca.key']) write(name, 'no secret');
    write('ca.key', '-----BEGIN PRIVATE KEY-----');
    write('.gitignore', '*.log');
    for (const line of lines) await quorate(t, `${line} --dir .`);
    hidesExactlySecrets(t, '.');
    const written = readFileSync(at('.gitignore'), 'utf8');
    t.regex(written, /^\*\.log\n#/);
    t.is(written.match(/^#/gm)?.length, 1, 'the patterns are added once');
  });

test.serial('the key folders of the latest release get the file at their next use', async (t) => {
  const { cwd, at, quorate, hidesExactlySecrets } = repository();
  execFileSync('tar', ['-xzf', path.join(checkoutRoot, 'test/project/released/0.12.0/stored.tar.gz')], { cwd });
  const folders = globSync('stored/*/auth.json', { cwd }).map((each) => path.dirname(each));
  t.true(folders.length > 3);
  for (const folder of folders) {
    await quorate(t, `auth list --dir ${folder}`);
    hidesExactlySecrets(t, folder);
  }
  const [first = ''] = folders;
  rmSync(at(`${first}/.gitignore`));
  mkdirSync(at(`${first}/.gitignore`));
  await quorate(t, `auth list --dir ${first}`);
  await quorate(t, `auth certificate --dir ${first}`);
  t.true(statSync(at(`${first}/.gitignore`)).isDirectory(), 'a folder that cannot take the file still works');
});
