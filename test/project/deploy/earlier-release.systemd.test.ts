/** Takes three hosts of a release before 0.13.0 along both ways of docs/guides/upgrades.md, with real sshd, npm and systemd. */
import test, { type ExecutionContext } from 'ava';
import { softwareVersion } from '../../../messaging/version.js';
import { peerReleaseMin } from '../../../messaging/wire/protocol.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { blocksOf, Reader } from '../hosts/manual.js';
import { packRelease, releaseRefused, writeWithDependencies } from '../hosts/packages.js';
import { sshRefused } from '../hosts/sshd.js';
import { pack } from '../package/installed.js';
import { commits } from '../released/sources.js';

const earlier = '0.12.0';
const refused = machinesRefused('systemd') ?? sshRefused() ?? releaseRefused(commits[earlier]);
const way = (title: string, run: (t: ExecutionContext) => Promise<void>) =>
  refused === null ? test.serial(title, run) : test.serial.skip(`${title} (${refused})`, run);
const addresses = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const fileOf = (version: string): string => `quorate-${version}.tgz`;
const install = (version: string): string => `npm install --global ./${fileOf(version)}`;
const upgradeTo = (version: string): string => `quorate deploy upgrade ${fileOf(version)} --ssh root --yes`;
const bothWays = /version 0\.12\.0[\s\S]*through\s0\.13\.0[\s\S]*all\scontrollers\sstopped/;

/** Deploys three hosts and a router with the earlier release, and writes one service. */
async function deployEarlier(t: ExecutionContext) {
  t.timeout(1_800_000);
  const old = await packRelease(commits[earlier]);
  const machines = await Machines.create(old);
  t.teardown(() => machines.end());
  const operator = await machines.at('10.0.0.100', 'none');
  const hosts: Machine[] = [];
  for (const address of addresses) hosts.push(await machines.at(address));
  await operator.succeed(`quorate deploy plan --cluster production --hosts ${addresses.join()} --ssh root`);
  const healthy = () => operator.sees('quorate status', /3 of 3 voters.*survives 1 failure/);
  await healthy();
  const token = await operator.succeed('quorate auth enrol router edge-7');
  await (await machines.at('10.0.0.7')).succeed(`quorate deploy router --token ${token}`);
  await operator.succeed('quorate model create service --name before');
  await writeWithDependencies(old, operator.pathOf(fileOf(earlier)));
  await writeWithDependencies(await pack(), operator.pathOf(fileOf(softwareVersion)));
  const onHosts = (line: string) => Promise.all(hosts.map((host) => host.succeed(line)));
  const state = () => onHosts('quorate --version; systemctl show -p InvocationID quorate-controller quorate-nats');
  return {
    operator,
    /** Expects a refusal that leaves the packages and the services of all hosts as they are. */
    async refuses(line: string, expected: RegExp): Promise<void> {
      const before = await state();
      const { code, stderr } = await operator.run(line);
      t.regex(stderr, expected);
      t.is(code, 1);
      t.deepEqual(await state(), before);
    },
    async follow(heading: string): Promise<void> {
      for (const block of blocksOf('upgrades.md').filter((each) => each.heading === heading)) {
        await new Reader(machines, operator).follow(block);
        await healthy();
      }
    },
    async hasArrived(): Promise<void> {
      const { controllers } = JSON.parse(await operator.succeed('quorate status --json'));
      t.like(controllers, Array(3).fill({ version: softwareVersion }));
      await operator.succeed('quorate model create service --name after');
      t.deepEqual((await operator.succeed('quorate model list service -o name')).split('\n').sort(), [
        'after',
        'before',
      ]);
      await operator.sees('quorate routers', /edge-7\s+online\s+in sync/);
    },
  };
}

way('a restart of one host at a time is refused, and the direct way keeps the model and the router', async (t) => {
  const { operator, refuses, follow, hasArrived } = await deployEarlier(t);
  await operator.succeed(install(softwareVersion));
  await refuses(upgradeTo(softwareVersion), bothWays);
  await refuses('quorate deploy renew --ssh root --yes', bothWays);
  const aside = `mkdir /opt/next && tar -xz -C /opt/next && chmod -R a+rX /opt/next`;
  await operator.succeed(`ssh 10.0.0.1 '${aside}' <${fileOf(softwareVersion)} && quorate deploy plan`);
  await refuses(
    'ssh 10.0.0.1 node /opt/next/package/dist/packed/quorate.js deploy install - <quorate-auth/bundles/ctrl1.bundle',
    bothWays,
  );
  await operator.succeed(install(earlier));
  await follow('Directly');
  await hasArrived();
  await refuses(upgradeTo(earlier), /the package has version 0\.12\.0/);
});

way('the way through 0.13.0 needs that upgrade to be final', async (t) => {
  const { operator, refuses, follow, hasArrived } = await deployEarlier(t);
  await writeWithDependencies(await packRelease(commits[peerReleaseMin]), operator.pathOf(fileOf(peerReleaseMin)));
  await operator.succeed(`${install(peerReleaseMin)} && ${upgradeTo(peerReleaseMin)} --no-finalize`);
  await operator.succeed(install(softwareVersion));
  await refuses(upgradeTo(softwareVersion), /not final[\s\S]*`quorate deploy finalize --ssh root`/);
  // The rollback of such an upgrade needs no supported version.
  await operator.succeed('quorate deploy rollback --ssh root --yes');
  await follow('Through 0.13.0');
  await operator.succeed(install(softwareVersion));
  await follow('Upgrade');
  await hasArrived();
});
