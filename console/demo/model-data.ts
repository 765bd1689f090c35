/** A small model for the demo, with regular changes so that the screens show activity. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { createWhenReady } from '../../messaging/testing/create-entities.js';
import { ignoring } from '../../messaging/wire/errors.js';
import type { EntityDraft } from '../../messaging/wire/schemas/model.js';
import { type DemoRouter, proxyConfigId } from './fleet.js';

const sites = ['berlin', 'lagos', 'osaka', 'quito', 'tromso'] as const;

const services = ['billing', 'directory', 'metrics', 'shop', 'video'] as const;

/**
 * Returns the entities of the demo's model. `configured` lists the routers that refer to the example router's config.
 */
export function demoDrafts(routers: readonly string[], configured: readonly DemoRouter[] = []): readonly EntityDraft[] {
  return [
    ...routers.map((id, index) => {
      const offset = configured.find((router) => router.id === id)?.portOffset;
      return {
        kind: 'router',
        id,
        name: id,
        tags: { site: sites[index % sites.length] ?? 'berlin', ...(offset ? { 'port-offset': `${offset}` } : {}) },
        spec: {
          roleAttributes: ['edge'],
          cost: 10 * index,
          configs: offset === undefined ? undefined : [proxyConfigId],
        },
      };
    }),
    ...services.map((name) => ({ kind: 'service', id: name, name, spec: { roleAttributes: ['public'] } })),
    ...['alice', 'bob', 'chandra', 'dolores'].map((name) => ({
      kind: 'identity',
      id: name,
      name,
      spec: { type: 'user', roleAttributes: ['staff'] },
    })),
    {
      kind: 'policy',
      id: 'staff-dial',
      name: 'staff-dial',
      spec: { type: 'Dial', identityRoles: ['#staff'], serviceRoles: ['#public'], routerRoles: ['#edge'] },
    },
    {
      kind: 'policy',
      id: 'hosts-bind',
      name: 'hosts-bind',
      spec: { type: 'Bind', identityRoles: ['@alice'], serviceRoles: ['#all'], routerRoles: ['#all'] },
    },
  ];
}

/** Creates the entities that are missing. A restarted demo keeps those that already exist. */
export async function createModel(
  client: ApiClient,
  drafts: readonly EntityDraft[],
  signal: AbortSignal,
): Promise<void> {
  for (const draft of drafts) {
    if (signal.aborted) return;
    await createWhenReady(client, draft, signal).catch(ignoring('already-exists', 'name-taken'));
  }
}

const everyMs = 2_000;

/**
 * Makes a small change every two seconds. Failures are ignored, because changes fail while there is no leader, which is
 * a normal situation in a demo.
 */
export function trickle(client: ApiClient, signal: AbortSignal): void {
  let turn = 0;
  const timer = setInterval(() => {
    turn += 1;
    void change(client, turn).catch(() => undefined);
  }, everyMs);
  signal.addEventListener('abort', () => clearInterval(timer), { once: true });
}

async function change(client: ApiClient, turn: number): Promise<void> {
  const service = services[turn % services.length] ?? 'shop';
  const visitor = `visitor-${Math.floor(turn / 3)}`;
  switch (turn % 3) {
    case 0:
      await client.request('model.create', {
        kind: 'identity',
        id: visitor,
        name: visitor,
        spec: { type: 'device', roleAttributes: ['guest'] },
      });
      return;
    case 1:
      await client.request('model.update', { kind: 'service', id: service, patch: { tags: { turn: String(turn) } } });
      return;
    default:
      await client.request('model.delete', { kind: 'identity', id: visitor });
  }
}
