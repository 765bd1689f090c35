/** Runs every command of `quorate deploy` with `--json`, and validates its output against docs/schemas/commands.json. */
import test from 'ava';
import { softwareVersion } from '../../../messaging/version.js';
import { checkJsonShape, matchedDefinitions } from '../../support/json-shape.js';
import { schemaFiles } from '../../support/published-schemas.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';
import { writeWithDependencies } from '../hosts/packages.js';
import { sshRefused } from '../hosts/sshd.js';
import { pack } from '../package/installed.js';

const title = 'the output of each command matches its schema';
const refused = machinesRefused('systemd') ?? sshRefused();

async function run(machine: Machine, ...lines: readonly string[]): Promise<void> {
  for (const line of lines) {
    // Checks refuse a command until the cluster has settled after the previous one.
    const output = await eventually(() => machine.succeed(`quorate ${line} --json`), {
      what: line,
      timeoutMs: 90_000,
    });
    checkJsonShape([...line.split(' '), '--json'], output);
  }
}

(refused === null ? test : test.skip)(refused === null ? title : `${title} (${refused})`, async (t) => {
  t.timeout(1_200_000);
  const machines = await Machines.create();
  t.teardown(() => machines.end());
  const operator = await machines.at('10.0.0.100', 'none');
  const first = await machines.at('10.0.0.1');
  for (const address of ['10.0.0.2', '10.0.0.3']) await machines.at(address);
  const added = await machines.at('10.0.0.4');
  await writeWithDependencies(await pack(), operator.pathOf('this.tgz'));
  await operator.succeed(`tar -xzf this.tgz && sed -i 's/"version":"${softwareVersion}"/"version":"99.0.0"/' package/package.json &&
    tar -I 'gzip -1' -cf next.tgz package`);

  await run(operator, 'deploy plan --cluster lab --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --ssh root');
  await operator.succeed('scp quorate-auth/bundles/ctrl1.bundle 10.0.0.1:');
  await run(first, 'deploy install ctrl1.bundle');
  await run(first, `deploy router --token ${await operator.succeed('quorate auth enrol router edge')}`);
  const overSsh = (line: string) =>
    run(operator, `deploy ${line} --ssh root --dry-run`, `deploy ${line} --ssh root --yes`);
  await overSsh('add 10.0.0.4');
  await run(operator, 'deploy remove ctrl4 --dry-run', 'deploy remove ctrl4 --yes --i-understand ctrl4');
  await run(added, 'deploy uninstall --dry-run', 'deploy uninstall --yes');
  await run(operator, 'deploy renew --ssh root --dry-run');
  await overSsh('upgrade next.tgz --no-finalize');
  await run(operator, 'deploy rollback --ssh root --dry-run');
  await overSsh('finalize');

  const all = Object.keys(schemaFiles.find(({ name }) => name === 'commands.json')?.schema.$defs);
  t.deepEqual(
    all.filter((name) => name.startsWith('deploy.') && !matchedDefinitions.has(name)),
    [],
  );
});
