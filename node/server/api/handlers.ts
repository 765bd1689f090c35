/** Handlers of the API's verbs. */

import { join } from 'node:path';
import { patched } from '../../../messaging/rules/model/patch.js';
import { grantsAccess } from '../../../messaging/rules/registers/key-register.js';
import { jsonBytes } from '../../../messaging/util/json-size.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { formatPosition, type Position } from '../../../messaging/wire/position.js';
import type { ApiParsedParams, ApiResult, SnapshotView } from '../../../messaging/wire/schemas/api.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { type RequestContext, readBarrier, refusalOf, requireMeta } from '../../member/callers/requests.js';
import type { ProposalOutcome, Replica } from '../../member/replica.js';
import {
  type ChangeRow,
  type EntityCommand,
  GateCache,
  type ModelMeta,
  type ModelStore,
  type Outcome,
  prepareCreate,
  prepareDelete,
  prepareImport,
  prepareUpdate,
  type Stamp,
  valuesSetBy,
} from '../../model/index.js';
import { storedOperations } from '../../model/operations.js';
import { type Configuration, membersOf } from '../../raft/index.js';
import type { CataloguedSnapshot, Storage } from '../../storage/index.js';
import { inWords } from '../../workflows/index.js';
import type { BackupCatalogue } from '../backups/catalogue.js';
import type { SnapshotDownloads } from '../backups/downloads.js';
import { EntityWrites, partOfStamp } from '../changes/entity-writes.js';
import { failedBefore } from '../changes/failed-changes.js';
import { Idempotency } from '../changes/idempotency.js';
import { answerHistory } from '../changes/past-changes.js';
import { listedWrites, planUndo, runUndo } from '../changes/undo.js';
import type { Context } from '../context/index.js';
import { ControllerKey } from '../enrolment/controller-key.js';
import type { KeyRegister } from '../enrolment/register.js';
import type { ServerAudit } from '../enrolment/server-audit.js';
import { serverTrials } from '../enrolment/server-trials.js';
import type { History } from '../history/index.js';
import { pastRejections } from '../history/past-rejections.js';
import type { RecentMetrics } from '../history/recent-metrics.js';
import { pageBytesMax, type Reading } from '../limits/answers.js';
import type { OperationService } from '../operations/index.js';
import type { RestoreFiles } from '../operations/restore-files.js';
import type { LocalReplica } from '../replica/local-replica.js';
import { PolicyGuard } from '../rollouts/policy-guard.js';
import { ReportCounter } from '../rollouts/report-counter.js';
import { RolloutTimer } from '../rollouts/rollout-timer.js';
import type { LeaderContext, StagedRollouts } from '../rollouts/staged-rollouts.js';
import type { RouterService } from '../routers/index.js';
import type { Bootstrapper } from '../start/bootstrap-expect.js';
import type { Recovery } from '../start/recovery.js';
import type { Watches } from '../watch/index.js';
import { DeployGuard } from './deploy-guard.js';
import type { ApiHandlers } from './dispatch.js';
import { hashModel } from './model-hashes.js';

/** The parts of a controller that answer requests. */
export interface HandlerDeps {
  readonly replica: Pick<LocalReplica, 'current' | 'handOver'>;
  readonly services: {
    readonly routers: RouterService | undefined;
    readonly operations: OperationService | undefined;
    /** Compares the models of the members now; leader only. */
    compareModelsNow(): void;
  };
  readonly report: { status(): NodeStatus };
  readonly stagedRollouts: StagedRollouts;
  readonly restoreFiles: RestoreFiles;
  readonly recovery: Recovery;
  readonly serverAudit: ServerAudit;
  readonly keyRegister: KeyRegister;
  readonly history: History;
  readonly recentMetrics: RecentMetrics;
  readonly catalogue: BackupCatalogue;
  readonly downloads: SnapshotDownloads;
  readonly bootstrapper: Pick<Bootstrapper, 'overruleSigns' | 'beginSuccessor'>;
  readonly watches: Pick<Watches, 'dataLoss' | 'lostWrites' | 'rivals'>;
}

