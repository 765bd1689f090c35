/** Verbs that drive operations, and those that begin a cluster or a timeline. */

import { QuorateError } from '../../../../messaging/wire/errors.js';
import { readBarrier } from '../../../member/callers/requests.js';
import { storedOperations } from '../../../model/operations.js';
import { membersOf } from '../../../raft/index.js';
import { inWords } from '../../../workflows/index.js';
import type { Idempotency } from '../../changes/idempotency.js';
import type { RestoreFiles } from '../../cluster/operations/restore-files.js';
import type { Bootstrapper } from '../../cluster/start/bootstrap-expect.js';
import type { Recovery } from '../../cluster/start/recovery.js';
import type { Context } from '../../context/index.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';

export interface TimelineDeps {
  readonly restoreFiles: RestoreFiles;
  readonly recovery: Recovery;
  readonly bootstrapper: Pick<Bootstrapper, 'overruleSigns' | 'beginSuccessor'>;
}

export function timelineVerbs(
  { state, nodeId }: Context,
  { replica, meta }: Serving,
  repeats: Idempotency,
  deps: TimelineDeps,
) {
  return {
    'cluster.bootstrap': () => {
      deps.bootstrapper.overruleSigns();
      return {};
    },
    'cluster.found': ({ founders }) => {
      deps.bootstrapper.overruleSigns(founders);
      return {};
    },
    'restore.begin': (file, { requestId, from, origin }) =>
      repeats.once('restore.begin', requestId, file, async () => {
        await deps.bootstrapper.beginSuccessor(file, { id: requestId, requestedBy: from, origin });
        return {};
      }),

    'recovery.begin': (params, { requestId, from, origin }) =>
      repeats.once('recovery.begin', requestId, params, () =>
        deps.recovery.begin(params, { id: requestId, requestedBy: from, origin }),
      ),
    'restore.stage': async (params) => {
      const { restoreFiles } = deps;
      if (state.now === 'blank') return restoreFiles.stageOnBlank(params, nodeId);
      if (replica().leadership().role !== 'leader') throw new QuorateError('not-leader');
      const others = membersOf(meta().configuration).filter((id) => id !== nodeId);
      if (params.chunk === undefined && (await restoreFiles.fetchFromOthers(params, others)))
        return { node: nodeId, state: 'verifying', receivedBytes: 0 };
      return restoreFiles.stage(params, nodeId);
    },
    'restore.take': (params, { requestId }) => {
      if (state.now !== 'blank') replica();
      return repeats.once('restore.take', requestId, params, () => deps.restoreFiles.take(params));
    },
  } satisfies Partial<ApiHandlers>;
}

export function operationVerbs({ storage }: Context, { replica, operations }: Serving) {
  return {
    'operation.plan': (parameters, context) => operations().plan(parameters, context),
    'operation.start': async (parameters, context) => inWords(await operations().start(parameters, context)),
    'operation.cancel': async ({ id }, context) => inWords(await operations().cancel(id, context)),
    'operation.plan-resume': ({ id }) => operations().planResume(id),
    'operation.resume': async ({ id, confirmed }, context) =>
      inWords(await operations().resume(id, context, confirmed)),
    'operation.get': async ({ id }) => {
      await readBarrier(replica());
      return () => {
        const record = storage.model.record('operation', id);
        if (record === undefined) throw new QuorateError('not-found', `there is no operation ${id}`);
        return inWords(record.operation);
      };
    },
    'operation.list': async ({ limit }) => {
      await readBarrier(replica());
      return () => {
        const newestFirst = storedOperations(storage.model).sort((a, b) => b.startedAt - a.startedAt);
        return { operations: newestFirst.slice(0, limit).map(inWords) };
      };
    },
  } satisfies Partial<ApiHandlers>;
}
