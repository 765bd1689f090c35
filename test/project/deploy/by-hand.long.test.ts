/** Follows docs/guides/manual-setup.md, with the packed package, on machines without systemd. */
import { writeFileSync } from 'node:fs';
import test from 'ava';
import { Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf, Reader, textBlockOf } from '../hosts/manual.js';
import { sshRefused } from '../hosts/sshd.js';

const refused = machinesRefused('none') ?? sshRefused();
const title = 'three hosts that are set up by hand become a cluster, in which a router enrols';

(refused === null ? test : test.skip)(refused === null ? title : `${title} (${refused})`, async (t) => {
  t.timeout(600_000);
  const machines = await Machines.create();
  t.teardown(() => machines.end());
  const operator = await machines.at('10.0.0.100', 'none');
  const numbers = [1, 2, 3];
  for (const number of [...numbers, 9]) await machines.at(`10.0.0.${number}`, 'none');
  const reader = new Reader(machines, operator);
  const [keys, programs, context, ...others] = blocksOf('manual-setup.md').filter(
    ({ heading }) => heading === 'Manual setup',
  );
  const [enrolment] = blocksOf('security.md');
  if (!keys || !programs || !context || !enrolment || others.length > 0) return t.fail('the section has three blocks');
  await reader.follow(keys);
  for (const number of numbers) {
    const host = `10.0.0.${number}`;
    const settings = textBlockOf('manual-setup.md', '# For host 1')
      .replace('ctrl1', `ctrl${number}`)
      .replaceAll(new RegExp(`10.0.0.1|${host}`, 'g'), (found) => (found === host ? '10.0.0.1' : host));
    writeFileSync((await machines.at(host)).pathOf('/etc/quorate/quorate.yaml'), settings);
    await reader.follow({ ...programs, lines: programs.lines.map((line) => ({ ...line, host })) });
  }
  await reader.follow({ ...context, lines: context.lines.slice(0, 1) });
  await operator.sees(context.lines[1]?.command ?? '', /Healthy: 3 of 3/);
  t.regex(await reader.follow(enrolment), /✔ router edge-7/);
  await operator.sees('quorate routers', /edge-7\s+online\s+in sync/);
});
