/** `npm run bench reading`: the longest turn of the leader for each verb that only reads, first after a restore. */
import path from 'node:path';
import { toQuorateError } from '../../messaging/wire/errors.js';
import { type ApiParams, type ApiVerb, apiVerbs } from '../../messaging/wire/schemas/api.js';
import { callWorkflow, outputOf, quorateOn } from '../support/cli.js';
import { startCluster } from '../support/cluster.js';
import { readOptions } from '../support/options.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { longestTurnMs } from './turns.js';

const given = readOptions(
  {
    command: 'npm run bench reading',
    purpose: 'How long each reading verb keeps the leader from anything else. The aim is 50 ms.',
    examples: [['--sites 100', 'a quick look']],
  },
  {
    sites: { type: 'string', number: 'whole', default: '1000', describe: 'each with a config of structured data' },
    rules: {
      type: 'string',
      number: 'whole',
      default: '700',
      describe: 'in each config; 700 have 45 KB, and 3,500 have 238 KB',
    },
  },
);
const timeoutMs = 600_000;
const cluster = await startCluster({ controllers: 1 });
const { api } = cluster;
const create = (kind: string, id: string, spec: Record<string, unknown>) =>
  api.request('model.create', { kind, id, name: id, spec }, { timeoutMs });

const dataOf = (site: number) => ({
  rules: Array.from({ length: Number(given.rules) }, (_, at) => ({
    from: `10.${site % 256}.${at % 256}.0/24`,
    port: 1_000 + at,
    proto: 'tcp',
    action: 'allow',
  })),
});

await create('configType', 'acl.v1', { schema: {} });
for (let site = 0; site < Number(given.sites); site += 1) {
  await create('config', `s${site}`, { type: 'acl.v1', data: dataOf(site) });
  await create('router', `s${site}`, { configs: [`s${site}`] });
}
const file = path.join(temporaryDirectory('reading'), 'sites.snapshot');
const quorate = quorateOn(cluster, { call: callWorkflow, timeoutMs });
await outputOf(quorate('snapshot', 'save', file));
await outputOf(quorate('restore', file, '--yes', '--i-understand', cluster.name));

/** The largest questions of the verbs that have parameters. Every other verb is asked without any. */
const questions: { readonly [Verb in ApiVerb]?: readonly ApiParams<Verb>[] } = {
  'routers.list': [
    { configs: {}, limit: 1_000 },
    { configs: { causes: true }, limit: 1_000 },
    { verdicts: true, limit: 1_000 },
    { limit: 1_000 },
  ],
  'model.get': [{ kind: 'config', id: 's1' }],
  'model.list': [
    { kind: 'config', limit: 1_000 },
    { kind: 'router', limit: 1_000 },
  ],
  'model.changes': [{ after: null }],
  'model.history': [
    { limit: 500 },
    { limit: 500, named: true },
    { kind: 'router', ref: 's1', withConfigs: true, named: true },
  ],
  'model.plan-undo': [{ change: 'none' }],
  'operation.plan': [{ workflow: 'remove', node: 'n1' }],
};
const node = await cluster.leader();
async function measure(verb: ApiVerb): Promise<void> {
  const { changes, to } = apiVerbs[verb];
  for (const params of changes ? [] : (questions[verb] ?? [{}])) {
    const asked = api.request(verb, params as never, { timeoutMs, ...(to === 'node' && { node }) }).then(
      () => '',
      (error: unknown) => `  (${toQuorateError(error).code})`,
    );
    const longest = await longestTurnMs(cluster, node, asked);
    console.log(`${String(longest).padStart(5)} ms  ${verb} ${JSON.stringify(params)}${await asked}`);
  }
}
for (const verb of Object.keys(apiVerbs) as ApiVerb[]) await measure(verb);

// A restore leaves no history.
console.log('After a change of every config, and 50 of one:');
const changed = [...Array(Number(given.sites)).keys(), ...Array(50).fill(1)];
for (const [at, site] of changed.entries()) {
  const patch = { spec: { data: dataOf(site + at + 1) } };
  await api.request('model.update', { kind: 'config', id: `s${site}`, patch }, { timeoutMs });
}
await measure('model.history');
await cluster.end();
