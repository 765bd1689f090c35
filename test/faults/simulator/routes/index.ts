/** Loses routes between NATS servers for good, and checks the commands, the routers, the leadership and the status. */
import assert from 'node:assert/strict';
import type { connectRouterWith } from '../../../../messaging/clients/router/client.js';
import { restoreAfter } from '../fleet/episodes.js';
import { RolloutTrial } from '../fleet/rollout-trial.js';
import { Front } from './fronts.js';
import type { Mesh, MeshRouter } from './mesh.js';
import { reachOf, type Situation } from './situations.js';

const commandsWorkAfterMs = 20_000;
const routersHaveWritesAfterMs = 60_000;
/** A router that was catching up through a follower begins its search for the leader only afterwards. */
const routersMoveWithinMs = 30_000;

/** @param released opens the router client of a release */
export async function loseRoutes(mesh: Mesh, situation: Situation, released?: typeof connectRouterWith): Promise<void> {
  const { fleet, servers } = mesh;
  const { time, bus } = fleet.site;
  mesh.front = situation.front && new Front(situation.front, servers);
  await setUp(mesh, situation, released);
  const finish = await beginActivity(mesh, situation);
  const before = { logins: mesh.logins.length, term: termOf(mesh), atMs: time.now };
  for (const [one, other] of situation.lost) bus.routes.lose(servers[one] ?? '', servers[other] ?? '', situation.fault);
  // Without a lost route, an ordinary election is the only fault.
  if (situation.lost.length === 0) mesh.leader?.pause(3_000);
  await time.sleep(commandsWorkAfterMs);
  const hasQuorum = servers.some((_, at) => reachOf(situation, at) > situation.size / 2);
  // A join changes the quorum, and a restore gives writes up, so those are checked once the routes are back.
  if (situation.during === 'writes' || situation.during === 'rollout') {
    const written = await writeThroughEach(mesh, 'during');
    assert.equal(written.length, hasQuorum ? servers.length : 0, 'the number of commands that succeed');
    await checkStatus(mesh, situation, hasQuorum);
    await time.sleep(before.atMs + routersHaveWritesAfterMs - time.now);
    checkRouters(mesh, written);
    await checkMoves(mesh);
    if (hasQuorum && situation.lost.length > 0) checkLeader(mesh, situation, termOf(mesh) - before.term);
    if (situation.lost.length === 0) assert.equal(mesh.logins.length, before.logins, 'logins after an election');
  } else await time.sleep(routersHaveWritesAfterMs - commandsWorkAfterMs);
  bus.routes.mend();
  await finish();
  await fleet.wait(5, 5);
  const written = await writeThroughEach(mesh, 'after');
  assert.equal(written.length, servers.length, 'the number of commands that succeed afterwards');
  await fleet.until(() => mesh.routers.find((router) => lacks(router, written))?.client.id);
  assert.doesNotMatch(JSON.stringify(await mesh.healthAt(servers[0] ?? '')), /nats-route-lost/);
}

async function setUp(
  mesh: Mesh,
  { leader, isPreferred }: Situation,
  released?: typeof connectRouterWith,
): Promise<void> {
  const { api } = mesh.fleet.clients;
  await mesh.found(leader, Number(isPreferred));
  const spec = { type: 'Dial', routerRoles: ['#all'], serviceRoles: ['#all'] };
  await api.request('model.create', { kind: 'policy', name: 'all', spec });
  for (const server of mesh.servers) {
    for (const scope of ['whole', 'own'] as const) await mesh.addRouter(server, { scope });
    if (released !== undefined) await mesh.addRouter(server, {}, released);
  }
  for (const { client } of mesh.routers)
    await api.request('model.create', { kind: 'router', id: client.id, name: client.id });
  await mesh.fleet.wait(2, 12);
}

/** Returns a function that waits for the end of the activity. */
async function beginActivity({ fleet, servers }: Mesh, { during, size }: Situation): Promise<() => Promise<void>> {
  const { random, time } = fleet.site;
  if (during === 'writes') return async () => {};
  if (during === 'rollout') {
    const trial = new RolloutTrial(fleet, undefined);
    await trial.start();
    // A leader that loses its quorum, or cannot tell an isolated server from a dead one, may undo the rollout.
    if (size > 3) trial.excuses.add('router lost');
    trial.drive();
    await fleet.wait(0, 6);
    return () => trial.finish();
  }
  const spare = fleet.spares.at(-1);
  assert(spare !== undefined);
  spare.server = random.pick(servers);
  if (during === 'join') spare.start({ backup: undefined });
  const begun = new Promise((resolve) => fleet.clients.api.watchOperations(resolve));
  const running =
    during === 'join' ? fleet.run({ workflow: 'join', node: spare.id }) : restoreAfter(fleet, async () => {});
  // The operation may fail, but it must end.
  const ended = running.catch((error) => assert.match(String(error), new RegExp(`${during} failed`)));
  await begun;
  await time.sleep(random.between(0, 100));
  return () => ended;
}

