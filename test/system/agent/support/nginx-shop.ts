/**
 * A shop with a real nginx and an agent, whose rule keeps its own `check`, `reload` and `health`. All paths are relative to
 * the shop's folder, so that several shops can run the same file.
 */

import { execSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { checkoutRoot, findTool, toolPath } from '../../../support/checkout.js';
import { hasRealPaths } from '../../../support/namespaces.js';
import { startProcess, startQuorate } from '../../../support/process.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { eventually } from '../../../support/wait.js';

export const hasNginx =
  hasRealPaths && findTool('nginx') !== undefined && spawnSync('curl', ['--version']).status === 0;
const timeoutMs = 120_000;
const temporary = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi'].map((name) => `${name}_temp_path temp;`);

/** The `nginx.conf` of an example, with relative paths. */
export const localConf = (example: string): string =>
  readFileSync(path.join(checkoutRoot, 'deploy', example, 'fleet/nginx.conf'), 'utf8')
    .replace('/run/nginx.pid;', 'nginx.pid;\nerror_log stderr notice;')
    .replace('worker_processes auto', 'worker_processes 1')
    .replace('/etc/nginx/shop.d', 'shop.d')
    .replace('8080', 'unix:web.sock')
    .replace('access_log off;', `$& ${temporary.join(' ')}`);

/** @param settings the text of the config file, with a line `router:`, below which the rule goes */
export async function startShop(t: ExecutionContext, example: string, settings: string, flags: readonly string[] = []) {
  const cwd = temporaryDirectory('shop');
  const write = (name: string, text: string) => writeFileSync(path.join(cwd, name), text, { mode: 0o755 });
  write('nginx.conf', localConf(example).replaceAll(/{{\w+}}|Open from/g, 'by hand'));
  const words = ['-p', cwd, '-c', path.join(cwd, 'nginx.conf'), '-g', 'daemon off;'];
  const nginx = await startProcess(toolPath('nginx'), words, { name: 'nginx', cwd });
  t.teardown(async () => void (await nginx.stop()));
  await nginx.waitForLog('start worker process', timeoutMs);
  const curl = `${execSync('command -v curl').toString().trim()} --noproxy '*' --unix-socket web.sock`;
  write('curl', `#!/bin/sh\nexec ${curl} "$@"`);
  write('systemctl', `#!/bin/sh\nkill -HUP ${nginx.pid}`);
  write('nginx', `#!/bin/sh\ncat "$QUORATE_FILE" >>checked; exec ${toolPath('nginx')} -p ${cwd} "$@"`);
  const rules = readFileSync(path.join(checkoutRoot, 'deploy', example, 'agent.yaml'), 'utf8');
  write(
    'agent.yaml',
    settings.replace(/^router:\n/m, () => rules.replaceAll(/\/etc\/nginx|\/run/g, cwd)),
  );
  const env = { PATH: `${cwd}:${checkoutRoot}/.tools/bin:${process.env['PATH']}` };
  const agent = await startQuorate(['router', '--config', 'agent.yaml', ...flags], { cwd, env });
  t.teardown(async () => void (await agent.stop()));
  const answer = () => execSync(`${curl} -s http://shop/`, { cwd, encoding: 'utf8' });
  return {
    read: (name: string) => readFileSync(path.join(cwd, name), 'utf8'),
    serves: (text: string) =>
      eventually(() => answer().includes(text), { what: text, timeoutMs, show: () => agent.logs() }),
  };
}
