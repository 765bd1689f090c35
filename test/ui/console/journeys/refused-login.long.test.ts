/** The screens that stay open say so when the NATS server stops accepting their password. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { findTool } from '../../../support/checkout.js';
import { startNatsServer } from '../../../support/nats.js';
import { quorateMain } from '../../../support/process.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { startTerminal } from '../../../support/tmux.js';

const inTerminal = findTool('tmux') === undefined ? test.skip : test;
const requiring = (password: string): string => `authorization { user: alice, password: ${password} }`;
const connected = /No controller/i;
const waitMs = 45_000;

for (const words of [['console'], ['status', '--watch']])
  inTerminal(`${words.join(' ')} tells a changed password from an outage, and reads the new one`, async (t) => {
    t.timeout(180_000);
    const nats = await startNatsServer({ config: requiring('first') });
    const file = path.join(temporaryDirectory('login'), 'password');
    writeFileSync(file, 'first');
    const login = ['--nats', nats.url, '--user', 'alice', '--password-file', file];
    const terminal = await startTerminal([process.execPath, quorateMain, ...words, ...login]);
    t.teardown(() => terminal.kill());
    await terminal.waitForText(connected, waitMs);

    nats.reload(requiring('second'));
    await terminal.waitForText('refuses the credentials', waitMs);
    t.notRegex(await terminal.capture(), /network/);
    await nats.stop();
    await terminal.waitForText('network', waitMs);
    await nats.restart(requiring('second'));
    await terminal.waitForText('refuses the credentials', waitMs);
    writeFileSync(file, 'second');
    await terminal.waitForText(connected, waitMs);
  });
