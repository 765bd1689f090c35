/** The systemd units start commands that exist. Where systemd is installed, it checks them too. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { nodeCommand } from '../../../console/cli/commands/controller/node.js';
import { routerCommand } from '../../../console/cli/commands/routers/router.js';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const analyze = ['/usr/bin/systemd-analyze', '/bin/systemd-analyze'].find(existsSync);
/** The limit on systemd's exposure score, which goes up to 10. systemd rates scores up to 5 as "OK". */
const exposureMax = 2;

for (const [name, command] of [
  ['controller', nodeCommand],
  ['router', routerCommand],
] as const) {
  const text = readFileSync(path.join(checkoutRoot, 'deploy', 'systemd', `quorate-${name}.service`), 'utf8');
  const settingOf = (key: string): string | undefined => new RegExp(`^${key}=(.*)$`, 'm').exec(text)?.[1];

  test(`${name}: the unit starts an existing command, with flags that the command accepts`, (t) => {
    const [, word, ...rest] = (settingOf('ExecStart') ?? '').split(' ');
    t.is(word, command.path.join(' '));
    const known = ['config', ...Object.values(command.settings).map(({ flag }) => flag)];
    const unknown = rest.filter((each) => each.startsWith('--') && !known.includes(each.slice(2)));
    t.deepEqual(unknown, []);
    t.is(settingOf('MemoryDenyWriteExecute'), undefined, 'V8 would not start');
  });
}

for (const name of ['controller', 'router', 'nats']) {
  const text = readFileSync(path.join(checkoutRoot, 'deploy', 'systemd', `quorate-${name}.service`), 'utf8');
  const verify = analyze === undefined ? test.skip : test;
  verify(`${name}: systemd-analyze accepts the unit, and gives it a low exposure score`, async (t) => {
    const unit = path.join(temporaryDirectory('unit'), `quorate-${name}.service`);
    // systemd checks that the program exists.
    writeFileSync(unit, text.replace(/(?<=^ExecStart=)\S+/m, process.execPath));
    const verified = await runProcess(analyze ?? '', ['verify', '--man=no', unit], { timeoutMs: 60_000 });
    t.is(verified.code, 0, verified.stderr);
    t.is(
      verified.stderr
        .split('\n')
        .filter((line) => line.includes(`quorate-${name}`))
        .join('\n'),
      '',
    );
    const security = ['security', '--offline=true', `--threshold=${exposureMax * 10}`, unit];
    const judged = await runProcess(analyze ?? '', security, { timeoutMs: 60_000 });
    t.is(judged.code, 0, judged.stdout);
  });
}
