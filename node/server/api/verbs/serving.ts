/** The parts that exist only in some states of a controller. Each function returns its part, or throws why it is absent. */

import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { Replica } from '../../../member/replica.js';
import type { ModelMeta } from '../../../model/index.js';
import type { OperationService } from '../../cluster/operations/index.js';
import type { LocalReplica } from '../../cluster/replica/local-replica.js';
import type { Watches } from '../../cluster/watch/index.js';
import type { Context } from '../../context/index.js';
import type { RouterService } from '../../fleet/routers/index.js';

export interface ServingDeps {
  readonly replica: Pick<LocalReplica, 'current'>;
  readonly services: { readonly routers: RouterService | undefined; readonly operations: OperationService | undefined };
  readonly watches: Pick<Watches, 'rivals'>;
}

export type Serving = ReturnType<typeof servingOf>;

export function servingOf({ state, storage }: Context, deps: ServingDeps) {
  function running<Component>(component: Component | undefined): Component {
    if (component === undefined) throw new QuorateError(state.absence);
    return component;
  }

  function replica(): Replica {
    deps.watches.rivals.refuseIfSuperseded();
    return running(state.now === 'removed' ? undefined : deps.replica.current);
  }

  const operations = (): OperationService => running(deps.services.operations);
  const routerService = (): RouterService => running(deps.services.routers);

  function meta(): ModelMeta {
    const held = storage.model.meta();
    const absence = state.absence;
    if (absence === 'damaged' || absence === 'data-dir-lost') throw new QuorateError(absence);
    if (held === undefined) throw new QuorateError('not-a-member');
    return held;
  }

  const position = (): Position => meta().position;
  return { replica, operations, routerService, meta, position };
}
