/** Real controllers, and router clients that each run two programs: `web` and `dns`. */
import type { ExecutionContext } from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { productDefaults, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fileOf } from './policy-fleet.js';

export const programs = ['web', 'dns'] as const;
export type Program = (typeof programs)[number];
export const timeoutMs = 60_000;

export const typeOf = (name: string): string =>
  `{kind: configType, name: ${name}.v1, spec: {schema: {required: [text]}}}`;
export const configOf = (name: string, text: string): string =>
  `{kind: config, name: ${name}, spec: {type: ${name.replace(/\d+$/, '')}.v1, data: {text: ${text}}}}`;
export const routerOf = (id: string, configs: string, more = '', tags = ''): string =>
  `{kind: router, id: ${id}, name: ${id}, tags: {${tags}}, spec: {configs: [${configs}], ${more}}}`;

export async function startTeams(
  t: ExecutionContext,
  file: string,
  { ids = ['a', 'b', 'c'], controllers = 1, probationMs = 0 } = {},
) {
  const cluster = await startCluster({ controllers });
  const plain = quorateOn(cluster, { timeoutMs, env: productDefaults });
  const config = fileOf('rollout: {bake: 100ms}');
  /** Everything that was loaded, as `ROUTER PROGRAM TEXT`. */
  const loads: string[] = [];
  const running = new Map<string, string>();
  const clients = new Map<string, RouterClient>();
  const folders = new Map<string, string>();
  const world = {
    cluster,
    api: cluster.api,
    loads,
    clients,
    override: `--i-understand ${cluster.name}`,
    /** The text `sick` makes a program unhealthy. */
    isHealthy: (id: string, program: Program): boolean => running.get(`${id} ${program}`) !== 'sick',
    quorate: (line: string) => plain(`${line.trim()} --config ${config}`),
    /** What each router runs, such as `1 2 2`. */
    runs: (program: Program): string => ids.map((id) => running.get(`${id} ${program}`) ?? 'none').join(' '),
    awaitRuns: (program: Program, texts: string) =>
      eventually(() => world.runs(program) === texts, {
        what: `${program} to run ${texts}`,
        timeoutMs,
        show: () => world.runs(program),
      }),
    rollouts: async () => (await cluster.api.request('status.get', {}, { node: 'leader', timeoutMs })).rollouts ?? [],
    async start(id: string) {
      await clients.get(id)?.close();
      const router = await connectRouter({
        cluster: cluster.name,
        servers: [cluster.natsUrl],
        id,
        dataDirectory: folders.getOrInsertComputed(id, temporaryDirectory),
      });
      clients.set(id, router);
      for (const program of programs)
        router.onConfig<{ text: unknown }>(`${program}.v1`, {
          apply(data, { reason }) {
            running.set(`${id} ${program}`, String(data?.text ?? 'none'));
            if (reason !== 'start') loads.push(`${id} ${program} ${data?.text ?? 'none'}`);
          },
          health: () => world.isHealthy(id, program),
          healthIntervalMs: 50,
          probationMs,
        });
      await router.whenLive(timeoutMs);
    },
  };
  t.teardown(async () => {
    await Promise.all(clients.values().map((router) => router.close()));
    await cluster.end();
  });
  for (const id of ids) await world.start(id);
  const ok = async (line: string) => {
    const result = await world.quorate(line);
    t.is(result.code, 0, `${line}\n${result.stdout}${result.stderr}`);
    return (result.stdout + result.stderr).replaceAll(/\s+/g, ' ');
  };
  const refused = async (line: string, expected: RegExp) => {
    const { code, stdout, stderr } = await world.quorate(line);
    t.not(code, 0, `${line}\n${stdout}`);
    t.regex((stdout + stderr).replaceAll(/\s+/g, ' '), expected);
  };
  const apply = (path: string, flags = '') => ok(`apply -f ${path} --applyset all ${flags}`);
  await apply(file, '--stages none');
  return Object.assign(world, { ok, refused, apply, state: () => programs.map(world.runs).join(' | ') });
}
