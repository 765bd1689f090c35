/** Verbs that show the state of this controller and its cluster. */

import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { readBarrier } from '../../../member/callers/requests.js';
import type { Idempotency } from '../../changes/idempotency.js';
import type { Watches } from '../../cluster/watch/index.js';
import type { Context } from '../../context/index.js';
import type { History } from '../../history/index.js';
import type { RecentMetrics } from '../../history/recent-metrics.js';
import type { ApiHandlers } from '../dispatch.js';
import { ModelHasher } from '../model-hashes.js';
import type { Serving } from './serving.js';

export interface DiagnosisDeps {
  readonly services: {
    /** Compares the models of the members now; leader only. */
    compareModelsNow(): void;
  };
  readonly report: { status(): NodeStatus };
  readonly history: History;
  readonly recentMetrics: RecentMetrics;
  readonly watches: Pick<Watches, 'dataLoss' | 'lostWrites'>;
}

export function diagnosisVerbs(context: Context, { replica }: Serving, repeats: Idempotency, deps: DiagnosisDeps) {
  const { storage, logLevels } = context;
  const hasher = new ModelHasher(storage, context.clock, replica);
  return {
    'status.get': () => deps.report.status(),

    'members.list': async () => {
      await readBarrier(replica());
      return () => {
        const meta = storage.model.meta();
        const { leader } = replica().leadership();
        if (meta === undefined || leader === undefined) throw new QuorateError('no-leader');
        const { voters, learners, removed } = meta.configuration;
        const known = new Map(storage.model.records('member').map(({ key, value }) => [key, value]));
        const members = [
          ...voters.map((id) => ({ id, role: 'voter' as const })),
          ...learners.map((id) => ({ id, role: 'learner' as const })),
        ].flatMap(({ id, role }) => {
          const record = known.get(id);
          return record === undefined ? [] : [{ ...record, role }];
        });
        return { position: meta.position, members, removed: [...removed], leader };
      };
    },

    'model.hash': (params, { requestId }) => repeats.once('model.hash', requestId, params, () => hasher.hash(params)),

    'model.compare': () => {
      deps.services.compareModelsNow();
      return {};
    },

    'loss.acknowledge': (_params, { from }) => ({
      acknowledged: [deps.watches.dataLoss.acknowledge(from), deps.watches.lostWrites.clear(from)].includes(true),
    }),

    'metrics.recent': () => () => deps.recentMetrics.answer(),

    'history.list': (params) => deps.history.page(params),

    'log.tail': (params) => ({ ...context.log.tail.read(params), level: context.log.level }),
    'log.level': ({ level, forMs }, { requestId, from }) => {
      return level === undefined ? logLevels.view : logLevels.set(level, `asked for by ${from} (${requestId})`, forMs);
    },
  } satisfies Partial<ApiHandlers>;
}
