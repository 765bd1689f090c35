/** Checks whether a router's report matches the model. The layers that routers share are summed only once. */

import { sizedCache } from '../../../../../messaging/util/caches.js';
import { cached, memoized } from '../../../../../messaging/util/memoize.js';
import { featureGates } from '../../../../../messaging/wire/feature-gates.js';
import { byKindAndId, EntityHash, hashedText } from '../../../../../messaging/wire/model/entity-hash.js';
import { formatSum, termOf } from '../../../../../messaging/wire/model/entity-sum.js';
import type { ModelGraph } from '../../../../../messaging/wire/model/graph.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { ModelReport, ModelSum, RouterView } from '../../../../../messaging/wire/schemas/router.js';
import { serviceLimits as limits } from '../limits.js';
import { type Layer, layersOf } from '../sync/layers.js';
import { inSlices } from '../sync/slices.js';

/** A router's report of its contents, with either a hash or a sum of its entities. */
export type ContentsReport = ModelReport | ModelSum;

const termBytes = 48;

export class ExpectedContents {
  /** Most entities do not change from one position to the next. */
  readonly #terms = sizedCache<Entity, bigint>(limits.digestsCacheBytes, () => termBytes);
  readonly #texts = sizedCache<Entity, string>(limits.digestsCacheBytes, ({ length }) => length);
  readonly #sorted = memoized((layer: Layer) => layer.toSorted(byKindAndId));
  readonly #wholeHash = memoized((layer: Layer) => hashOf(this.#sorted(layer), hashedText));
  readonly #sum = memoized(async (layer: Layer) => {
    let sum = 0n;
    await inSlices(layer, (entity) => {
      sum += cached(this.#terms, entity, termOf);
    });
    return sum;
  });

  /** Returns a test of the router's report, which remains valid when the graph changes. */
  async of(
    graph: ModelGraph,
    router: Pick<RouterView, 'id' | 'scope' | 'protocolVersion'>,
  ): Promise<(report: ContentsReport) => Promise<boolean>> {
    const own = router.scope === 'own' ? router.id : undefined;
    const layers = await layersOf(graph, own);
    // A router of an early protocol version may or may not ask for the configs of its part, so both are accepted.
    const mayLackConfigs = own !== undefined && (router.protocolVersion ?? 0) < featureGates['typed-config'].since;
    const withoutConfigs = mayLackConfigs ? await layersOf(graph, own, false) : null;
    return async (report) =>
      (await this.#isReported(layers, report)) || (withoutConfigs !== null && this.#isReported(withoutConfigs, report));
  }

  async #isReported(layers: readonly Layer[], report: ContentsReport): Promise<boolean> {
    if ('entitiesSum' in report) {
      const sums = await Promise.all(layers.map(this.#sum));
      return report.entitiesSum === formatSum(sums.reduce((total, sum) => total + sum, 0n));
    }
    if (layers.length <= 1) return report.entitiesSha256 === (await this.#wholeHash(layers[0] ?? []));
    // Sorting a few runs that are in order takes linear time.
    const entities = layers.flatMap(this.#sorted).sort(byKindAndId);
    return report.entitiesSha256 === (await hashOf(entities, (each) => cached(this.#texts, each, hashedText)));
  }
}

async function hashOf(sorted: Layer, textOf: (entity: Entity) => string): Promise<string> {
  const hash = new EntityHash();
  await inSlices(sorted, (entity) => hash.addText(textOf(entity)));
  return hash.digest();
}