/** Number of rows searched in one step. A step takes a few milliseconds, even with a filter. */
const pieceRows = 2_000;
/** Number of results of long-running requests that are cached for clients that retry. */
const resultsRememberedMax = 64;

export function createHandlers(
  context: Context,
  deps: HandlerDeps,
): { readonly handlers: ApiHandlers; readonly rolloutTimer: RolloutTimer } {
  const { storage, clock, state, nodeId, backupDirectory, logLevels, events } = context;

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
  const configuration = (): Configuration => meta().configuration;

  let lastNamedAt = 0;

  /** Names a snapshot by the time; two requests in one millisecond get different names. */
  function nextSnapshotName(): string {
    lastNamedAt = Math.max(clock.now(), lastNamedAt + 1);
    return `${new Date(lastNamedAt).toISOString().replace(/[:.]/g, '-')}.snapshot`;
  }

  const controllerKey = new ControllerKey(context, deps.replica);
  const repeats = new Idempotency(resultsRememberedMax);
  const counter = new ReportCounter(storage.model, () => clock.monotonicMs());

  /** Waits until the model reflects everything that was committed before the call, unless a stale read is allowed. */
  function linearizable(stale: boolean): Promise<void> {
    const current = replica();
    return stale ? Promise.resolve() : readBarrier(current);
  }

  const gates = new GateCache(storage.model);
  const policy = new PolicyGuard({
    cluster: context.config.cluster,
    model: storage.model,
    clock,
    events,
    reports: () => routerService().reports,
  });
  const writes = new EntityWrites(
    gates,
    storage.model,
    (term) => state.leadershipId(term),
    (command) => policy.withFleet(command),
  );

  /**
   * Builds the result of a write. A change from before the current timeline is reported at the position where that
   * timeline began. The values of a trimmed change are taken from the model or from the repeated command.
   */
  function resultOf({ entity, index, trimmed }: ChangeRow, command?: EntityCommand): ApiResult<'model.create'> {
    const { position: present, journalStart } = meta();
    const position = { ...present, index: Math.max(index, journalStart) };
    if (trimmed === undefined) return { entity, position };
    const held = storage.model.get(entity.kind, entity.id);
    const isUnchanged = held?.version === entity.version && held.updatedAt === entity.updatedAt;
    if (isUnchanged) return { entity: held, position };
    return { entity: { ...entity, ...(command && patched(entity, valuesSetBy(command))) }, position, trimmed: true };
  }

  async function write(command: EntityCommand, isChecked = false): Promise<ApiResult<'model.create'>> {
    const outcome = outcomeOf(await writes.propose(replica(), command, isChecked));
    if (outcome.type !== 'changed') throw refusalOf(outcome);
    return resultOf(outcome.change, command);
  }

  const deployGuard = new DeployGuard(storage.model, (name) =>
    deps.keyRegister.heldBy({ role: 'router', name }).some((entry) => grantsAccess(entry, clock.now())),
  );

  /** A new leader may not have applied the last enrolments yet. */
  async function currentGuard(): Promise<DeployGuard> {
    await readBarrier(replica());
    return deployGuard;
  }

  async function writeAs({ isDeployKey }: RequestContext, command: EntityCommand): Promise<ApiResult<'model.create'>> {
    return write(isDeployKey ? (await currentGuard()).command(command) : command);
  }

  const stamp = (context: RequestContext): Stamp => ({
    requestId: context.requestId,
    at: clock.now(),
    by: context.from,
    partOf: partOfStamp(context.requestId, context.partOf),
    ...(policy.isOverridden(context) && { overridesPolicy: true }),
  });

  const leading = (request: Pick<RequestContext, 'from' | 'overridePolicy'>): LeaderContext => ({
    replica: replica(),
    reports: routerService().reports,
    counter,
    schemas: writes.schemas,
    write: (command) => write(command, true),
    by: request.from,
    policy,
    overridesPolicy: policy.isOverridden(request),
  });

  const rolloutTimer = new RolloutTimer(context, () => deps.stagedRollouts.attend((from) => leading({ from })));

  const handlers: ApiHandlers = {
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

    'routers.list': (params) => {
      const service = routerService();
      const { after, limit } = params;
      return () => {
        const routers = service.routers(after, limit + 1, params.missing);
        const provisional = !service.reports.presence.requests.isSettled || undefined;
        return { routers: routers.slice(0, limit), more: routers.length > limit, provisional };
      };
    },
    'routers.rollout': async (params) => {
      await readBarrier(replica());
      return counter.summarize(routerService().reports, params);
    },
    'routers.rejections': () => counter.rejections(routerService().reports),
    'routers.retry': ({ routers }) => ({ asked: routerService().reports.retry(routers) }),

    'rollout.start': async (params, context) => {
      const plan = context.isDeployKey ? (await currentGuard()).plan(params.plan) : params.plan;
      return deps.stagedRollouts.start(leading(context), { ...params, plan });
    },
    'rollout.advance': async (params, context) => {
      if (context.isDeployKey) (await currentGuard()).checkDriving(deps.stagedRollouts.plannedWrites(), false);
      return deps.stagedRollouts.advance(leading(context), params);
    },
    'rollout.end': async (params, context) => {
      if (context.isDeployKey)
        (await currentGuard()).checkDriving(deps.stagedRollouts.plannedWrites(), params.as === 'undone');
      return deps.stagedRollouts.end(leading(context), params);
    },
    'rollout.get': async (params, context) => {
      const view = await deps.stagedRollouts.view(leading(context), params);
      return params.policy && gates.isRaised('rollout-policy') ? { ...view, policy: policy.view() } : view;
    },
    'rollout.set-policy': (params, context) => policy.set(replica(), params.policy, context),

    'model.create': (draft, context) => writeAs(context, prepareCreate(draft, stamp(context))),
    'model.import': async ({ entity }, context) => {
      if (!gates.isRaised('model-import')) throw new QuorateError('gate-closed');
      const command = prepareImport(entity, stamp(context));
      if (context.isDeployKey) (await currentGuard()).command(command);
      const outcome = outcomeOf(await writes.propose(replica(), command));
      if (outcome.type === 'unchanged') return { entity: outcome.entity, position: position(), existed: true };
      if (outcome.type !== 'changed') throw refusalOf(outcome);
      return { ...resultOf(outcome.change, command), existed: false };
    },
    'model.update': (params, context) => writeAs(context, prepareUpdate(params, stamp(context))),
    'model.delete': (params, context) => writeAs(context, prepareDelete(params, stamp(context))),

    'model.get': async ({ kind, id, name, changedBy, stale }) => {
      await linearizable(stale);
      return () => {
        if (changedBy !== undefined) {
          const change = storage.model.outcomeOf(changedBy);
          if (change === undefined || change.type === 'refused' || change.entity.kind !== kind)
            throw new QuorateError(
              'not-found',
              `the journal has no ${kind} that was changed by the request ${changedBy}`,
            );
          return resultOf(change);
        }
        const found = id ?? (name === undefined ? undefined : storage.model.idOfName(kind, name));
        const entity = found === undefined ? undefined : storage.model.get(kind, found);
        if (entity === undefined)
          throw new QuorateError('not-found', `there is no ${kind} ${id ?? name ?? ''}`.trimEnd());
        return { entity, position: position() };
      };
    },

    'model.list': async (params) => {
      await linearizable(params.stale);
      return pageReading(storage.model, params, position);
    },

    'model.changes':
      ({ after, limit }) =>
      () =>
        changesAfter(storage, after, limit),

    'model.history': async (params) => {
      await readBarrier(replica());
      return answerHistory(storage.model, params);
    },
    'model.plan-undo': async (params, context) => {
      await readBarrier(replica());
      const { plan, steps, commands } = await planUndo(storage.model, params, stamp(context), writes.schemas);
      const reports = routerService().reports.progress();
      const past = await pastRejections(deps.history);
      return {
        ...plan,
        failedBefore: await failedBefore(storage.model, steps, reports, past),
        ...(params.writes && listedWrites(commands, params.writesFrom)),
        ...(policy.refusalOfAll(commands) && { exceedsPolicy: true }),
      };
    },
    'model.undo': (params, context) =>
      // `overwrite` is not compared, because the command line derives it from the model's position, which differs on a
      // retry.
      repeats.once('model.undo', context.requestId, [params.change, params.only], async () => {
        await readBarrier(replica());
        const undo = await planUndo(storage.model, params, stamp(context), writes.schemas);
        const commands = context.isDeployKey ? undo.commands.map((each) => deployGuard.command(each)) : undo.commands;
        const refusal = undo.plan.mayRun ? policy.refusalOfAll(undo.commands) : null;
        if (refusal !== null) throw refusal;
        return runUndo({ ...undo, commands }, (command) => write(command, true));
      }),

    'model.hash': (params, { requestId }) =>
      repeats.once('model.hash', requestId, params, () => hashModel(context, replica, params)),

    'model.compare': () => {
      deps.services.compareModelsNow();
      return {};
    },

    'loss.acknowledge': (_params, { from }) => ({
      acknowledged: [deps.watches.dataLoss.acknowledge(from), deps.watches.lostWrites.clear(from)].includes(true),
    }),

    'key.get': () => controllerKey.describe(),
    'key.create': () => controllerKey.create(),
    'key.switch': (params) => controllerKey.switchTo(params),
    'key.try': serverTrials(context),
    'key.list': (params) => deps.keyRegister.list(params),
    'key.record': ({ entries }, { from }) => {
      requireRegistrar(from, 'keys');
      return deps.keyRegister.record(entries);
    },
    'host.list': () => deps.keyRegister.listHosts(),
    'host.record': async (added, { from }) => {
      requireRegistrar(from, 'hosts');
      await deps.keyRegister.recordHosts(added);
      deps.serverAudit.repeat();
      return {};
    },
    'key.start': async (parameters, context) => inWords(await operations().start(parameters, context)),
    'key.report': async ({ id, report }, context) => inWords(await operations().reportKey(id, report, context)),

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

    'snapshot.create': ({ name }, { requestId }) =>
      repeats.once('snapshot.create', requestId, name, async () => {
        // A snapshot is the only way to save the model of a controller that has lost its files.
        if (state.absence !== 'data-dir-lost') position();
        const fileName = name ?? nextSnapshotName();
        const file = await storage.createSnapshot(join(backupDirectory, fileName));
        const taken = file.manifest.meta.position;
        events.cluster('snapshot.taken', {
          position: taken,
          message: `${nodeId} wrote a snapshot at ${formatPosition(taken)}`,
        });
        return { path: file.path, sizeBytes: file.sizeBytes, sha256: file.sha256, position: taken };
      }),

    'snapshot.list': async () => ({ snapshots: (await deps.catalogue.list()).map(viewOf) }),

    'snapshot.verify': ({ name }, { requestId }) =>
      repeats.once('snapshot.verify', requestId, name, async () => {
        const file = await deps.catalogue.verify(name);
        return { ...viewOf({ ...file, name, problem: null }), sha256: file.sha256 };
      }),

    'snapshot.open': ({ stale, name }, { requestId, from }) =>
      repeats.once('snapshot.open', requestId, [stale, name ?? null], async () => {
        if (name !== undefined) return deps.downloads.open(requestId, from, name);
        if (state.absence !== 'data-dir-lost') position();
        if (!stale) await readBarrier(replica());
        return deps.downloads.open(requestId, from);
      }),
    'snapshot.read': (params) => deps.downloads.read(params).then((chunk) => () => chunk),
    'metrics.recent': () => () => deps.recentMetrics.answer(),

    'recovery.begin': (params, { requestId, from, origin }) =>
      repeats.once('recovery.begin', requestId, params, () =>
        deps.recovery.begin(params, { id: requestId, requestedBy: from, origin }),
      ),
    'restore.stage': async (params) => {
      const { restoreFiles } = deps;
      if (state.now === 'blank') return restoreFiles.stageOnBlank(params, nodeId);
      if (replica().leadership().role !== 'leader') throw new QuorateError('not-leader');
      const others = membersOf(configuration()).filter((id) => id !== nodeId);
      if (params.chunk === undefined && (await restoreFiles.fetchFromOthers(params, others)))
        return { node: nodeId, state: 'verifying', receivedBytes: 0 };
      return restoreFiles.stage(params, nodeId);
    },
    'restore.take': (params, { requestId }) => {
      if (state.now !== 'blank') replica();
      return repeats.once('restore.take', requestId, params, () => deps.restoreFiles.take(params));
    },

    'history.list': (params) => deps.history.page(params),

    'log.tail': (params) => ({ ...context.log.tail.read(params), level: context.log.level }),
    'log.level': ({ level, forMs }, { requestId, from }) => {
      return level === undefined ? logLevels.view : logLevels.set(level, `asked for by ${from} (${requestId})`, forMs);
    },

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
  };
  return { handlers, rolloutTimer };
}

