/** An operator finds and repairs the trouble of a real agent, in a real terminal. */
import { readFileSync, writeFileSync } from 'node:fs';
import ava, { type ExecutionContext } from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { hasKeygen } from '../../support/signers.js';
import { findTool, startTerminal } from '../../support/tmux.js';
import { startSite } from './support/inspected-site.js';
import { outputText } from './support/ruled-sites.js';

const test = hasKeygen && findTool('tmux') ? ava.serial : ava.skip;
const timeoutMs = 60_000;
/** Its reload starts the program if it is down. */
const app = {
  reload: 'rm -f down',
  health: 'test ! -e down || { echo connection refused; exit 7; }',
  check: '! grep typo "$QUORATE_FILE"',
  checkPaths: 'copies',
};

async function openConsole(
  t: ExecutionContext,
  { cluster }: Awaited<ReturnType<typeof startSite>>,
  columns: number,
  rows: number,
) {
  const words = ['console', '--nats', cluster.natsUrl, '--cluster', cluster.name];
  const terminal = await startTerminal([process.execPath, `${checkoutRoot}/dist/packed/quorate.js`, ...words], {
    columns,
    rows,
  });
  t.teardown(terminal.kill);
  const sees = (expected: RegExp) => terminal.waitForText(expected, timeoutMs);
  const enter = async (text: string) => {
    await terminal.type(text);
    await terminal.sendKeys('Enter');
  };
  return { terminal, sees, enter };
}

for (const [columns, rows] of [
  [80, 24],
  [120, 40],
] as const) {
  test(`at ${columns}x${rows}, the advice leads from a dead program and an edit to their repair`, async (t) => {
    const site = await startSite(t, { app });
    writeFileSync(site.at('shop', 'down'), '');
    writeFileSync(site.etc('app.conf'), 'port 2\npassword = first-word9\n');
    writeFileSync(site.etc('web.d/stray.conf'), 'return 503\n');
    const { terminal, sees, enter } = await openConsole(t, site, columns, rows);
    await sees(/is unhealthy.*:inspect shop.*:retry shop.*\n.{0,3}shop .*✖ unhealthy/s);
    await terminal.sendKeys('3');
    await sees(/app +▲ drifted +✖ unhealthy +connection refused.*web +● applied +● healthy/s);
    await terminal.sendKeys('a');
    await sees(/1\W+Inspect shop.*2 +Retry shop.*3 +Disable shop/s);
    await terminal.sendKeys('1');
    await sees(/web +● applied +● healthy +1 foreign file.*The site answered.*Last health .*exit code 7/s);
    await enter('/port 2');
    await sees(/-port 1 *\n *\+port 2/);
    await enter(':retry shop');
    await sees(/replace the changes made by hand.*It reloads app.*Type "retry shop"/s);
    await enter('retry shop');
    await sees(/shop has applied its configs/);
    t.regex(readFileSync(site.etc('app.conf'), 'utf8'), /^port 1/);
    await enter(':retry shop');
    await sees(/there is nothing to retry/);
  });

  test(`at ${columns}x${rows}, a rejected part of a change has one name, and the menu undoes it and disables the site`, async (t) => {
    const site = await startSite(t, { app });
    const config = (id: string, data: object) => ({ kind: 'config', id, name: id, spec: { type: id, data } });
    writeFileSync(
      site.at('shop', 'change.json'),
      JSON.stringify([config('app', { text: 'typo' }), config('web', { files: { 'a.conf': 'listen 81\n' } })]),
    );
    const applied = outputText(await site.quorate('apply', '-f', site.at('shop', 'change.json')));
    const [, name = ''] = /position (r\d+@1)/.exec(applied) ?? [];
    t.regex(outputText(await site.quorate('status')), new RegExp(`model undo ${name} .*config/app`));
    t.regex(
      (await site.quorate('model', 'history', 'router', 'shop')).stdout,
      new RegExp(`^${name}\\t.*config web.*\\n.*\\[part of ${name}\\] updated config app`, 'm'),
    );
    t.regex(
      outputText(await site.quorate('model', 'undo', name, 'config/app', '--dry-run')),
      /update config app(?!.*config web)/,
    );
    t.regex(outputText(await site.quorate('model', 'undo', name, 'config/vpn')), /has not changed the config vpn/);

    const { terminal, sees, enter } = await openConsole(t, site, columns, rows);
    await sees(new RegExp(`rejects config app.*:undo\\s+${name}\\s+config/app`, 's'));
    await enter(':inspect shop');
    await sees(new RegExp(`app +✖ rejected.*lacks\\s+${name}`, 's'));
    await terminal.sendKeys('a');
    await sees(/4 +Undo: the rejected change of config app/);
    await terminal.sendKeys('4');
    await sees(new RegExp(`Undo ${name} config/app.*Type "undo test"`, 's'));
    await enter('undo test');
    await sees(/app +● applied +● healthy/);
    t.is(readFileSync(site.etc('web.d/a.conf'), 'utf8'), 'listen 81\n');

    await enter(':disable shop');
    await sees(/disabled.*Type "update shop"/s);
    await enter('update shop');
    await sees(/is disabled in the model.*Enable it: :enable shop.*Its last report, of/s);
    t.regex(await site.inspect(), /^The router is refused, because the router shop is disabled/);
  });
}
