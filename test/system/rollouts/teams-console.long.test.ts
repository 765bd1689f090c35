/** The console with several rollouts, in a real terminal. */
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { findTool, startTerminal } from '../../support/tmux.js';
import { fileOf } from './policy-fleet.js';
import { configOf, programs, routerOf, startTeams, timeoutMs, typeOf } from './teams-fleet.js';

const terminalTest = findTool('tmux') === undefined ? test.serial.skip : test.serial;
const inHours = (hours: number): string => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16);
const [opens, closes] = [inHours(3), inHours(5)];
const fleet = (web: number, dns: number): string =>
  fileOf(
    ...programs.map(typeOf),
    configOf('web', `${web}`),
    configOf('dns', `${dns}`),
    routerOf('a', 'web, dns'),
    ...['b', 'c'].map((id) => routerOf(id, 'web, dns', `window: "${opens}-${closes} UTC"`)),
  );

for (const [columns, rows] of [
  [80, 24],
  [120, 40],
] as const)
  terminalTest(`at ${columns}x${rows}, the console lists all rollouts, and aborts the one that it shows`, async (t) => {
    const world = await startTeams(t, fleet(1, 1));
    await world.apply(fleet(2, 1), '--until-stage 1');
    await world.apply(fleet(2, 2));
    const words = ['console', '--nats', world.cluster.natsUrl, '--cluster', world.cluster.name];
    const command = [process.execPath, `${checkoutRoot}/dist/packed/quorate.js`, ...words];
    const terminal = await startTerminal(command, { columns, rows, env: { TZ: 'UTC' } });
    t.teardown(terminal.kill);
    await terminal.waitForText(/config web by root is paused.*config dns by root is at stage 2/s, timeoutMs);
    await terminal.sendKeys('f');
    await terminal.waitForText(/▶ config web +paused.*config dns +waiting for a window.*1 applied/s, timeoutMs);
    await terminal.sendKeys('Tab');
    await terminal.waitForText(new RegExp(`▶ config dns.* b +. waiting .* until \\S+ ${opens} UTC`, 's'), timeoutMs);
    await terminal.sendKeys('u');
    await terminal.waitForText(/Abort the rollout of config dns.*Type "abort test"/s, timeoutMs);
    await terminal.type('abort test');
    await terminal.sendKeys('Enter');
    await world.awaitRuns('dns', '1 1 1');
    t.is(world.runs('web'), '2 1 1');
  });
