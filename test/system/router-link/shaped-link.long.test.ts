/** Runs `npm run bench link` over the worst link that the manual names. */
import { accessSync, constants } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { isolationRefused } from '../../project/hosts/isolated.js';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { hasPython } from '../router/support/python.js';

function obstacle(): string | null {
  try {
    accessSync('/dev/net/tun', constants.W_OK);
  } catch {
    return 'this machine has no TUN devices';
  }
  return hasPython ? isolationRefused() : 'python3 is missing';
}

const refused = obstacle();
const withLink = refused === null ? test : test.skip;
const main = path.join(checkoutRoot, 'dist', 'test', 'bench', 'link', 'main.js');
const link = ['--kbits', '32', '--round-trip-ms', '1200', '--loss-percent', '2', '--configs', '2'];

for (const scope of ['own', 'whole'])
  withLink(
    `over a slow and lossy link, a router with the scope ${scope} keeps a good config, and is not lost${refused === null ? '' : ` (${refused})`}`,
    async (t) => {
      t.timeout(600_000);
      const { code, stdout, stderr } = await runProcess(process.execPath, [main, ...link, '--scope', scope], {
        timeoutMs: 580_000,
      });
      t.is(code, 0, stderr);
      t.like(JSON.parse(stdout), { applied: 1, lost: 0, reverts: 0 });
    },
  );
