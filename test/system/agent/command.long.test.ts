/** `quorate router` as an agent: its config file, and a real process against a real controller. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const waitMs = 60_000;

test('a mistake in a rule is refused with its line and key, and without showing the commands', async (t) => {
  const folder = temporaryDirectory('agent');
  const config = path.join(folder, 'router.yaml');
  const rule = (...lines: readonly string[]) => ['a.v1:', ...lines.map((line) => `  ${line}`)];
  const valid = [`file: ${folder}/a`, 'reload: tell --password hunter2'];
  for (const [lines, expected] of [
    [rule('file: a'), /:\d: router\.apply\.a\.v1\.reload is missing/],
    [rule('reload: "true"'), /a\.v1\.file is missing/],
    [rule('file: a', 'relaod: hunter2'), /:5: router\.apply\.a\.v1\.relaod is not a known key\. Did you mean "reload"/],
    [rule(...valid, 'check: [nginx, -t]'), /:6: .*check must be a command for the shell/],
    [rule(...valid, 'health:'), /:6: .*health must be a command for the shell/],
    [rule(...valid, 'mode: 0649'), /mode must be three octal digits/],
    [rule(...valid, 'owner: a b'), /owner must be USER, USER:GROUP or :GROUP/],
    [rule(...valid, 'timeout: 30'), /timeout must be a time with its unit/],
    [[...rule(...valid), `b.v1: { file: ${folder}/./a, reload: true }`], /b\.v1\.file is also the file of a\.v1/],
    [valid, /router\.apply\.file must be a map with the keys file and reload, below the name of a config type/],
    [rule(...valid, 'onRemove: stay'), /:6: .*onRemove must be .*keep/],
    [rule(...valid, 'types: []'), /:6: .*types must /],
    [rule(...valid, 'types: [b.v1, b.v1]'), /types has b\.v1 twice/],
    [
      [...rule(...valid), 'b: { types: [a.v1], file: b, reload: true }'],
      /b\.types has a\.v1, which already belongs to a\.v1/,
    ],
    [rule(...valid, 'files: { b: {} }'), /file cannot be combined with files/],
    [rule('reload: true', 'render: cat', 'files: { b: {} }'), /render cannot be combined with files/],
    [rule('reload: true', 'files: {}'), /files must name at least one file/],
    [rule('reload: true', 'files: [a, b]'), /files must be a map/],
    [rule('reload: true', 'files: { b/: {} }'), /must name a file, not a folder/],
    [rule('reload: true', 'files: { b: { rendr: hunter2 } }'), /rendr is not a known key\. Did you mean "render"/],
    [['- a.v1'], /router\.apply must be a map/],
    [rule(`file: ${folder}`, 'reload: true'), /a\.v1\.file: .* is not a regular file/],
  ] as const) {
    writeFileSync(config, ['router:', '  apply:', ...lines.map((line) => `    ${line}`), ''].join('\n'));
    const words = ['router', '--config', config, '--id', 'edge-1', '--data-dir', path.join(folder, 'data')];
    const { code, stderr } = await callQuorate([...words, '--nats', 'nats://127.0.0.1:1']);
    t.is(code, 2, stderr);
    t.regex(stderr.replaceAll(/\s+/g, ' '), expected);
    t.notRegex(stderr, /hunter2/);
  }
});

test('the agent keeps a hand-written file, hides its settings from commands, and survives kills', async (t) => {
  t.timeout(300_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const folder = temporaryDirectory('agent');
  const at = (name: string): string => path.join(folder, name);
  const read = (name: string): string => (existsSync(at(name)) ? readFileSync(at(name), 'utf8') : '');
  const rule = {
    file: 'site',
    render: 'grep -o "word-[a-z]*"',
    // If the file `kill` exists, the agent dies between the replacement and the reload.
    reload: 'env >env; if rm kill; then kill -9 $PPID; else cp site loaded; fi',
    health: '! grep word-bad loaded',
    healthDelay: '0s',
  };
  const router = { id: 'edge-1', dataDir: 'data', apply: { 'site.v1': rule } };
  writeFileSync(at('quorate.yaml'), JSON.stringify({ cluster: cluster.name, nats: cluster.natsUrl, router }));
  writeFileSync(at('site'), 'by hand\n');
  const start = () =>
    startQuorate(['router'], {
      cwd: folder,
      env: { QUORATE_ENROL_TOKEN: 'hunter2', NATS_TOKEN: 'hunter2', OWN: 'kept' },
    });
  const apply = (word: string, ...flags: readonly string[]) => {
    const entities = [
      { kind: 'configType', name: 'site.v1', spec: { schema: { type: 'object' } } },
      { kind: 'config', name: 'web', spec: { type: 'site.v1', data: { word } } },
      { kind: 'router', name: 'edge-1', spec: { configs: ['web'] } },
    ];
    writeFileSync(at('model.yaml'), entities.map((each) => JSON.stringify(each)).join('\n---\n'));
    const connection = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
    return callQuorate(['apply', '-f', at('model.yaml'), '--yes', ...flags, ...connection], { timeoutMs: 2 * waitMs });
  };
  const loads = (text: string) =>
    eventually(() => read('loaded') === text, { what: `${text} to be loaded`, timeoutMs: waitMs });

  let agent = await start();
  await agent.waitForLog('the model has', waitMs);
  const first = await apply('word-bad', '--wait');
  t.is(first.code, 1);
  t.regex(first.stdout + first.stderr, /health.*word-bad/);
  await loads('by hand\n');
  t.is((await apply('word-one', '--wait')).code, 0);
  t.is(read('loaded'), 'word-one\n');
  t.notRegex(read('env'), /hunter2/);
  t.regex(read('env'), /^OWN=kept$/m);
  t.regex(read('env'), /^QUORATE_ROUTER_ID=edge-1$/m);

  writeFileSync(at('kill'), '');
  await apply('word-two');
  t.is((await agent.waitForExit(waitMs)).signal, 'SIGKILL');
  t.deepEqual([read('site'), read('loaded')], ['word-two\n', 'word-one\n']);
  agent = await start();
  await loads('word-two\n');
  t.deepEqual(await agent.stop(), { code: 0, signal: null });
});
