/** Tells the leader which routers a write would leave without any service. Its cost does not depend on the number of services. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { accessKinds, mayTakeServices } from '../../../../messaging/rules/rollout/lost-services.js';
import type { PendingWrite } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import { afterWrites } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import { memoized } from '../../../../messaging/util/memoize.js';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';
import { byText } from '../../../../messaging/util/words.js';
import { isDisabledRouter } from '../../../../messaging/wire/kinds/router.js';
import { isEntity, ModelGraph } from '../../../../messaging/wire/model/graph.js';
import type { Vertex } from '../../../../messaging/wire/model/vertices.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { requireMeta } from '../../../member/callers/requests.js';
import type { ModelStore } from '../../../model/index.js';

const pageSize = 500;

export class ServiceAccess {
  readonly #model: ModelStore;
  readonly #queue = new SerialQueue();
  /** The routers, policies and services up to a position. It is built when somebody first asks. */
  #held: { readonly graph: ModelGraph; readonly timeline: string; index: number } | undefined;

  constructor(model: ModelStore) {
    this.#model = model;
  }

  /** The routers that have a service now, and would have none after these writes although they stay enabled. */
  async cutOffBy(writes: readonly PendingWrite[]): Promise<readonly string[]> {
    if (!writes.some(mayTakeServices) || !this.#model.countsByKind()['policy']) return [];
    return this.#queue.run(async () => {
      const graph = await this.#caughtUp();
      const served = servedRouters(graph);
      const changes = writes
        .filter(({ kind }) => accessKinds.includes(kind))
        .map((write) => {
          const before = graph.get(write.kind, write.id);
          const [after] = afterWrites(before ? [before] : [], [write]);
          graph.replace(before, after);
          return { before, after };
        });
      const isEnabled = (id: string) => graph.routers.has(id) && !isDisabledRouter(graph.get('router', id));
      const cutOff = [...served.difference(servedRouters(graph))].filter(isEnabled);
      for (const { before, after } of changes.reverse()) graph.replace(after, before);
      return cutOff.sort(byText);
    });
  }

  async #caughtUp(): Promise<ModelGraph> {
    const model = this.#model;
    for (;;) {
      const { position, journalStart } = requireMeta(model);
      const held = this.#held;
      if (held?.timeline !== position.timeline.id || held.index < journalStart) {
        this.#held = { graph: await this.#read(), timeline: position.timeline.id, index: position.index };
        continue;
      }
      const rows = model.journalAfter(held.index, pageSize);
      for (const row of rows) {
        if (row.type === 'refused' || !accessKinds.includes(row.entity.kind)) continue;
        const { kind, id } = row.entity;
        held.graph.replace(held.graph.get(kind, id), model.get(kind, id));
      }
      held.index = rows.length < pageSize ? position.index : (rows.at(-1)?.index ?? 0);
      if (rows.length < pageSize) return held.graph;
      await nextTurn();
    }
  }

  async #read(): Promise<ModelGraph> {
    const graph = new ModelGraph();
    for (const kind of accessKinds)
      for (let after: string | undefined = ''; after !== undefined; await nextTurn()) {
        const page: readonly Entity[] = this.#model.list(kind, { after, limit: pageSize });
        for (const entity of page) graph.replace(undefined, entity);
        after = page[pageSize - 1]?.id;
      }
    return graph;
  }
}

/** The enabled routers from which the graph leads to a service. */
function servedRouters(graph: ModelGraph): ReadonlySet<string> {
  const leadsToService: (vertex: Vertex) => boolean = memoized(({ children }: Vertex) =>
    children.keys().some((child) => (isEntity(child) ? child.entity?.kind === 'service' : leadsToService(child))),
  );
  const served = graph.routers.values().filter((each) => !isDisabledRouter(each.entity) && leadsToService(each));
  return new Set(served.map(({ id }) => id));
}
