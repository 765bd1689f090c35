/** Runs the commands for static keys in docs/guides/static-keys.md verbatim, with the packed package, on four machines. */
import test from 'ava';
import { Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf, Reader } from '../hosts/manual.js';
import { sshRefused } from '../hosts/sshd.js';

const refused = machinesRefused('none') ?? sshRefused();
const title = 'with static keys on two hosts, a router enrols, and is revoked on both';

(refused === null ? test : test.skip)(refused === null ? title : `${title} (${refused})`, async (t) => {
  t.timeout(600_000);
  const machines = await Machines.create();
  t.teardown(() => machines.end());
  const operator = await machines.at('10.0.0.100', 'none');
  for (const address of ['10.0.0.21', '10.0.0.22', '10.0.0.23']) await machines.at(address, 'none');
  const reader = new Reader(machines, operator);
  const [block, ...others] = blocksOf('static-keys.md');
  t.deepEqual(others, []);
  t.regex(await reader.follow(block ?? { heading: '', lines: [] }), /✔ router edge-7/);
  t.regex(await operator.succeed('quorate auth revoke router edge-7 --dir auth'), /^✔.*\n.*tested on 2 servers/);
});
