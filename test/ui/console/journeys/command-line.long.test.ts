/** The palette runs commands of the command line in a real terminal, on a cluster with keys. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { serversOf } from '../../../../console/auth/folder/deployment.js';
import { firstPlan } from '../../../../console/deploy/plan/plan.js';
import { adoptPlan } from '../../../../console/deploy/plan/write-bundles.js';
import { contextsPath, storeContext } from '../../../../console/session/contexts.js';
import { hasLoopbackHosts } from '../../../support/operator-mode.js';
import { quorateMain, startQuorate } from '../../../support/process.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { findTool, startTerminal } from '../../../support/tmux.js';
import { startRegisterWorld } from '../../../system/security/register-world.js';
import { command, confirm, waitMs } from '../operator.js';

const withTmux = hasLoopbackHosts && findTool('tmux') !== undefined ? test : test.skip;

withTmux('one console imports, pushes keys, plans a lost host again, and restores the cluster there', async (t) => {
  t.timeout(300_000);
  const world = await startRegisterWorld(1);
  const { store, admin } = world;
  const cwd = temporaryDirectory('home');
  const env = { XDG_CONFIG_HOME: cwd, XDG_STATE_HOME: cwd, VISUAL: 'echo editing; sleep 300; :' };
  await adoptPlan(store, firstPlan(['127.0.0.1']), Date.now());
  // The context that a plan writes has the default port, so the console uses one with the port of this test.
  const files = { credsFile: store.credsFile({ role: 'operator', name: 'admin' }), 'tls.caFile': store.authorityFile };
  const setServers = (nats: readonly string[]) =>
    storeContext(contextsPath(env), 'site', { cluster: 'demo', nats, ...files });
  setServers(world.urls);
  writeFileSync(join(cwd, 'My List.csv'), 'kind,name\nservice,web\n');
  const terminal = await startTerminal([process.execPath, quorateMain, 'console'], { cwd, env });
  t.teardown(() => terminal.kill());
  const see = (text: string | RegExp) => terminal.waitForText(text, waitMs);
  const returnTo = async (text: string | RegExp): Promise<void> => {
    await see('Press Enter to return');
    await terminal.sendKeys('q', 'C-c', 'Enter', 'q');
    await see(text);
  };
  await see('1 voter');

  await command(terminal, 'import "My List.csv"');
  await see(/context site.*[:\]]$/u);
  await terminal.sendKeys('C-c');
  await returnTo('Interrupted: import');
  await command(terminal, 'import "My List.csv" --yes');
  await returnTo('Finished: import');
  t.regex((await admin('model list service')).stdout, /web/u);
  await command(terminal, 'auth push');
  await terminal.sendKeys('q', 'Enter', 'q');
  await returnTo('Finished: auth push');
  await command(terminal, 'import a --cluster two');
  await see('Not run: the command would use the cluster two');

  await command(terminal, 'create service');
  await see('editing');
  await terminal.sendKeys('C-c', 'q');
  await see('failed with SIGINT');
  await terminal.sendKeys('Escape');
  await see('Commits/s');

  await command(terminal, 'remove ctrl1');
  await see(/^(?![\s\S]*Commits\/s)[\s\S]*check/iu);
  setServers([...world.urls, ...world.urls.map((url) => url.replace('127.0.0.1', '127.0.0.2'))]);
  await see(/Commits\/s.*planned again/su);
  setServers(world.urls);
  await see(`now uses ${world.urls.join()}.`);

  await admin(`snapshot save ${join(cwd, 'last.snapshot')}`);
  await world.killController();
  await world.running.get('127.0.0.1')?.kill();
  await see('disconnected from NATS');
  await command(terminal, 'deploy remove ctrl1 --timeout 5m');
  await see('Waiting up to');
  await terminal.sendKeys('C-c');
  await returnTo('Interrupted: deploy remove');
  await command(terminal, 'deploy plan --hosts 127.0.0.2 --yes --i-understand demo');
  await returnTo('Finished: deploy plan');
  setServers(serversOf(store.read()));
  await see('now uses tls://127.0.0.2');
  await world.start('127.0.0.2');
  await startQuorate([
    ...['node', '--id', 'ctrl2', '--cluster', 'demo', '--data-dir', temporaryDirectory('ctrl2')],
    ...['--nats', serversOf(store.read()).join(), '--tls-ca', store.authorityFile],
    ...['--creds-file', store.credsFile({ role: 'controller', name: 'ctrl2' })],
  ]);
  await see('1 blank');
  await command(terminal, 'restore ./last.snapshot');
  await see('keep the old hosts off');
  await confirm(terminal, 'restore demo');
  await see('Done in cluster demo');
  await terminal.sendKeys('C-c');
  t.is(await terminal.waitForExit(), 0);
});
