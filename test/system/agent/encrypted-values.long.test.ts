/** Follows the recipe for encrypted values in docs/guides/agent.md, with a real age, agent and controller. */
import { exec } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { blocksOf } from '../../project/hosts/manual.js';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const withAge = findTool('age') && findTool('age-keygen') && findTool('jq') ? test : test.skip;
const waitMs = 60_000;

withAge(
  'a value that is encrypted for a router reaches its file, and one for another router is rejected',
  async (t) => {
    t.timeout(300_000);
    const cluster = await startCluster({ controllers: 1 });
    t.teardown(() => cluster.end());
    const cwd = temporaryDirectory('age');
    const at = (name: string): string => path.join(cwd, name);
    const local = (text: string): string => text.replaceAll('/etc/', at('etc/')).replaceAll(/systemctl|curl/g, 'echo');
    const PATH = `${path.join(checkoutRoot, '.tools', 'bin')}:${process.env['PATH']}`;
    const env = { PATH, HOME: cwd, QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
    const quorate = `quorate() { '${process.execPath}' '${checkoutRoot}/dist/packed/quorate.js' "$@"; }`;
    const shell = (script: string) => promisify(exec)(`set -e; ${quorate}; ${local(script)}`, { cwd, env });
    const [createKey = '', encrypt = ''] = blocksOf('agent.md')
      .filter(({ heading }) => heading === 'Encrypted values')
      .map(({ lines }) => lines.map(({ command }) => command).join('\n'));
    const guide = readFileSync(path.join(checkoutRoot, 'docs', 'guides', 'agent.md'), 'utf8');
    const [, rule = ''] = /## Encrypted values[\s\S]*?```yaml\n([^`]*)/.exec(guide) ?? [];

    mkdirSync(at('etc/quorate'), { recursive: true });
    await shell(createKey);
    writeFileSync(at('router.yaml'), local(rule));
    const create = (kind: string, id: string, spec: Record<string, unknown>) =>
      cluster.api.request('model.create', { kind, id, name: id, spec });
    await eventually(() => create('configType', 'database.v1', { schema: { type: 'object' } }), { what: 'configs' });
    await create('config', 'database', { type: 'database.v1', data: { password: '' } });
    await create('router', 'edge-1', { configs: ['database'] });
    const words = ['router', '--config', 'router.yaml', '--id', 'edge-1', '--data-dir', 'data'];
    await (await startQuorate(words, { cwd, env })).waitForLog('the model has', waitMs);

    const password = 'hunter2 "$(é)"\n';
    writeFileSync(at('password.txt'), password);
    await shell(encrypt);
    t.is(readFileSync(at('etc/app/password'), 'utf8'), password);
    t.is(statSync(at('etc/app/password')).mode & 0o777, 0o600);
    t.notRegex((await shell('quorate model get config database')).stdout, /hunter2/);

    const { stdout } = await shell(`age-keygen | age-keygen -y >recipients.txt; ${encrypt} 2>&1 || echo "exit $?"`);
    t.regex(stdout, /render failed[\s\S]*exit 1/);
    t.is(readFileSync(at('etc/app/password'), 'utf8'), password);
  },
);
