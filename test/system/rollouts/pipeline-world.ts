/** Real controllers and routers, each router with a large config of its own, and a pipeline that applies files to them. */

import { allOfKind } from '../../../console/model-files/cluster/read-routers.js';
import { allRunningConfigs } from '../../../console/model-files/cluster/read-running.js';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { temporaryDirectory } from '../../../messaging/testing/temporary-directory.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { fileOf } from './policy-fleet.js';

/** The version of each site's config. A site whose name begins with `new` has never connected. */
export type Sites = Readonly<Record<string, number>>;

export const liveSites = Array.from({ length: 10 }, (_, at) => `s${at}`);
export const newSites = (count: number): string[] => Array.from({ length: count }, (_, at) => `new${at}`);
export const withVersion = (ids: readonly string[], version: number): Sites =>
  Object.fromEntries(ids.map((id) => [id, version]));

/** Says which version the files give each live site. */
const messageOf = (sites: Sites): string => liveSites.map((id) => sites[id]).join();

/** Eight sites fit into one rollout. */
export const applyLine = (sites: Sites, set = 'fleet'): string =>
  `apply --message ${messageOf(sites)} --applyset ${set} --prune --yes -f ${fileOf(
    ...Object.entries(sites).flatMap(([id, version]) => [
      `{kind: config, name: ${id}, spec: {type: site.v1, data: {version: ${version}, text: "${'x'.repeat(55_000)}"}}}`,
      `{kind: router, id: ${id}, name: ${id}, spec: {configs: [${id}]}}`,
    ]),
  )}`;

export type PipelineWorld = Awaited<ReturnType<typeof startPipelineWorld>>;

export async function startPipelineWorld(controllers: number) {
  const cluster = await startCluster({ controllers });
  const { api } = cluster;
  const words = (line: string) => [...line.split(' '), '--nats', cluster.natsUrl, '--cluster', cluster.name];
  const online = new Map<string, RouterClient>();
  const folders = new Map<string, string>();
  const running = new Map<string, unknown>();
  /** The version that a router's program refuses. */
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
    router.onConfig('site.v1', {
      apply(data) {
        if (data && refused.get(id) === data['version']) throw new Error('bad certificate');
        running.set(id, data?.['version']);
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
      const lies = liveSites.flatMap((id, at) => {
        const { change, state, reportedMsAgo } = rows.find(({ routers }) => routers.includes(id)) ?? {};
        // An undo has no message.
        const isNamed =
          typeof change === 'object' &&
          (change.message?.split(',')[at] ?? `${running.get(id)}`) === `${running.get(id)}`;
        const isCurrent = state === 'current' || state === 'staged';
        const isRight = isNamed && isCurrent === (running.get(id) === wanted[id]) && !reportedMsAgo === online.has(id);
        return isRight ? [] : `${id} runs ${running.get(id)} for ${wanted[id]}: ${state} ${JSON.stringify(change)}`;
      });
      lie = lies.join('\n');
      return lies.length === 0;
    };
    await eventually(isTrue, { what: 'a true list of changes', show: () => lie });
  }

  await eventually(
    async () => (await api.request('status.get', {}, { node: 'leader' })).gates.includes('change-messages'),
    { what: 'the gates' },
  );
  await succeed(`apply -f ${fileOf('{kind: configType, name: site.v1, spec: {schema: {}}}')}`);
  await succeed(applyLine(withVersion(liveSites, 0)));
  await setOnline(liveSites);
  await succeed('rollout policy set --stages 1,100% --bake 100ms');
  const end = () => Promise.all([...online.values()].map((router) => router.close())).then(() => cluster.end());
  return { cluster, online, running, refused, run, succeed, setOnline, interrupt, stored, tellsTruth, end };
}
