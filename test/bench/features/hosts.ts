/**
 * The commands of `deploy`, on test machines with systemd and sshd. The cluster has the model and a key of each site, but
 * no routers are connected. The latest release deploys it, so that there is something to upgrade.
 */
import { readFileSync } from 'node:fs';
import { AuthStore } from '../../../console/auth/folder/store.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { type Machine, Machines, machinesRefused } from '../../project/hosts/machines.js';
import { packRelease, releaseRefused, writeWithDependencies } from '../../project/hosts/packages.js';
import { sshRefused } from '../../project/hosts/sshd.js';
import { pack } from '../../project/package/installed.js';
import { commits, latestRelease } from '../../project/released/sources.js';
import { seededRandom } from '../../support/random.js';
import { writeTree } from '../../support/trees.js';
import { addSiteKeys } from './keys.js';
import { Meter, type Run } from './meter.js';
import { drawnFleet } from './site-files.js';

const release = commits[latestRelease];
const firstHosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const packageFile = 'quorate.tgz';

export const hostsRefused = (): string | null => machinesRefused('systemd') ?? sshRefused() ?? releaseRefused(release);

const installCurrent = `npm install --global --ignore-scripts ./${packageFile}`;

async function deployRelease(machines: Machines, operator: Machine, { sites, seed }: Run): Promise<void> {
  for (const address of firstHosts) await machines.at(address);
  await operator.succeed(`quorate deploy plan --cluster production --hosts ${firstHosts} --ssh root`);
  writeTree(operator.pathOf('fleet'), drawnFleet(seededRandom(seed), sites));
  await operator.succeed('quorate apply -f fleet --stages none --wait=false --yes');
  await writeWithDependencies(await pack(), operator.pathOf(packageFile));
  await operator.succeed(installCurrent);
  await addSiteKeys(new AuthStore(operator.pathOf('quorate-auth')), sites);
  // This registers the keys.
  await operator.succeed('quorate auth list');
}

/** The kernel lists the processes of a control group by the ids that the reader knows. */
async function leaderPidIn(machines: Machines, operator: Machine): Promise<number> {
  const { controllers }: { controllers: NodeStatus[] } = JSON.parse(
    (await operator.run('quorate status --json')).stdout,
  );
  const leader = controllers.find(({ raft }) => raft?.role === 'leader')?.node;
  if (leader === undefined) return Number.NaN;
  const host = await machines.at(leader.replace('ctrl', '10.0.0.'));
  const group = '/sys/fs/cgroup/system.slice/quorate-controller.service/cgroup.procs';
  return Number.parseInt(readFileSync(host.pathOf(group), 'utf8'), 10);
}

export async function measureHosts(run: Run): Promise<void> {
  const machines = await Machines.create(await packRelease(release));
  try {
    const operator = await machines.at('10.0.0.100', 'none');
    await deployRelease(machines, operator, run);
    const leaderPid = () => leaderPidIn(machines, operator);
    const options = { ...run, profiles: undefined, cwd: operator.pathOf('.'), flags: [], machine: operator, leaderPid };
    const meter = await new Meter(options).withoutRoutine();
    const deploy = (words: string, machine = operator) =>
      meter.with({ machine }).command(`deploy ${words} --yes`, { job: `deploy ${words.split(' ')[0]}` });

    const upgrade = `upgrade ${packageFile} --ssh root --no-finalize`;
    await deploy(upgrade);
    await deploy('rollback --ssh root');
    await operator.succeed(`quorate deploy ${upgrade} --yes`);
    await deploy('finalize --ssh root --probation 1s');
    await deploy('renew --ssh root');

    const host = await machines.at('10.0.0.4');
    await operator.succeed(`quorate deploy add ${host.address} --no-wait --yes`);
    await operator.succeed(`scp ${packageFile} quorate-auth/bundles/ctrl4.bundle ${host.address}:`);
    await host.succeed(installCurrent);
    await deploy('install ctrl4.bundle', host);
    await deploy(`add ${host.address}`);
    await deploy('remove ctrl4 --i-understand ctrl4');
    await deploy('uninstall', host);
    await deploy(`router --token ${await operator.succeed('quorate auth enrol router new')}`, host);
  } finally {
    await machines.end();
  }
}