const termOf = ({ leader }: Mesh): number => leader?.facts?.status.raft?.term ?? 0;
const lacks = ({ client }: MeshRouter, ids: readonly string[]) => ids.some((id) => !client.model.get('service', id));

async function writeThroughEach(mesh: Mesh, prefix: string): Promise<readonly string[]> {
  const writes = mesh.servers.map((server, at) =>
    mesh.command(server, ({ client }) => client.request('model.create', { kind: 'service', name: `${prefix}-${at}` })),
  );
  return (await Promise.allSettled(writes)).flatMap((each) =>
    each.status === 'fulfilled' ? each.value.entity.id : [],
  );
}

async function checkStatus(mesh: Mesh, situation: Situation, hasQuorum: boolean): Promise<void> {
  const all = [...mesh.servers.keys()];
  const survives = (dead: number) =>
    all.some((at) => at !== dead && reachOf(situation, at, all.toSpliced(dead, 1)) > situation.size / 2);
  for (const health of await Promise.all(mesh.servers.map((server) => mesh.healthAt(server)))) {
    const text = JSON.stringify(health);
    assert.equal(health.takesWrites, hasQuorum, text);
    assert.equal(health.level === 'bad', !hasQuorum, text);
    // Beside a leader, a command with one address asks no other server, and must say so before any other advice.
    if (situation.front && health.reasons[0]?.remedy.startsWith('This view')) continue;
    assert.equal(health.reasons[0]?.code === 'nats-route-lost', situation.lost.length > 0, text);
    assert.doesNotMatch(text, /recover|Start |members (remove|replace)/);
    assert(!health.failuresSurvived || all.every(survives), text);
  }
}

const ownConnection = ({ connections }: MeshRouter) => connections.find((each) => !each.isClosed());
const hearsLeader = ({ fleet, leader }: Mesh, router: MeshRouter): boolean =>
  fleet.site.bus.routes.faultBetween(ownConnection(router)?.server ?? '', leader?.server ?? '') === undefined;

async function checkMoves(mesh: Mesh): Promise<void> {
  const deaf = () => mesh.routers.find((router) => !router.isReleased && !hearsLeader(mesh, router))?.client.id;
  if (deaf() !== undefined) await mesh.fleet.site.time.sleep(routersMoveWithinMs);
  assert.equal(deaf(), undefined, `${deaf()} does not hear the leader`);
}

function checkRouters(mesh: Mesh, written: readonly string[]): void {
  for (const router of mesh.routers) {
    const { client, connections, logged, isReleased } = router;
    const own = ownConnection(router);
    if (isReleased && !hearsLeader(mesh, router)) continue;
    assert(!lacks(router, written), `${client.id} lacks a write`);
    assert(logged.filter((code) => code === 'router.leader.silent').length <= 1, `${client.id} repeats its warning`);
    if (mesh.leader === undefined && !logged.includes('router.controllers.silent'))
      assert(own === connections[0] && client.phase === 'live' && !client.stale, `${client.id} has not stayed`);
  }
}

function checkLeader({ machines, leader }: Mesh, situation: Situation, elections: number): void {
  const at = leader === undefined ? -1 : machines.indexOf(leader);
  const keptQuorum = reachOf(situation, situation.leader) > situation.size / 2;
  if (situation.isPreferred && keptQuorum) return assert.equal(elections, 0, 'a preferred leader has handed over');
  const isBetter = (other: number) =>
    reachOf(situation, at, [other]) === 1 && reachOf(situation, other) > reachOf(situation, at);
  assert(![...machines.keys()].some(isBetter), 'a voter hears more voters than the leader');
  if (keptQuorum && situation.size === 3) assert(elections <= 1, `${elections} elections`);
}

/** Kills the quorum under a fleet, and returns how many routers log in during each of the following seconds. */
export async function loginsWithoutQuorum(mesh: Mesh, routers: number, seconds: number): Promise<readonly number[]> {
  const { fleet, servers, machines, logins } = mesh;
  await mesh.found(0);
  for (let count = 0; count < routers; count += 1)
    await mesh.addRouter(servers[count % servers.length] ?? '', { saveModel: false });
  await fleet.wait(10, 10);
  await fleet.clients.write();
  await fleet.killAll(machines.slice(0, 2));
  const beganAtMs = fleet.site.time.now;
  await fleet.wait(seconds, seconds);
  return Array.from(
    { length: seconds },
    (_, second) => logins.filter((atMs) => Math.floor((atMs - beganAtMs) / 1_000) === second).length,
  );
}
