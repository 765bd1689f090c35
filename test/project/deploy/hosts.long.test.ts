/** Tests one of the 63 possible partitions of three hosts. `npm run faults hosts` runs all of them. */
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { runProcess } from '../../support/process.js';
import { isolationRefused } from '../hosts/isolated.js';

const refused = isolationRefused();
const withNamespaces = refused === null ? test : test.skip;

withNamespaces(
  `when the leader's host is partitioned, the other two continue, and all three end up with every acknowledged write${refused === null ? '' : ` (${refused})`}`,
  async (t) => {
    t.timeout(300_000);
    const main = path.join(checkoutRoot, 'dist', 'test', 'project', 'hosts', 'main.js');
    const args = ['--only', '1-2 1-3', '--hold', '1', '--resume', '60'];
    const { code, stdout, stderr } = await runProcess(process.execPath, [main, ...args], { timeoutMs: 280_000 });
    t.is(code, 0, stdout + stderr);
    t.regex(stdout, /1 cases, 0 wrong; [1-9]\d* acknowledged writes, all on every host/);
  },
);
