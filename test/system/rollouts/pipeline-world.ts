/**
 * Real controllers and routers, and a pipeline that applies files to them. Each router has a large config of its own, and
 * two also share one.
 */

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { allOfKind } from '../../../console/client/read-routers.js';
import { allRunningConfigs } from '../../../console/client/read-running.js';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { permissionsOf } from '../../../messaging/nats/credentials/permissions.js';
import { temporaryDirectory } from '../../../messaging/testing/temporary-directory.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { fileOf } from './policy-fleet.js';

/** The version of each site's config, and of the config `shared`. A site whose name begins with `new` has never connected. */
export type Sites = Readonly<Record<string, number>>;

export const liveSites = Array.from({ length: 10 }, (_, at) => `s${at}`);
export const newSites = (count: number): string[] => Array.from({ length: count }, (_, at) => `new${at}`);
export const withVersion = (ids: readonly string[], version: number): Sites =>
  Object.fromEntries(ids.map((id) => [id, version]));

/** The configs that routers run. */
export const liveConfigs = [...liveSites, 'shared'];
const sharingSites = ['s0', 's1'];
export const routersOf = (config: string): readonly string[] => (config === 'shared' ? sharingSites : [config]);
const typeOf = (config: string): string => (config === 'shared' ? 'shared.v1' : 'site.v1');
const configsOf = (site: string): readonly string[] => (sharingSites.includes(site) ? [site, 'shared'] : [site]);

/** Says which version the files give each live config. */
const messageOf = (sites: Sites): string => liveConfigs.map((id) => sites[id]).join();

const documentsOf = ([id, version]: readonly [string, number]): readonly string[] =>
  id === 'shared'
    ? [`{kind: config, name: shared, spec: {type: shared.v1, data: {version: ${version}}}}`]
    : [
        `{kind: config, name: ${id}, spec: {type: site.v1, data: {version: ${version}, text: "${'x'.repeat(55_000)}"}}}`,
        `{kind: router, id: ${id}, name: ${id}, spec: {configs: [${configsOf(id)}]}}`,
      ];

/** Eight sites fit into one rollout. */
export const applyLine = (sites: Sites, set = 'fleet'): string =>
  `apply --message ${messageOf(sites)} --applyset ${set} --prune --yes -f ${fileOf(...Object.entries(sites).flatMap(documentsOf))}`;

/** A cluster whose NATS server admits everybody, and limits one key to the access `deploy`. */
async function startClusterWithDeployKey(controllers: number) {
  const name = 'shops';
  const { publicKey, seed } = createKeyPair();
  const seedFile = path.join(temporaryDirectory('key'), 'pipeline.nk');
  writeFileSync(seedFile, seed, { mode: 0o600 });
  const permissions = permissionsOf(name, { role: 'operator', name: 'pipeline', access: 'deploy' });
  const users = JSON.stringify([
    { user: 'anybody', password: 'unused' },
    { nkey: publicKey, permissions },
  ]).replaceAll('"}', '" }');
  const natsConfig = `authorization { users: ${users} }\nno_auth_user: anybody\n`;
  const cluster = await startCluster({ name, controllers, natsConfig });
  return { cluster, deployFlags: ['--as', 'pipeline', '--nkey-seed-file', seedFile] };
}

export type PipelineWorld = Awaited<ReturnType<typeof startPipelineWorld>>;

