// `npm run bench NAME` and `npm run faults NAME`: runs one of the long measurements or fault runs.
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { root, setUpWith } from './lib/say.mjs';

/** The programs by group and name. If an entry has a `tool`, that tool is fetched before the program runs. */
const programs = {
  bench: {
    writes: { file: 'dist/test/bench/main.js', tool: 'etcd' },
    client: { file: 'dist/test/bench/client/main.js' },
    fleet: { file: 'dist/test/bench/fleet/main.js', tool: 'etcd' },
    sites: { file: 'dist/test/bench/sites/main.js', tool: 'etcd' },
    servers: { file: 'dist/test/bench/servers/cpu.js', tool: 'etcd' },
    reconnect: { file: 'dist/test/bench/servers/reconnect.js' },
    routes: { file: 'dist/test/bench/routes.js', tool: 'nats-server-newest' },
    idle: { file: 'dist/test/bench/idle.js' },
    link: { file: 'dist/test/bench/link/main.js' },
    limits: { file: 'dist/test/bench/limits.js' },
    routers: { file: 'dist/test/bench/routers.js' },
    'fan-out': { file: 'dist/test/bench/fan-out.js' },
    wait: { file: 'dist/test/bench/wait.js' },
    rollout: { file: 'dist/test/bench/rollout.js' },
    teams: { file: 'dist/test/bench/teams.js' },
    rules: { file: 'dist/test/bench/rules.js' },
    configs: { file: 'dist/test/bench/configs.js' },
    folders: { file: 'dist/test/bench/folders/main.js' },
    features: { file: 'dist/test/bench/features/main.js' },
    reading: { file: 'dist/test/bench/reading.js' },
    start: { file: 'dist/test/bench/start.js' },
    failover: { file: 'dist/test/bench/failover.js', tool: 'etcd' },
    revocation: { file: 'dist/test/bench/revocation.js' },
    import: { file: 'dist/test/bench/import.js' },
    restore: { file: 'dist/test/bench/restore.js' },
    console: { file: 'dist/test/bench/console.js' },
  },
  faults: {
    mutants: { file: 'dist/test/faults/simulator/mutants.js' },
    lanes: { file: 'dist/test/faults/chaos/lanes-main.js' },
    workflows: { file: 'dist/test/faults/workflow-kills/main.js' },
    simulate: { file: 'dist/test/faults/simulator/main.js' },
    advice: { file: 'dist/test/faults/simulator/advice/main.js' },
    noise: { file: 'dist/test/faults/simulator/noise/main.js' },
    chaos: { file: 'dist/test/faults/chaos/main.js' },
    kill: { file: 'dist/test/faults/kill/main.js' },
    fuzz: { file: 'dist/test/faults/fuzz/main.js' },
    upgrade: { file: 'dist/test/project/released/upgrade.js' },
    routes: { file: 'dist/test/faults/simulator/routes/main.js' },
    hosts: { file: 'dist/test/project/hosts/main.js' },
  },
};

const [group, ...given] = process.argv.slice(2);
const isNamed = given.length > 0 && !given[0].startsWith('-');
const [name, ...args] = isNamed ? given : ['writes', ...given];
if (!Object.hasOwn(programs[group], name)) {
  console.error(
    `usage: npm run ${group} NAME -- [OPTION ...]\nNAME is one of: ${Object.keys(programs[group]).join(', ')}`,
  );
  process.exit(2);
}

const { file, tool } = programs[group][name];
if (tool !== undefined) setUpWith([tool]);
// As in the tests, a command has stages or waits only if its flags say so.
Object.assign(process.env, { QUORATE_STAGES: 'none', QUORATE_WAIT: 'false' });
const program = path.join(root, file);
process.argv = [process.execPath, program, ...args];
await import(pathToFileURL(program).href);