function outcomeOf(proposed: ProposalOutcome): Outcome {
  if (!proposed.ok) throw proposed.error;
  return proposed.entry.outcome;
}

function viewOf({ name, path, sizeBytes, manifest, problem }: CataloguedSnapshot): SnapshotView {
  return {
    name,
    path,
    sizeBytes,
    position: manifest?.meta.position ?? null,
    createdAt: manifest?.createdAt ?? null,
    createdBy: manifest?.createdBy ?? null,
    origin: manifest?.origin ?? null,
    problem,
  };
}

function changesAfter(storage: Storage, after: Position | null, limit: number): ApiResult<'model.changes'> {
  const meta = requireMeta(storage.model);
  const { timeline, indexType } = meta.position;
  const sameHistory =
    after === null ||
    (after.timeline.id === timeline.id && after.timeline.epoch === timeline.epoch && after.indexType === indexType);
  const start = Math.max(meta.journalStart, storage.model.largeChanges().trimmedThrough);
  const from = after?.index ?? start;
  if (!sameHistory || from < start) throw new QuorateError('snapshot-required');
  const rows = storage.model.changesAfter(from, limit + 1, pageBytesMax);
  const changes = rows.slice(0, limit).map(({ index, ...change }) => ({
    position: { timeline, indexType, index },
    previousIndex: change.previousIndex,
    type: change.type,
    entity: change.entity,
    at: change.at,
    by: change.by,
  }));
  const wasCut = rows.length > 0 && (rows.at(-1)?.index ?? 0) < meta.lastChangeIndex;
  return { changes, position: meta.position, more: rows.length > limit || wasCut };
}

