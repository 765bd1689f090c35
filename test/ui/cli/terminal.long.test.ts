/** The commands on a real terminal: the typed confirmation, tables that fit, watching. */
import test from 'ava';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { findTool, startTerminal, type Terminal } from '../../support/tmux.js';

const withTerminal = findTool('tmux') === undefined ? test.serial.skip : test.serial;
let cluster: TestCluster;

test.before(async () => {
  if (findTool('tmux') !== undefined) cluster = await startCluster({ controllers: 3 });
});

function start(args: readonly string[], columns = 100): Promise<Terminal> {
  const env = {
    QUORATE_NATS: cluster.natsUrl,
    QUORATE_CLUSTER: cluster.name,
    XDG_CONFIG_HOME: temporaryDirectory('xdg'),
  };
  return startTerminal([process.execPath, quorateMain, ...args], { env, columns });
}

withTerminal('a removal asks for the id to be typed; anything else changes nothing', async (t) => {
  const [follower = ''] = await cluster.followers();
  const terminal = await start(['members', 'remove', follower]);
  await terminal.waitForText(`Type "remove ${follower}" to remove ${follower} in cluster`);
  await terminal.type('yes');
  await terminal.sendKeys('Enter');
  await terminal.waitForText('(not-confirmed)');
  t.is(await terminal.waitForExit(), 1);
  t.true(cluster.statuses().get(follower)?.raft?.configuration.voters.includes(follower));
  await terminal.kill();
});

withTerminal('Ctrl-C at the confirmation prompt changes nothing and exits with 130', async (t) => {
  const [follower = ''] = await cluster.followers();
  const terminal = await start(['members', 'remove', follower]);
  await terminal.waitForText(`Type "remove ${follower}" to remove ${follower} in cluster`);
  await terminal.sendKeys('C-c');
  t.is(await terminal.waitForExit(), 130);
  t.true(cluster.statuses().get(follower)?.raft?.configuration.voters.includes(follower));
  await terminal.kill();
});

withTerminal('a transfer runs after the typed confirmation, and reports the new leader', async (t) => {
  const [follower = ''] = await cluster.followers();
  const terminal = await start(['members', 'transfer', follower]);
  const asked = await terminal.waitForText(/Type "(transfer \S+)" to transfer leadership/);
  await terminal.type(/Type "(transfer \S+)" to transfer/.exec(asked)?.[1] ?? '');
  await terminal.sendKeys('Enter');
  await terminal.waitForText(`✔ ${follower} leads in cluster`);
  t.is(await terminal.waitForExit(), 0);
  t.is(await cluster.leader(), follower);
  await terminal.kill();
});

withTerminal('the instruction of a running step is shown in full, and is erased when the operation ends', async (t) => {
  const [follower = ''] = await cluster.followers();
  const terminal = await start(['upgrade', follower]);
  await terminal.waitForText(`Type "upgrade ${follower}" to upgrade ${follower} in cluster`);
  await terminal.type(`upgrade ${follower}`);
  await terminal.sendKeys('Enter');
  const running = await terminal.waitForText(/it still runs/);
  t.regex(
    running.replaceAll(/\s+/g, ' '),
    new RegExp(
      `▸ Wait until you have restarted ${follower} with the new version.* stop ${follower}, install the new version, and start it`,
    ),
  );
  await terminal.sendKeys('C-c');
  t.is(await terminal.waitForExit(), 130);
  const id = /quorate operations watch (\S+)/.exec(await terminal.capture())?.[1] ?? '';
  await terminal.kill();
  const watching = await start(['operations', 'watch', id], 60);
  await watching.waitForText(/it still runs/);
  const cancelled = await start(['operations', 'cancel', id, '--yes'], 60);
  t.is(await cancelled.waitForExit(), 0);
  await cancelled.kill();
  await watching.waitForExit();
  t.notRegex(await watching.capture(), /▸|it still runs/);
  await watching.kill();
});

withTerminal('command output fits a narrow terminal and is coloured', async (t) => {
  const [follower = ''] = await cluster.followers();
  for (const [args, expected] of [
    [['status'], /ID +ROLE +TERM/],
    [['members', 'remove', follower, '--dry-run'], /Nothing was changed/],
    [['check', 'nats', '--verbose'], /there is only one NATS server/],
  ] as const) {
    const terminal = await start(args, 50);
    t.is(await terminal.waitForExit(), 0);
    const screen = await terminal.capture();
    t.regex(screen, expected);
    // Every line must begin as expected. The terminal would wrap a line that is too long, and its rest would begin at
    // the left edge. Only a command may be wrapped in that way.
    for (const line of screen.replaceAll(/`quorate [^`]*`\n?\.?/g, '').split('\n'))
      t.regex(line, /^( {2}|[A-Z●▲✖]|n\d|$)/u);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: colours are control characters
    t.regex(await terminal.captureWithEscapes(), /\u001b\[32m/);
    await terminal.kill();
  }
});

withTerminal('status --watch redraws in place as the cluster changes, until Ctrl-C', async (t) => {
  const terminal = await start(['status', '--watch']);
  await terminal.waitForText('Healthy: 3 of 3 voters');
  const [follower = ''] = await cluster.followers();
  await cluster.kill(follower);
  const screen = await terminal.waitForText(/DEGRADED: 2 of 3 voters/);
  t.is(screen.match(/^ID /gm)?.length, 1);
  await cluster.restart(follower);
  await terminal.waitForText('Healthy: 3 of 3 voters');
  await terminal.sendKeys('C-c');
  t.is(await terminal.waitForExit(), 130);
  await terminal.kill();
});
