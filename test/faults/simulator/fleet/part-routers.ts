/**
 * Routers that hold only their own part, and go through every episode beside the routers with the whole model. Most are
 * directed. One speaks the protocol of release 0.3.0, and so evaluates the policies itself.
 */
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { differenceOf, partsOf } from '../../../support/parts.js';
import type { Clients } from './clients.js';
import type { RouterKind, SimulatedRouter } from './router.js';
import type { Site } from './site.js';

const configType = 'site.v1';
const configs = ['site-a', 'site-b'];
const regions = ['east', 'west'];

export class PartRouters {
  readonly routers: readonly SimulatedRouter[];
  readonly #site: Site;
  readonly #clients: Clients;

  constructor(site: Site, clients: Clients, create: (id: string, kind: RouterKind) => SimulatedRouter) {
    this.#site = site;
    this.#clients = clients;
    // Four directed routers are enough for the leader to publish a change once.
    const directed = Array.from({ length: site.random.pick([1, 1, 4]) }, (_, place) =>
      create(`d${place + 1}`, { scope: 'own' }),
    );
    this.routers = [...directed, create('released', { scope: 'own', protocol: { min: 1, max: 8 } })];
  }

  /** Creates the entities that are missing, as after the loss of all data. All routers get the clients' services. */
  async prepare(exists: (kind: string, id: string) => boolean): Promise<void> {
    const drafts: readonly (readonly [string, string, Entity['spec']])[] = [
      ['configType', configType, { schema: { type: 'object' } }],
      ...configs.map((id) => ['config', id, { type: configType }] as const),
      ...this.routers.map(({ id }) => ['router', id, { roleAttributes: ['site'] }] as const),
      ...regions.map((id) => ['identity', id, { roleAttributes: [id] }] as const),
      ['policy', 'regional', { type: 'Dial', routerRoles: ['#east'], identityRoles: ['#east'] }],
      ['policy', 'sites', { type: 'Dial', routerRoles: ['#site'], serviceRoles: ['#all'] }],
    ];
    for (const [kind, id, spec] of drafts) {
      while (!exists(kind, id)) {
        const code = await this.#clients.api.request('model.create', { kind, id, name: id, spec }).then(
          () => 'already-exists',
          (error: unknown) => toQuorateError(error).code,
        );
        if (code === 'already-exists') break;
        if (code !== 'gate-closed') throw new Error(`the ${kind} ${id} could not be created: ${code}`);
        await this.#site.time.sleep(250);
      }
    }
  }

  /** Makes a change that concerns only some of the routers, or moves entities into their parts or out of them. */
  async change(timeoutMs?: number): Promise<void> {
    const { random } = this.#site;
    const [region, config] = [random.pick(regions), random.pick(configs)];
    const [kind, id, spec] = random.pick<readonly [string, string, Entity['spec']]>([
      ['router', random.pick(this.routers).id, { roleAttributes: ['site', region], configs: [config] }],
      ['config', config, { data: { port: random.between(1, 65_535) } }],
      ['identity', random.pick(regions), { roleAttributes: [region] }],
      ['policy', 'regional', { routerRoles: [`#${region}`], identityRoles: [`#${random.pick(regions)}`] }],
    ]);
    await this.#clients.api.request('model.update', { kind, id, patch: { spec } }, { timeoutMs });
  }
}

/** Compares each router with its part of the model, entity by entity, and describes the first difference. */
export function differenceAmong(routers: readonly SimulatedRouter[], model: readonly Entity[]): string | undefined {
  const partOf = partsOf(model);
  for (const { id, scope, liveModel } of routers) {
    const found = liveModel ? differenceOf(liveModel, scope === 'own' ? partOf(id) : model) : 'is not live';
    if (found !== undefined) return `${id} ${found}`;
  }
  return undefined;
}
