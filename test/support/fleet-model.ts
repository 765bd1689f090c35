/** A model in memory whose routers share the config `web`. */
import type { Position } from '../../messaging/wire/position.js';
import { requireMeta } from '../../node/member/callers/requests.js';
import { type Outcome, type Stamp, schemaSha256Of } from '../../node/model/index.js';
import { Model } from '../core/model/support.js';

export class FleetModel extends Model {
  constructor(routers: readonly string[]) {
    super();
    this.store.putRecord('gate', 'model-undo', { version: 1, index: 0, at: 0 });
    for (const type of ['web.v1', 'dns.v1']) this.create('configType', type, { schema: {} });
    this.createConfig('web', 'web.v1');
    for (const id of routers) this.create('router', id, { configs: ['web'] });
  }

  get position(): Position {
    return requireMeta(this.store).position;
  }

  createConfig(id: string, type: string): Outcome {
    return this.create('config', id, { type, data: {} }, this.#checked());
  }

  setSpec(kind: string, id: string, spec: Record<string, unknown>, given: Partial<Stamp> = {}): Outcome {
    return this.update(kind, id, { spec }, { ...this.#checked(), ...given });
  }

  #checked(): Partial<Stamp> {
    const type = this.store.get('configType', 'web.v1');
    return { schemaSha256: type && schemaSha256Of(type) };
  }
}
