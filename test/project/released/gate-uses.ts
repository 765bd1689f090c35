/** Uses the feature behind each gate on a cluster of one controller, so that its model and history hold what is new. */

import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import Database from 'better-sqlite3';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import { packBlock } from '../../../messaging/contents/blocks.js';
import { buildFile } from '../../../messaging/contents/build.js';
import { connectRouter } from '../../../messaging/index.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { temporaryDirectory } from '../../../messaging/testing/temporary-directory.js';
import type { FeatureGate } from '../../../messaging/wire/feature-gates.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import type { KeyReport } from '../../../messaging/wire/schemas/operations.js';
import { journalBytesMax } from '../../../node/model/journal-trim.js';
import { callWorkflow, outputOf, quorateOn } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

export interface Scene {
  readonly cluster: TestCluster;
  readonly api: ApiClient;
  readonly registrar: ApiClient;
  /** The id of the controller. */
  readonly node: string;
  readonly folder: string;
  /** Runs a command of this build, which must succeed. */
  run(line: string): Promise<string>;
  /** Connects a router that has two programs. That of `exporter.v1` is unhealthy. */
  connect(id: string, dataDirectory?: string): ReturnType<typeof connectRouter>;
}

export async function sceneOf(cluster: TestCluster): Promise<Scene> {
  const { api, connection, name } = cluster;
  const quorate = quorateOn(cluster, { call: callWorkflow });
  return {
    cluster,
    api,
    registrar: createApiClient({ connection, cluster: name, from: 'registrar' }),
    node: await cluster.leader(),
    folder: temporaryDirectory('gates'),
    run: (line) => outputOf(quorate(line)),
    async connect(id, dataDirectory = temporaryDirectory(id)) {
      const router = await connectRouter({ cluster: name, servers: [cluster.natsUrl], id, dataDirectory });
      router.onConfig('site.v1', { apply: () => undefined, health: () => true, probationMs: 0 });
      router.onConfig('exporter.v1', { apply: () => undefined, health: () => false });
      return router;
    },
  };
}

/** Resolves to whether the effect of the feature was seen. */
type Use = (scene: Scene) => Promise<boolean>;

const lastChange = async ({ api }: Scene) => (await api.request('model.history', { limit: 1 })).changes[0];
const operationIs = ({ api }: Scene, id: string, state: string) =>
  eventually(async () => (await api.request('operation.get', { id })).state === state, { what: state });

async function report(scene: Scene, id: string, state: KeyReport['state'], end: string): Promise<boolean> {
  await scene.registrar.request('key.report', { id, report: { state, sentence: 'a test' } });
  return operationIs(scene, id, end);
}

async function recordKey({ registrar, api }: Scene, more: object): Promise<boolean> {
  const { publicKey } = createKeyPair();
  const entry = {
    role: 'router',
    name: 'keyed',
    publicKey,
    kind: 'key',
    generation: 0,
    serial: 0,
    issuedAt: 1,
  } as const;
  await registrar.request('key.record', { entries: [{ ...entry, ...more }] });
  return (await api.request('key.list', {})).entries.some((each) => each.publicKey === publicKey);
}

async function isRefused(scene: Scene, id: string): Promise<boolean> {
  const router = await scene.connect(id);
  return eventually(() => router.phase === 'refused', { what: 'the refusal' }).finally(() => router.close());
}

function stored({ cluster, node }: Scene, file: string, query: string): string {
  const database = new Database(path.join(cluster.node(node).dataDirectory, file), { readonly: true });
  try {
    return String(database.prepare(query).pluck().get());
  } finally {
    database.close();
  }
}

function configFile({ folder }: Scene, version: number): string {
  const file = path.join(folder, 'site.yaml');
  writeFileSync(file, `{kind: config, name: site, spec: {type: site.v1, data: {version: ${version}}}}`);
  return file;
}

