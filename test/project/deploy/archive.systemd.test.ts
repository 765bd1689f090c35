/** Machines without Node, npm and a network are installed from an archive, upgraded, and rolled back. */
import { copyFileSync } from 'node:fs';
import test from 'ava';
import { softwareVersion } from '../../../messaging/version.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { textBlockOf } from '../hosts/manual.js';
import { sshRefused } from '../hosts/sshd.js';
import { archiveFor, folderNameOf, otherArchitecture } from '../package/archives.js';
import { pack } from '../package/installed.js';

const refused = machinesRefused('systemd') ?? sshRefused();
const title = 'hosts and a site are installed from an archive, upgraded, and rolled back with their Node';
const folder = folderNameOf(process.arch);
const removeNode =
  'rm -rf /usr/local/lib/node_modules; for each in node npm quorate; do rm -f /usr/local/bin/$each /usr/bin/$each; done';
/** The archive of a next version, whose Node has a mark at its end. */
const writeNext = `mkdir next && tar -xzf first.tar.gz --strip-components=1 -C next && printf next >>next/runtime/node &&
  sed -i 's/"version": "${softwareVersion}"/"version": "99.0.0"/' next/package.json && tar -I 'gzip -1' -cf next.tar.gz next`;

const unit = '/etc/systemd/system/quorate-controller.service';
/** Files of somebody else, under names that an installation uses. */
const foreign = [
  '/usr/local/bin/quorate',
  '/etc/quorate/nats/server.key',
  '/etc/quorate/keys/controller.creds',
  '/etc/quorate/client.yaml',
  unit,
];

const runsNextNode = async (host: Machine, service = 'controller'): Promise<boolean> =>
  (await host.succeed(`tail -c 4 /proc/$(systemctl show --property MainPID --value quorate-${service})/exe`)) ===
  'next';

(refused === null ? test : test.skip)(refused === null ? title : `${title} (${refused})`, async (t) => {
  t.timeout(1_200_000);
  const machines = await Machines.create();
  t.teardown(() => machines.end());
  const operator = await machines.at('10.0.0.100', 'none');
  const [first, withNpm, added] = [
    await machines.at('10.0.0.1'),
    await machines.at('10.0.0.2'),
    await machines.at('10.0.0.3'),
  ];
  for (const host of [first, added]) await host.succeed(removeNode);
  const files = {
    'first.tar.gz': await archiveFor(process.arch),
    'other.tar.gz': await archiveFor(otherArchitecture),
    'npm.tgz': await pack(),
  };
  for (const [name, file] of Object.entries(files)) copyFileSync(file, operator.pathOf(name));
  await operator.succeed(`${writeNext} && head -c -9 first.tar.gz >cut.tar.gz`);
  const refusal = async (line: string) => (await operator.run(`${line} --ssh root`)).stderr;

  const plan = 'quorate deploy plan --cluster lab --hosts 10.0.0.1,10.0.0.2';
  t.regex(await refusal(plan), /lacks the program quorate.*--archive/s);
  t.regex(await refusal(`${plan} --archive cut.tar.gz`), /is damaged/);
  t.regex(await refusal(`${plan} --archive npm.tgz`), /is the npm package/);
  t.regex(await refusal(`${plan} --archive other.tar.gz`), /the archive is for .*nothing was changed/);
  await first.succeed(
    `mkdir -p /etc/quorate/nats /etc/quorate/keys; for each in ${foreign.join(' ')}; do echo mine >$each; done`,
  );
  const installed = await operator.succeed(`${plan} --archive first.tar.gz --ssh root 2>&1`);
  for (const file of foreign) t.true(installed.includes(`${file}.`), installed);
  t.is(
    await first.succeed(`for each in ${foreign.join(' ')}; do cat $each.*; done | grep -c mine`),
    `${foreign.length}`,
  );
  await operator.sees('quorate deploy add 10.0.0.3 --archive first.tar.gz --ssh root --yes && echo added', /^added$/m);
  await added.sees('quorate status', /Healthy: 3 of 3/);

  t.regex(await refusal('quorate deploy upgrade next.tar.gz --yes'), /10\.0\.0\.2 was installed with npm/);
  await operator.succeed('scp first.tar.gz next.tar.gz quorate-auth/bundles/ctrl2.bundle 10.0.0.2:');
  await withNpm.succeed(`mkdir /opt/quorate && tar -xzf first.tar.gz --strip-components=1 -C /opt/quorate &&
    /opt/quorate/bin/quorate deploy install ctrl2.bundle && ${removeNode}`);
  await operator.sees('quorate status', /Healthy: 3 of 3/);

  const hosts = [first, withNpm, added];
  const nodes = () => Promise.all(hosts.map((host) => runsNextNode(host)));
  await added.succeed(`echo '# before' | tee -a ${unit} >>/etc/quorate/client.yaml && mkdir /srv/app &&
    mv /opt/quorate /srv/app/moved && ln -s /srv/app/moved /opt/quorate`);
  const upgraded = await operator.succeed('quorate deploy upgrade next.tar.gz --ssh root --yes --no-finalize 2>&1');
  t.deepEqual(upgraded.match(/(?<=has kept in )\S+(?=:)/g), ['/etc/quorate/client.yaml.kept-1', `${unit}.kept-1`]);
  await added.succeed(`echo '# after' >>${unit}`);
  t.deepEqual(await nodes(), [true, true, true]);
  // A power cut between the two renames of a switch leaves the host without its folder, and so without that Node.
  await first.succeed('systemctl stop quorate-controller && rm -r /opt/quorate');
  t.regex(
    await operator.succeed('quorate deploy rollback --ssh root --yes 2>&1'),
    /ctrl3 .* the edited \/etc\/systemd/,
  );
  t.is(await added.succeed(`tail -qn 1 ${unit} ${unit}.kept-2*`), '# before\n# after');
  t.deepEqual(await nodes(), [false, false, false]);

  const site = withNpm;
  const token = await operator.succeed('quorate auth enrol router edge-1');
  const recipe = textBlockOf('deployment.md', 'tar -xzf quorate-VERSION').trim().split('\n');
  const follow = (lines: readonly string[], name: string, flags = '') =>
    site.succeed(
      `${lines.join(' && ').replaceAll('quorate-VERSION-linux-x64', name).replace('--token TOKEN', flags)} 2>&1`,
    );
  await site.succeed(`mv first.tar.gz ${folder}.tar.gz`);
  t.regex(await follow(recipe, folder, `--token ${token}`), /will configure no program/);
  t.regex(
    await follow(recipe, 'next'),
    /the router runs \S+ from \/opt\/quorate-.* changes it to \S+ from \/opt\/next/s,
  );
  t.true(await runsNextNode(site, 'router'));
  t.regex(await follow(recipe.slice(1), folder), /the router runs 99\.0\.0.*downgrades/s);
  t.false(await runsNextNode(site, 'router'));
  // Earlier releases advised to call the program in its folder.
  await site.succeed('/opt/next/bin/quorate deploy router');
  t.true(await runsNextNode(site, 'router'));
});
