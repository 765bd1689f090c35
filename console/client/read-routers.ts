/** Reads all pages of the lists of routers and entities. */

import type { ApiClient, RequestOptions } from '../../messaging/clients/api/client.js';
import { grantsAccess, listKeys } from '../../messaging/rules/registers/key-register.js';
import { reportOf } from '../../messaging/rules/rollout/programs.js';
import { pollUntil } from '../../messaging/util/poll.js';
import { ignoring, QuorateError } from '../../messaging/wire/errors.js';
import type { ApiParams } from '../../messaging/wire/schemas/api.js';
import { inspectionTimes } from '../../messaging/wire/schemas/inspection.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../messaging/wire/schemas/router.js';

export const pageLimit = 500;

export async function allOfKind(client: ApiClient, kind: string, limit = 1_000): Promise<readonly Entity[]> {
  const found: Entity[] = [];
  for (;;) {
    const page = await client.request('model.list', { kind, after: found.at(-1)?.id, limit });
    found.push(...page.entities);
    if (!page.more || page.entities.length === 0) return found;
  }
}

export async function allRouters(
  client: ApiClient,
  params: Omit<ApiParams<'routers.list'>, 'configs'> = {},
  options?: RequestOptions,
  countMax = Number.POSITIVE_INFINITY,
): Promise<readonly RouterView[]> {
  const found: RouterView[] = [];
  for (;;) {
    const page = await client.request('routers.list', { ...params, after: found.at(-1)?.id ?? params.after }, options);
    found.push(...page.routers);
    if (!page.more || page.routers.length === 0 || found.length >= countMax) return found;
  }
}

/** The first `limit` routers whose ids start with `prefix`. */
export async function routersWithPrefix(client: ApiClient, prefix: string, limit: number): Promise<RouterView[]> {
  const routers = await allRouters(client, { after: prefix && idBefore(prefix), limit }, undefined, limit);
  return routers.filter(({ id }) => id.startsWith(prefix)).slice(0, limit);
}

/** A text that sorts just before this id, with no id in between. Like an id, it has at most 64 characters. */
const idBefore = (id: string): string =>
  `${id.slice(0, -1)}${String.fromCharCode(id.charCodeAt(id.length - 1) - 1)}\x7f`.slice(0, 64);

/**
 * For decisions that must not take a router for offline which the leader has yet to find out about.
 * @param only the id of the one router that matters
 */
export async function settledRouters(client: ApiClient, only?: string): Promise<readonly RouterView[]> {
  const isSettled = async () => !(await client.request('routers.list', { limit: 1 })).provisional || undefined;
  if (!(await pollUntil(isSettled, { timeoutMs: 120_000, everyMs: 250 })))
    throw new QuorateError('timeout', 'the leader is still finding out which routers are online; nothing was changed');
  const read = async (verdicts?: true): Promise<readonly RouterView[]> => {
    if (only === undefined) return allRouters(client, { verdicts });
    const { routers } = await client.request('routers.list', { verdicts, after: idBefore(only), limit: 1 });
    return routers.filter(({ id }) => id === only);
  };
  const routers = await read();
  // For an older agent, only the verdicts on its configs show whether a rule has a health check.
  const isUndecided = (view: RouterView): boolean =>
    view.online && reportOf(view)?.isAgent === true && reportOf(view)?.programs[0]?.check === 'unknown';
  return routers.some(isUndecided) ? read(true) : routers;
}

/**
 * The routers with a valid key or token. Empty if NATS does not permit reading the register; the caller then has only the
 * routers' tags.
 */
export async function enrolledRouters(client: ApiClient): Promise<ReadonlySet<string>> {
  const entries = await listKeys(client).catch(ignoring('nats-refused'));
  return new Set(
    entries?.flatMap((each) => (each.role === 'router' && grantsAccess(each, Date.now()) ? each.name : [])),
  );
}

/**
 * Requests an inspection in one long attempt, because the leader waits for the agent, and a retry meanwhile would ask it again.
 */
export function inspectRouter(client: Pick<ApiClient, 'request'>, router: string, signal?: AbortSignal) {
  const attemptMs = 1.5 * inspectionTimes.timeoutMs;
  return client.request('routers.inspect', { router }, { attemptMs, timeoutMs: attemptMs, signal });
}
