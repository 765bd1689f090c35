/** The commands that show or edit a text, on a real controller. */

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { runQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

async function fleet(t: ExecutionContext) {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const folder = temporaryDirectory('texts');
  const quorate = async (line: string, env = {}) => {
    const options = { call: runQuorate, cwd: folder, env: { TMPDIR: folder, ...env } };
    const { code, stdout, stderr } = await quorateOn(cluster, options)(line);
    return { code, said: stdout + stderr };
  };
  const write = (word: string) =>
    writeFileSync(path.join(folder, 'conf'), `first ${word}\n${'same\n'.repeat(50)}last ${word}\n`);
  writeFileSync(
    path.join(folder, 'web.yaml'),
    `- { kind: configType, name: text.v1, spec: { schema: { properties: { port: { type: integer } } } } }
- { kind: config, name: web, spec: { type: text.v1, data: { port: 1111, conf: !file conf } } }`,
  );
  write('old');
  t.regex((await quorate('apply -f web.yaml')).said, /… and 42 more changed lines/);
  return { quorate, write };
}

test('every plan shows the first and the last changed line', async (t) => {
  const { quorate, write } = await fleet(t);
  const shows = async (line: string, word: string) => {
    const { said } = await quorate(line);
    t.deepEqual(said.match(/(?<=^ +\+)\w.*/gm)?.slice(), [`first ${word}`, `last ${word}`], said);
    t.is(said.match(/^ +same$/gm)?.length, 4);
  };
  await quorate('snapshot save old.snapshot');
  write('new');
  for (const line of ['diff -f web.yaml', 'apply -f web.yaml', 'model diff config web']) await shows(line, 'new');
  const { said: history } = await quorate('model history config web');
  t.regex(history, /data\.conf \+2 -2 lines/);
  await shows(`model undo ${/r\d+@\d+/.exec(history)?.[0]} --dry-run`, 'old');
  await shows('restore old.snapshot --dry-run --list', 'old');
  t.notRegex((await quorate('restore old.snapshot --dry-run --json')).said, /diffs/);
  await quorate('model update config web --set data.port=2222');
  t.regex((await quorate('restore old.snapshot --dry-run --list')).said, /data\.port.*-2222\s+\+1111/s);
  write('old');
  await quorate('apply -f web.yaml --overwrite');
  await quorate('model update config web --set data.port=3333');
  t.regex((await quorate('restore old.snapshot --dry-run --list')).said, /data\.port.*-3333\s+\+1111/s);
});

test('an edit that is not stored stays in a private file, which the printed command submits', async (t) => {
  const { quorate } = await fleet(t);
  for (const [at, [ending, code]] of (
    [
      ['sed -i.old s/1111/oops/', 1],
      ['sed -i.old s/1111/[oops/', 2],
      ['false', 1],
      ['kill -TERM $PPID; while kill -0 $PPID 2>/dev/null; do sleep 0.05; done; false', 143],
    ] as const
  ).entries()) {
    const edit = await quorate('model edit config web', {
      VISUAL: `sed -i.old "s/first.*/first work${at}/" "$0"; ${ending}`,
    });
    t.is(edit.code, code, edit.said);
    const [submit = '', file = ''] = /apply -f (\S+\.yaml)/.exec(edit.said) ?? [];
    t.is(statSync(path.dirname(file)).mode & 0o077, 0);
    writeFileSync(file, readFileSync(file, 'utf8').replace(/\[?oops/, '1111'));
    t.like(await quorate(submit), { code: 0 });
    t.regex((await quorate('model get config web')).said, new RegExp(`first work${at}`));
  }
});

test('the file stays for an editor that returns at once', async (t) => {
  const { code, said } = await (await fleet(t)).quorate('model edit config web', { VISUAL: 'true' });
  t.is(code, 0);
  t.regex(readFileSync(/apply -f (\S+\.yaml)/.exec(said)?.[1] ?? '', 'utf8'), /first old/);
});
