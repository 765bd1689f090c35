/** `quorate router --dry-run` against a real controller, before, while and after the agent runs. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { reservePort } from '../../support/ports.js';
import { type RunningProcess, startQuorate } from '../../support/process.js';
import { scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const step = scenario(test.serial);
const folder = temporaryDirectory('agent');
const at = (name: string): string => path.join(folder, name);
const config = ['--config', at('quorate.yaml')];
const dryRun = (...flags: readonly string[]) => callQuorate(['router', '--dry-run', ...config, ...flags]);
let cluster: TestCluster;
let agent: RunningProcess;

async function apply(word: string, ...flags: readonly string[]): Promise<void> {
  const entities = [
    { kind: 'configType', name: 'site.v1', spec: { schema: { type: 'object' } } },
    { kind: 'config', name: 'web', spec: { type: 'site.v1', data: { word } } },
    { kind: 'router', name: 'edge-1', spec: { configs: ['web'] } },
  ];
  writeFileSync(at('model.yaml'), entities.map((each) => JSON.stringify(each)).join('\n---\n'));
  const { code, stderr } = await callQuorate(['apply', '-f', at('model.yaml'), '--yes', ...flags, ...config]);
  if (code !== 0) throw new Error(stderr);
}

test.after.always(() => cluster?.end());

step('a dry run without a config fails, because it has checked nothing', async (t) => {
  cluster = await startCluster({ controllers: 1 });
  const files = {
    [at('site')]: { render: 'grep -o "word-[a-z]*"; echo $QUORATE_REVISION' },
    [at('key')]: { render: 'echo hunter2', mode: '0600' },
    [at('opened')]: { render: 'echo public', mode: '0644' },
  };
  const app = {
    types: ['site.v1'],
    files,
    check: '! grep word-bad "$QUORATE_DIR/site"',
    reload: `touch ${at('loaded')}`,
  };
  const router = { id: 'edge-1', dataDir: at('data'), apply: { app } };
  writeFileSync(at('quorate.yaml'), JSON.stringify({ cluster: cluster.name, nats: cluster.natsUrl, router }));
  const { code, stderr } = await dryRun();
  t.is(code, 1);
  t.regex(stderr, /has no config for any rule/);
});

step('it shows the difference from hand-written files, hides private ones, and changes nothing', async (t) => {
  writeFileSync(at('site'), '\tby hand\n');
  writeFileSync(at('opened'), 'hunter2\n', { mode: 0o600 });
  await apply('word-one');
  const { code, stdout, stderr } = await dryRun();
  t.is(code, 0, stderr);
  t.regex(stdout, /site would be updated.*\n-\s+by hand\n\+word-one\n.*key would be created/s);
  t.notRegex(stdout, /hunter2/);
  t.is(readFileSync(at('site'), 'utf8'), '\tby hand\n');
  t.deepEqual(['key', 'loaded', 'data'].map(at).filter(existsSync), []);
});

step('a failing check fails the dry run, which still prints the difference', async (t) => {
  await apply('word-bad');
  const { code, stdout, stderr } = await dryRun('--json');
  t.is(code, 1);
  t.like(JSON.parse(stderr), { error: { code: 'check-failed' } });
  t.like(JSON.parse(stdout), {
    rules: [{ error: 'check failed (exit code 1): word-bad', files: [{ change: 'updated' }] }],
  });
});

step('beside a running agent, it sees a change that was just applied, and needs no connection', async (t) => {
  agent = await startQuorate(['router', ...config]);
  await agent.waitForLog('the model has', 30_000);
  await apply('word-two', '--wait');
  const { stdout, stderr } = await dryRun('--nats', `nats://127.0.0.1:${await reservePort()}`);
  t.is(stderr, '');
  t.regex(stdout, /site is unchanged/);
});

step('after the agent has stopped, it uses the current model instead of the saved one', async (t) => {
  await agent.stop();
  await apply('word-three');
  t.regex((await dryRun()).stdout, /-word-two\n.*\+word-three\n/s);
});
