/**
 * `npm run bench start`: the CPU time of whole commands, and the memory of an idle agent, beside a release. The two builds
 * take turns, each with its own compile cache, which a cold run finds empty.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { olderBuildOf } from '../project/released/older-build.js';
import { commits, latestRelease } from '../project/released/sources.js';
import { checkoutRoot } from '../support/checkout.js';
import { startCluster } from '../support/cluster.js';
import { readOptions } from '../support/options.js';
import { runProcess } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { eventually } from '../support/wait.js';
import { median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench start',
    purpose: 'The CPU time of commands, and the memory of an idle agent, beside a release.',
    examples: [['--rounds 3 --sites 300', 'a quick look']],
  },
  {
    release: { type: 'string', default: commits[latestRelease], describe: 'the commit to compare with' },
    rounds: { type: 'string', number: 'whole', default: '9', describe: 'of which the median counts' },
    sites: {
      type: 'string',
      number: 'whole',
      default: '3000',
      describe: 'in the folder for `diff`, each with a file of 8 KB',
    },
  },
);
const timeoutMs = 600_000;
const settleMs = 20_000;
const cwd = temporaryDirectory('start');
const builds = [path.dirname(olderBuildOf(given.release)), checkoutRoot].map((folder, at) => ({
  program: path.join(folder, 'dist/packed/quorate.js'),
  cache: path.join(cwd, `cache-${at}`),
}));
type Build = (typeof builds)[number];
const cluster = await startCluster({ controllers: 1 });
const envOf = ({ cache }: Build) => ({
  HOME: cwd,
  XDG_CACHE_HOME: cache,
  QUORATE_NATS: cluster.natsUrl,
  QUORATE_CLUSTER: cluster.name,
});

/** The shell's `times` reports the CPU time of its children. */
async function cpuMs(build: Build, line: string): Promise<number> {
  const script = `"$0" "$1" ${line} >/dev/null && times`;
  const { code, stdout, stderr } = await runProcess('bash', ['-c', script, process.execPath, build.program], {
    cwd,
    env: envOf(build),
    timeoutMs,
  });
  if (code !== 0) throw new Error(`${line}: ${stderr}`);
  const times = [...stdout.matchAll(/(\d+)m([\d.]+)s/g)].slice(2);
  return times.reduce((sum, [, minutes, seconds]) => sum + 60_000 * Number(minutes) + 1_000 * Number(seconds), 0);
}

function print(title: string, [before = 0, now = 0]: readonly number[], unit: string): void {
  console.log(
    `${title.padEnd(28)} ${before.toFixed(0).padStart(6)} ${now.toFixed(0).padStart(6)} ${unit}  ${(now / before).toFixed(2)}`,
  );
}

async function compare(line: string, cache: 'warm' | 'cold', rounds = Number(given.rounds)): Promise<void> {
  const times = builds.map((): number[] => []);
  for (let round = 0; round <= rounds; round += 1)
    for (const [at, build] of builds.entries()) {
      if (cache === 'cold') rmSync(build.cache, { recursive: true, force: true });
      times[at]?.push(await cpuMs(build, line));
    }
  print(
    `${line}, ${cache}`,
    times.map((each) => median(each.slice(1))),
    'ms',
  );
}

async function idleMebibytes(build: Build, at: number): Promise<number> {
  const rule = { file: path.join(cwd, `site-${at}.conf`), reload: 'true', health: 'true' };
  writeFileSync(path.join(cwd, 'agent.yaml'), JSON.stringify({ router: { apply: { 'site.v1': rule } } }));
  const words = ['router', '--config', 'agent.yaml', '--id', `edge-${at}`, '--data-dir', `edge-${at}`];
  // The first start fills the compile cache.
  await cpuMs(build, `${words.join(' ')} --exit-with-parent 2>/dev/null < <(sleep 3)`);
  const agent = spawn(process.execPath, [build.program, ...words], { cwd, env: envOf(build), stdio: 'ignore' });
  await sleep(settleMs);
  const kibibytes = /^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${agent.pid}/status`, 'utf8'))?.[1];
  agent.kill();
  await once(agent, 'exit');
  return Number(kibibytes) / 1_024;
}

const type = '- { kind: configType, name: site.v1, spec: { schema: {} } }\n';
const site = (id: string, text: string): string =>
  `- kind: config\n  name: ${id}\n  spec:\n    type: site.v1\n    data:\n      text: ${text}\n- { kind: router, id: ${id}, name: ${id}, spec: { configs: [${id}] } }\n`;
writeFileSync(path.join(cwd, 'small.yaml'), type + site('edge-0', 'a') + site('edge-1', 'b'));
const isReady = async () =>
  (await cluster.api.request('status.get', {}, { node: 'leader' })).gates.includes('typed-config');
await eventually(isReady, { what: 'the gates' });

console.log(`${''.padEnd(26)} ${given.release.slice(0, 8)}    now     ratio`);
for (const line of ['--version', '--help', '__complete ro', 'status', 'routers', 'apply -f small.yaml'])
  for (const cache of ['warm', 'cold'] as const) await compare(line, cache);
const memory: number[] = [];
for (const [at, build] of builds.entries()) memory.push(await idleMebibytes(build, at));
print('private memory of an agent', memory, 'MB');

mkdirSync(path.join(cwd, 'fleet'));
for (let at = 0; at < Number(given.sites); at += 1) {
  writeFileSync(path.join(cwd, `fleet/s${at}.conf`), `server ${at};\n`.repeat(700));
  writeFileSync(path.join(cwd, `fleet/s${at}.yaml`), site(`s${at}`, `!file s${at}.conf`));
}
if (Number(given.sites) > 0) {
  for (const build of builds.slice(-1)) await cpuMs(build, 'apply -f fleet');
  await compare('diff -f fleet', 'warm', 3);
}
await cluster.end();
