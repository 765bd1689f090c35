/**
 * Runs a real nginx under each of three agents, with the files of docs/guides/agent.md, and rolls out four bad configs
 * in stages while it sends requests. Only paths, ports and the way to signal nginx differ from the guide.
 */

import { spawnSync } from 'node:child_process';
import { once as emitted } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { findTool } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { hasRealPaths } from '../../support/namespaces.js';
import { reservePort } from '../../support/ports.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { cutsOff, Edge, guideFile, guideFolder, killsAgent } from './nginx-edge.js';

const hasTools =
  hasRealPaths &&
  findTool('nginx') !== undefined &&
  findTool('jq') !== undefined &&
  spawnSync('curl', ['--version']).status === 0;
const withNginx = hasTools ? test.serial : test.serial.skip;
const ids = ['edge-1', 'edge-2', 'edge-3'];
const stages = ['--stages', '1,25%,100%', '--bake', '2s'];
const waitMs = 120_000;
const endings: (() => unknown)[] = [];

/** Returns the address of a backend that answers every request with its name. */
async function startBackend(name: string): Promise<string> {
  const port = await reservePort();
  const server = createServer((_request, response) => response.end(name));
  await emitted(server.listen(port, '127.0.0.1').unref(), 'listening');
  return `127.0.0.1:${port}`;
}

const fleet = once(async () => {
  // Routers also try the address that the controller advertises, which must not lead around their proxies.
  const closedAddress = `127.0.0.1:${await reservePort()}`;
  const cluster = await startCluster({ controllers: 1, nodeArguments: ['--advertise', `nats://${closedAddress}`] });
  endings.push(() => cluster.end());
  const folder = temporaryDirectory('fleet');
  cpSync(path.join(guideFolder, 'fleet'), folder, { recursive: true });
  const routers = ids.map((id) => guideFile('fleet/routers.yaml', { 'edge-1': id }));
  writeFileSync(path.join(folder, 'routers.yaml'), routers.join('---\n'));
  const apply = async (upstream: string, serverName: string, flags: readonly string[]) => {
    const web = guideFile('fleet/web.yaml', { '127.0.0.1:3000': `${upstream}\n    serverName: ${serverName}` });
    writeFileSync(path.join(folder, 'web.yaml'), web);
    const words = ['apply', '-f', folder, '--yes', ...flags, '--nats', cluster.natsUrl, '--cluster', cluster.name];
    const { code, stdout, stderr } = await callQuorate(words, { timeoutMs: 2 * waitMs });
    return { code, said: stdout + stderr };
  };
  const edges: Edge[] = [];
  for (const id of ids) {
    const edge = await Edge.start(id, cluster);
    endings.push(() => edge.end());
    edges.push(edge);
  }
  const upstream = await startBackend('blue');
  const { code, said } = await apply(upstream, 'good', ['--wait']);
  if (code !== 0) throw new Error(said);
  for (const edge of edges) edge.sendRequests();
  const settles = () =>
    eventually(
      async () => {
        const { counts } = await cluster.api.request('routers.rollout', { allRejections: true, prompt: true });
        return counts.applied === ids.length;
      },
      { what: 'all routers to have applied the model', timeoutMs: waitMs, intervalMs: 250 },
    );
  return { edges, apply, upstream, closedAddress, settles };
});

test.after.always(async () => {
  for (const end of endings.toReversed()) await end();
});

/** Rolls out a bad config. Asserts that it is undone and reaches only one router, and returns what that router did. */
async function rollOutBad(t: ExecutionContext, upstream: string, serverName: string) {
  t.timeout(5 * waitMs);
  const { edges, apply, settles } = await fleet();
  await settles();
  const files = edges.map((edge) => edge.site());
  for (const edge of edges) edge.forget();
  const { code, said } = await apply(upstream, serverName, stages);
  t.log(said);
  t.not(code, 0);
  t.regex(said, /rollout-failed/);
  await eventually(() => edges.every((edge, at) => edge.site() === files[at]), {
    what: 'the previous files',
    timeoutMs: waitMs,
  });
  await settles();
  for (const edge of edges) await edge.serves('blue');

  const [first, ...others] = edges.filter((edge) => edge.seen().checked.includes(serverName));
  t.deepEqual(
    others.map(({ id }) => id),
    [],
    'only the first stage has tried the config',
  );
  if (first === undefined) throw new Error('no router has tried the config');
  for (const edge of edges.filter((each) => each !== first))
    t.like(edge.seen(), { answers: ['200 blue'], reloads: 0, deaths: 0 }, edge.id);
  return { said, ...first.seen() };
}

test('the guide shows the files that are shipped', (t) => {
  const guide = readFileSync(path.join(guideFolder, '..', '..', 'docs', 'guides', 'agent.md'), 'utf8');
  for (const name of ['agent.yaml', 'site.jq']) t.true(guide.includes(guideFile(name, {})), name);
});

withNginx('a config that fails its check is never loaded', async (t) => {
  const { said, answers, reloads } = await rollOutBad(t, '127.0.0.1:99999', 'invalid');
  t.regex(said, /invalid port in upstream/);
  t.deepEqual({ answers, reloads }, { answers: ['200 blue'], reloads: 0 });
});

withNginx('a config that answers 502 reaches only the first stage, which goes back', async (t) => {
  const { said, answers } = await rollOutBad(t, (await fleet()).closedAddress, 'wrong-backend');
  t.regex(said, /502/);
  t.deepEqual(answers, ['200 blue', '502']);
});

withNginx('a config that kills the agent reaches only the first stage, which recovers', async (t) => {
  const { said, deaths, answers } = await rollOutBad(t, (await fleet()).upstream, killsAgent);
  t.regex(said, /✖.*(lost|went offline|restarted|stopped 3 times)/, 'the deaths end the rollout, and not a timeout');
  t.true(deaths > 0 && deaths <= 3, 'the agent gives the config up');
  t.deepEqual(answers, ['200 blue']);
});

withNginx('a config that cuts the router off from NATS reaches only the first stage, which goes back', async (t) => {
  const { said, refusals, answers } = await rollOutBad(t, (await fleet()).upstream, cutsOff);
  t.notRegex(said.slice(0, said.indexOf('✖')), /1 rejected/, 'the stage does not wait for further attempts');
  t.true(refusals > 0);
  t.deepEqual(answers, ['200 blue']);
});

withNginx('a good config then reaches every router, and no request fails', async (t) => {
  t.timeout(5 * waitMs);
  const { edges, apply, settles } = await fleet();
  await settles();
  for (const edge of edges) edge.forget();
  for (const edge of edges) await edge.serves('blue');
  const { code, said } = await apply(await startBackend('green'), 'good', stages);
  t.is(code, 0, said);
  for (const edge of edges) {
    await edge.serves('green');
    t.like(edge.seen(), { answers: ['200 blue', '200 green'], reloads: 1 }, edge.id);
  }
});