/** In the order of use. Those that empty the history come first. */
export const gateUses: Readonly<Record<FeatureGate, Use>> = {
  'model-restore': async (scene) => {
    await scene.run('model create service --name first');
    await scene.run(`snapshot save ${scene.folder}/first.snapshot`);
    await scene.run('model create router --id lapsed --name lapsed --set disabled=true');
    await scene.run(`restore ${scene.folder}/first.snapshot --yes --i-understand ${scene.cluster.name}`);
    return (await scene.api.request('model.list', { kind: 'router' })).position.timeline.epoch > 1;
  },
  'restored-refusals': (scene) => isRefused(scene, 'lapsed'),
  'bounded-journal': async ({ api }) => {
    await api.request('model.create', { kind: 'configType', name: 'large.v1', spec: { schema: {} } });
    const text = (count: number) => `${count}`.padEnd(60_000, 'x');
    const draft = { kind: 'config', id: 'large', name: 'large', spec: { type: 'large.v1', data: { text: text(-1) } } };
    await api.request('model.create', draft);
    const patch = { spec: { data: { text: text(-2) } } };
    await api.request('model.update', { kind: 'config', id: 'large', patch }, { requestId: 'trimmed-change' });
    for (let count = 0; count < journalBytesMax / 100_000; count += 1)
      await api.request('model.update', {
        kind: 'config',
        id: 'large',
        patch: { spec: { data: { text: text(count) } } },
      });
    return (await api.request('model.history', { requestIdPrefix: 'trimmed-change' })).changes[0]?.before == null;
  },
  rollback: async (scene) => {
    await scene.run('model create service --name lasting');
    await scene.run(`migrate --rollback --yes --i-understand ${scene.node}`);
    const { state } = await scene.api.request('status.get', {}, { node: scene.node });
    await scene.run(`migrate --yes --i-understand ${scene.node}`);
    return state === 'standalone';
  },
  'lasting-journal': async (scene) => (await lastChange(scene))?.entity.name === 'lasting',
  'router-adoption': async (scene) => {
    const [other, dataDirectory] = [await startCluster({ name: scene.cluster.name }), temporaryDirectory('adopted')];
    await other.api.request('model.create', { kind: 'service', name: 'foreign' });
    const before = await (await sceneOf(other)).connect('adopted', dataDirectory);
    await before.whenLive().finally(() => before.close().then(() => other.end()));
    const router = await scene.connect('adopted', dataDirectory);
    await scene.run(`routers adopt --yes --i-understand ${scene.cluster.name}`);
    await router.whenLive().finally(() => router.close());
    return true;
  },
  'id-reuse': async ({ cluster }) => {
    await cluster.startBlank('again');
    await cluster.join('again', 'learner');
    await cluster.remove('again');
    await cluster.stop('again');
    rmSync(cluster.node('again').dataDirectory, { recursive: true });
    await cluster.restart('again');
    return (await cluster.join('again', 'learner')).state === 'done';
  },
  'whole-comparison': async (scene) => JSON.parse(await scene.run('verify --json')).agree,
  'member-restart': async (scene) => {
    const { id, parameters } = await scene.api.request('operation.start', {
      workflow: 'upgrade',
      node: 'again',
      restartOnly: true,
    });
    await scene.cluster.restart('again');
    return (await operationIs(scene, id, 'done')) && 'restartOnly' in parameters;
  },
  'key-operations': async (scene) => {
    const { id } = await scene.registrar.request('key.start', { workflow: 'rotate-key', node: 'again' });
    return report(scene, id, 'failed', 'failed');
  },
  'operation-resume': async (scene) => {
    // The upgrade fails, because the controller returns with the same version.
    const { id } = await scene.api.request('operation.start', { workflow: 'upgrade', node: 'again' });
    await scene.cluster.restart('again');
    await operationIs(scene, id, 'failed');
    const { state } = await scene.api.request('operation.resume', { id });
    await scene.cluster.restart('again');
    return state === 'running' && operationIs(scene, id, 'failed');
  },
  'key-register': (scene) => recordKey(scene, {}),
  'key-confirmation': (scene) => recordKey(scene, { serial: 1, needsConfirmation: true, confirmedAt: 2 }),
  'host-register': async ({ registrar, api, node }) => {
    const entries = [{ kind: 'host', name: node, revision: 1, address: '127.0.0.1' } as const];
    await registrar.request('host.record', { entries, revocationLevel: 0 });
    return (await api.request('host.list', {})).entries.length === 1;
  },
  'deleted-routers': async (scene) => {
    await scene.run('model create router --id gone --name gone --set disabled=true');
    await scene.run('model delete router gone --yes');
    return isRefused(scene, 'gone');
  },
  'model-import': async (scene) => {
    await scene.run('model update service lasting --tag owner=ann');
    await scene.run(`export --file ${scene.folder}/model.json`);
    await scene.run('model delete service lasting --yes');
    await scene.run(`import ${scene.folder}/model.json --yes`);
    return (await lastChange(scene))?.entity.version === 2;
  },
  'model-undo': async (scene) => {
    await scene.run('model update service lasting --tag owner=olga');
    await scene.run(`model undo ${(await lastChange(scene))?.requestId} --yes`);
    return (await lastChange(scene))?.entity.tags['owner'] === 'ann';
  },
  'undo-marks': async (scene) => (await lastChange(scene))?.undoes !== undefined,
  // Every write uses these two.
  'json-commands': async (scene) =>
    stored(scene, 'raft.db', `SELECT count(*) FROM entries WHERE instr(CAST(data AS TEXT), '"owner":"ann"')`) !== '0',
  'history-ids': async (scene) => JSON.parse(stored(scene, 'model.db', 'SELECT body FROM meta')).history !== undefined,
  'typed-config': async (scene) => {
    await scene.api.request('model.create', { kind: 'configType', name: 'site.v1', spec: { schema: {} } });
    await scene.run(`apply -f ${configFile(scene, 1)}`);
    for (const id of ['edge-1', 'edge-2']) {
      await scene.run(`model create router --id ${id} --name ${id} --set configs=[site]`);
      await (await scene.connect(id)).whenLive();
    }
    return (await scene.api.request('routers.list', {})).routers.filter(({ online }) => online).length === 2;
  },
  'staged-rollouts': async (scene) => {
    await scene.run(`apply -f ${configFile(scene, 2)} --stages 1,100% --bake 100ms`);
    return (await scene.api.request('rollout.get', {})).rollout?.state === 'completed';
  },
  'rollout-policy': async (scene) => {
    await scene.run('rollout policy set --stages 1,100% --bake 100ms');
    return (await scene.api.request('status.get', {}, { node: 'leader' })).rolloutPolicy != null;
  },
  'manual-retry': async (scene) => {
    await scene.run('rollout policy set --stages 1,100% --bake 100ms --retry manual');
    return (await scene.api.request('status.get', {}, { node: 'leader' })).rolloutPolicy?.retry === 'manual';
  },
  'rollout-replacement': async (scene) => {
    const { api } = scene;
    const { entity } = await api.request('model.get', { kind: 'config', name: 'site' });
    const patch = { spec: { data: { version: 3 } } };
    const write = { stage: 2, shared: true, type: 'updated', kind: 'config', id: entity.id, patch } as const;
    const plan = { stages: [['edge-1'], ['edge-2']], writes: [{ ...write, version: entity.version }] };
    await api.request('rollout.start', { id: newRequestId(), title: 'abandoned', plan, input: 'none', bakeMs: 100 });
    await scene.run(`apply -f ${configFile(scene, 4)}`);
    return (await api.request('rollout.get', {})).rollout?.replaced !== undefined;
  },
  'program-health': async (scene) => {
    const { api } = scene;
    await api.request('model.create', { kind: 'configType', name: 'exporter.v1', spec: { schema: {} } });
    await api.request('model.create', { kind: 'config', name: 'exporter', spec: { type: 'exporter.v1', data: {} } });
    await scene.run(
      `model update router edge-1 --set configs=[site,exporter] --stages none --i-understand ${scene.cluster.name}`,
    );
    const isIll = async () =>
      (await api.request('routers.list', {})).routers.some(
        ({ applied }) => applied?.programs?.[1]?.health?.healthy === false,
      );
    await eventually(isIll, { what: 'the report' });
    await eventually(() => scene.run(`apply -f ${configFile(scene, 6)} --until-stage 1`).catch(() => undefined), {
      what: 'the rollout',
    });
    const { rollout } = await api.request('rollout.get', {});
    await scene.run('rollout resume');
    return rollout?.programFaults?.length === 1;
  },
  'large-configs': async ({ api }) => {
    const data = { text: 'x'.repeat(200_000) };
    await api.request('model.update', { kind: 'config', id: 'large', patch: { spec: { data } } });
    return true;
  },
  contents: async ({ api }) => {
    const blocks: string[] = [];
    buildFile(Buffer.from('text'), (_hash, block) => blocks.push(Buffer.from(packBlock(block)).toString('base64')));
    await api.request('content.put', { blocks });
    return true;
  },
  'parallel-rollouts': async ({ api }) => {
    const ids = [newRequestId(), newRequestId()];
    for (const id of ids) {
      const write = { stage: 1, type: 'created', kind: 'service', id, patch: { name: id } } as const;
      await api.request('rollout.start', {
        id,
        title: id,
        input: '',
        bakeMs: 0,
        plan: { stages: [[]], writes: [write] },
      });
    }
    for (const id of ids) await api.request('rollout.end', { id, as: 'undone' });
    return true;
  },
  windows: async (scene) => {
    const spec = { window: '22:00-06:00 UTC' };
    await scene.api.request('model.create', { kind: 'router', name: 'shop', spec }, { now: true });
    return (await lastChange(scene))?.now === true;
  },
  'change-messages': async (scene) => {
    await scene.run(`apply -f ${configFile(scene, 5)} --message Öffnet`);
    return (await lastChange(scene))?.message === 'Öffnet';
  },
  'leader-rollouts': async (scene) => {
    await scene.run(`apply -f ${configFile(scene, 7)} --bake 1h --detach`);
    await scene.run(`apply -f ${configFile(scene, 8)} --bake 1h --detach`);
    const { rollout } = await scene.api.request('rollout.get', {});
    if (rollout?.inherited === undefined) return false;
    return (await scene.api.request('rollout.pause', { id: rollout.id })).pausedBy !== undefined;
  },
  'default-policy': async ({ api }) => {
    const { changes } = await api.request('rollout.set-policy', { policy: { stages: 'none', bakeMs: 0 } });
    return changes[0]?.isOff === true;
  },
};