export async function startPipelineWorld(controllers: number) {
  const { cluster, deployFlags } = await startClusterWithDeployKey(controllers);
  const key = { isDeploy: false };
  const { api } = cluster;
  const words = (line: string) => [
    ...line.split(' '),
    '--nats',
    cluster.natsUrl,
    '--cluster',
    cluster.name,
    ...(key.isDeploy ? deployFlags : []),
  ];
  const online = new Map<string, RouterClient>();
  const folders = new Map<string, string>();
  /** By router and config. */
  const running = new Map<string, unknown>();
  const versionOn = (router: string, config: string): unknown => running.get(`${router} ${config}`);
  /** By config, the version that its routers refuse. */
  const refused = new Map<string, number>();

  async function run(line: string) {
    const { code, stdout, stderr } = await callQuorate(words(line), { timeoutMs: 120_000 });
    return { code, output: stdout + stderr };
  }

  async function succeed(line: string): Promise<string> {
    const { code, output } = await run(line);
    if (code !== 0) throw new Error(`${line}: ${output}`);
    return output;
  }

  async function connect(id: string): Promise<void> {
    const dataDirectory = folders.get(id) ?? temporaryDirectory(id);
    folders.set(id, dataDirectory);
    const router = await connectRouter({
      cluster: cluster.name,
      servers: [cluster.natsUrl],
      id,
      scope: 'own',
      dataDirectory,
    });
    online.set(id, router);
    for (const config of configsOf(id))
      router.onConfig(typeOf(config), {
        apply(data) {
          if (data && refused.get(config) === data['version']) throw new Error('bad certificate');
          running.set(`${id} ${config}`, data?.['version']);
        },
        probationMs: 0,
      });
    await router.whenLive();
  }

  /** Resolves when the leader knows that exactly these routers are online. */
  async function setOnline(ids: readonly string[]): Promise<void> {
    for (const [id, router] of online) if (!ids.includes(id) && online.delete(id)) await router.close();
    await Promise.all(ids.filter((id) => !online.has(id)).map(connect));
    const isKnown = async () => {
      const { routers } = await api.request('routers.list', {});
      return routers.every(
        (each) => (each.online && each.applied?.configTypes !== undefined) === ids.includes(each.id),
      );
    };
    await eventually(isKnown, { what: 'the presence of the routers' });
  }

  /** Cancels the command, as a CI system does, once it has printed `at`. */
  async function interrupt(line: string, at: RegExp) {
    const job = await startQuorate(words(line));
    await job.waitForLog(at, 120_000).catch(() => undefined);
    const { code } = await job.stop();
    return { code, output: job.logs() };
  }

  async function stored(): Promise<Sites> {
    const configs = await allOfKind(api, 'config');
    return Object.fromEntries(configs.map(({ name, spec }) => [name, (spec['data'] as { version: number }).version]));
  }

  /** Resolves when `routers configs` says of each live site what its program runs. */
  async function tellsTruth(): Promise<void> {
    let lie = '';
    const isTrue = async () => {
      const wanted = await stored();
      const rows = await allRunningConfigs(api, {});
      const lies = liveConfigs.flatMap((config, at) =>
        routersOf(config).flatMap((id) => {
          const row = rows.find(({ type, routers }) => type === typeOf(config) && routers.includes(id));
          const { change, state, reportedMsAgo, reason } = row ?? {};
          // The leader cannot know whether a router that is away has loaded a change before its undo.
          if (!online.has(id) && reason === 'may still run a change that was taken back') return [];
          const version = versionOn(id, config);
          // An undo has no message.
          const isNamed =
            typeof change === 'object' && (change.message?.split(',')[at] ?? `${version}`) === `${version}`;
          const isCurrent = state === 'current' || state === 'staged';
          const isRight = isNamed && isCurrent === (version === wanted[config]) && !reportedMsAgo === online.has(id);
          return isRight
            ? []
            : `${id} runs ${config} ${version} for ${wanted[config]}: ${state} ${JSON.stringify(change)}`;
        }),
      );
      lie = lies.join('\n');
      return lies.length === 0;
    };
    await eventually(isTrue, { what: 'a true list of changes', show: () => lie });
  }

  const types = ['site.v1', 'shared.v1'].map((name) => `{kind: configType, name: ${name}, spec: {schema: {}}}`);
  await succeed(`apply -f ${fileOf(...types)}`);
  await succeed(applyLine(withVersion(liveConfigs, 0)));
  await setOnline(liveSites);
  await succeed('rollout policy set --stages 1,100% --bake 100ms');
  const end = () => Promise.all([...online.values()].map((router) => router.close())).then(() => cluster.end());
  return { cluster, key, online, versionOn, refused, run, succeed, setOnline, interrupt, stored, tellsTruth, end };
}