/**
 * Reads a page of entities in steps, so that neither a selective filter on many entities nor very large entities block
 * the event loop for more than a few milliseconds. Changes made between the steps may or may not be in the page. The
 * page carries the position at which the read began, so a client that follows the changes from there misses none.
 */
export function pageReading(
  model: Pick<ModelStore, 'list' | 'idFurther'>,
  { kind, filter, after, limit }: Omit<ApiParsedParams<'model.list'>, 'stale'>,
  position: () => Position,
): Reading<ApiResult<'model.list'>> {
  const entities: Entity[] = [];
  let begun: Position | undefined;
  let from = after ?? '';
  let bytesMax = pageBytesMax;
  return () => {
    begun ??= position();
    const through = model.idFurther(kind, from, pieceRows);
    const wanted = limit + 1 - entities.length;
    const found = model.list(kind, { filter, after: from, through, limit: wanted, bytesMax });
    entities.push(...found);
    const more = found.length === wanted;
    const last = found.at(-1);
    // A step that returns fewer entities than requested has either no more matches or reached the size limit. Find out
    // which.
    const isCut =
      !more &&
      last !== undefined &&
      model.list(kind, { filter, after: last.id, through, limit: 1, bytesMax: 1 }).length > 0;
    if (!more && !isCut && through !== undefined) {
      from = through;
      if (found.length > 0) bytesMax -= jsonBytes(found);
      return bytesMax > 0 ? undefined : { entities, position: begun, more: true };
    }
    return { entities: entities.slice(0, limit), position: begun, more: more || isCut };
  };
}

function requireRegistrar(from: string, register: 'keys' | 'hosts'): void {
  if (from !== 'registrar')
    throw new QuorateError('invalid-request', `only the registrar may change the register of ${register}`, {
      remedy: 'Run `quorate auth push` with the key folder, which delivers its records.',
    });
}
