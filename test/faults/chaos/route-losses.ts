/** The lasting losses of routes that are tested and measured on real NATS servers. */
import type { RouterClient } from '../../../messaging/index.js';
import type { startKeyedMesh } from './keyed-mesh.js';

export type Mesh = Awaited<ReturnType<typeof startKeyedMesh>>;

/** The first server is that of the leader. */
export const routeLosses: readonly (readonly [title: string, lost: readonly string[], fault?: 'stall'])[] = [
  ["the leader's server to one other", ['1-3']],
  ["both of a follower's server", ['1-3', '2-3']],
  ["both of the leader's server", ['1-2', '1-3']],
  ["between the followers' servers", ['2-3']],
  ['all', ['1-2', '1-3', '2-3']],
  ["both of the leader's server, which drop bytes", ['1-2', '1-3'], 'stall'],
];

/** The command that gives every service to every router. */
export const shareServices =
  'model create policy --name all --set type=Dial --set routerRoles=["#all"] --set serviceRoles=["#all"]';

/** Repairs the mesh, starts two routers on each server, and then loses these routes. Returns the routers. */
export async function loseRoutes(
  mesh: Mesh,
  lost: readonly string[],
  fault?: 'stall',
): Promise<readonly RouterClient[]> {
  await mesh.reset();
  const routers: RouterClient[] = [];
  for (const [at, url] of mesh.urls.entries())
    for (const scope of ['whole', 'own'] as const) routers.push(await mesh.startRouter(`${scope}${at}`, url, scope));
  for (const name of lost)
    if (fault === 'stall') mesh.routes.get(name)?.stall('both');
    else mesh.routes.get(name)?.cut();
  return routers;
}
