/** Lasting losses of routes between real NATS servers. The simulator checks the time limits, and all other sets of routes. */

import test, { type ExecutionContext } from 'ava';
import type { RouterClient } from '../../../messaging/index.js';
import { findTool } from '../../support/checkout.js';
import { hasLoopbackHosts } from '../../support/operator-mode.js';
import { eventually } from '../../support/wait.js';
import { enrol } from '../../system/security/operator-world.js';
import { startKeyedMesh } from './keyed-mesh.js';
import { loseRoutes, type Mesh, routeLosses, shareServices } from './route-losses.js';

const timeoutMs = 150_000;

async function checkStatus(t: ExecutionContext, mesh: Mesh, lost: readonly string[]): Promise<void> {
  const hasQuorum = lost.length < 3;
  const namesRoutes = async () => {
    const health = await mesh.health();
    const [first] = health.reasons;
    const isNamed = first?.code === 'nats-route-lost' && first.sentence.split('nor of').length === lost.length;
    return isNamed && health.takesWrites === hasQuorum ? health : Promise.reject(new Error(JSON.stringify(health)));
  };
  const health = await eventually(namesRoutes, { what: 'the status to name the routes', timeoutMs });
  t.like(health, hasQuorum ? { level: 'warn', failuresSurvived: 0 } : { level: 'bad' });
  t.notRegex(
    JSON.stringify(health.reasons.filter(({ code }) => code !== 'routers-missing')),
    /recover|Start |members remove/,
  );
  t.regex((await mesh.admin('check nats')).stdout, /do not arrive at/);
  if (hasQuorum) return;
  const { code, stdout } = await mesh.admin('recover --dry-run');
  t.is(code, 0);
  t.regex(stdout, /ctrl. and ctrl. answer through another NATS server/);
  t.regex((await mesh.health(mesh.urls.slice(0, 1))).reasons[0]?.sentence ?? '', /no route/);
}

async function checkWrites(
  t: ExecutionContext,
  mesh: Mesh,
  routers: readonly RouterClient[],
  row: number,
): Promise<void> {
  const ids = Array.from({ length: 6 }, (_, at) => `s${row}-${at}`);
  for (const id of ids)
    t.like(await mesh.admin(`model create service --id ${id} --name ${id} --timeout 30s`), { code: 0 });
  t.notRegex((await mesh.admin('members remove ctrl2 --dry-run')).stdout, /Start |will not return/);
  for (const at of [1, 2, 3]) {
    const token = await mesh.auth(`enrol router new${row}-${at}`);
    t.like(await enrol(token.stdout.trim()), { code: 0 }, token.stderr);
  }
  const hasAll = ({ model }: RouterClient) => ids.every((id) => model.get('service', id) !== undefined);
  await eventually(() => routers.every(hasAll), { what: 'the routers to have the writes', timeoutMs });
}

for (const tool of ['nats-server-2.9', 'nats-server-newest'] as const)
  (findTool(tool) && hasLoopbackHosts ? test : test.skip)(`lost routes cut nobody off on ${tool}`, async (t) => {
    t.timeout(1_200_000);
    const mesh = await startKeyedMesh(findTool(tool));
    t.teardown(mesh.stop);
    await mesh.reset();
    t.like(await mesh.admin(shareServices), { code: 0 });
    for (const [row, [title, lost, fault]] of routeLosses.entries()) {
      const routers = await loseRoutes(mesh, lost, fault);
      const lostAtMs = performance.now();
      await checkStatus(t, mesh, lost);
      if (lost.length < 3) await checkWrites(t, mesh, routers, row);
      t.log(`${title}: ${Math.round((performance.now() - lostAtMs) / 1_000)} s`);
      await Promise.all(routers.map((router) => router.close()));
    }
  });
