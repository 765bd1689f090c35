import { freeBytesAt } from '../../../../messaging/files/free-space.js';
import type { Position, Timeline } from '../../../../messaging/wire/position.js';
import { createTimeline } from '../../../member/start/timeline.js';
import { legacyIndexMaxOf, type ModelMeta } from '../../../model/index.js';
import { initialConfiguration } from '../../../raft/index.js';
import type { ModeChange } from '../../../storage/index.js';
import type { Actions, RoutersArrived } from '../../../workflows/actions.js';
import type { ModeFacts } from '../../../workflows/facts.js';
import { mayReload, RouterArrival, readerOf } from '../../fleet/routers/index.js';
import type { StatusBoard } from '../watch/status-board.js';
import type { WorkflowSources } from './sources.js';

/** After this many heartbeat intervals, every connected router has sent a heartbeat. */
const heartbeatsToHearAll = 2.5;
/** A request to reload can be lost, and a router ignores it between two sessions. */
const reloadAgainMs = 15_000;

export function createModeActions(sources: WorkflowSources) {
  const { mode, storage, clock, events, connection, nodeId, board } = sources;
  const arrival = new RouterArrival({
    routers: () => sources.routers(),
    reader: readerOf(storage.model),
    readsStore: true,
    now: () => clock.monotonicMs(),
  });

  function meta(): ModelMeta {
    const held = storage.model.meta();
    if (held === undefined) throw new Error('a blank controller runs no operation');
    return held;
  }

  function routersOfOtherClusters(): readonly string[] {
    const objections = sources.routers()?.objections() ?? [];
    return objections.flatMap(({ id, reason }) => (reason === 'other-cluster' ? [id] : []));
  }

  /** Routers that were told to fetch the whole model since the last change of mode. */
  const reloaded = new Map<string, { readonly generation: number; readonly atMs: number }>();

  async function routersArrived(except: readonly string[]): Promise<RoutersArrived> {
    const seen = await arrival.look([...except, ...routersOfOtherClusters()]);
    // Reload routers that differ. A router keeps its model across the change of mode, even if that model was wrong.
    const due = new Set(seen.different);
    const atMs = clock.monotonicMs();
    for (const claim of sources.routers()?.positions() ?? []) {
      if (!due.has(claim.id) || !mayReload(claim)) continue;
      const told = reloaded.get(claim.id);
      if (told !== undefined && (told.generation !== claim.generation || atMs - told.atMs < reloadAgainMs)) continue;
      sources.routers()?.reload(claim.id);
      reloaded.set(claim.id, { generation: claim.generation, atMs });
    }
    if (seen.waitingFor.length === 0) arrival.end();
    return { ...seen, heardAll: mode.routersHeardForMs() >= sources.routerHeartbeatMs * heartbeatsToHearAll };
  }

  async function gather(depth?: 'quick'): Promise<ModeFacts> {
    const { lastChangeIndex } = meta();
    return {
      standalone: storage.raft.standalone(),
      problems: depth === 'quick' ? 'unknown' : await storage.checkModel(),
      modelBytes: storage.model.sizeBytes(),
      diskFreeBytes: freeBytesAt(sources.backupDirectory),
      newestChangeAt: storage.model.changesAfter(lastChangeIndex - 1, 1)[0]?.at ?? null,
      deniedSubjects: depth === 'quick' ? 'unknown' : await mode.deniedSubjects(),
      maxPayloadBytes: connection.info?.max_payload ?? 0,
    };
  }

  return {
    gather,
    actions: {
      allPublished: async () => {
        if (events.publishedIndex < meta().lastChangeIndex) return false;
        await connection.flush();
        return true;
      },
      changeMode: (to) => {
        reloaded.clear();
        const before = [meta().position.timeline, ...timelinesOf(board, meta().clusterId)];
        return mode.change(modeChange(meta(), to, nodeId, createTimeline(before), storage.raft.hardState().term));
      },
      routersArrived,
    } satisfies Partial<Actions>,
  };
}

/** The timelines that controllers of this cluster report. A new timeline must have a higher epoch than all of them. */
function timelinesOf(board: StatusBoard, clusterId: string): readonly Timeline[] {
  return board
    .all()
    .filter(({ status }) => status.clusterId === clusterId)
    .flatMap(({ status }) => [status.position?.timeline, status.logTimeline])
    .filter((timeline) => timeline !== null && timeline !== undefined);
}

/**
 * Computes a change of mode. Raft indexes start at 1, and legacy indexes continue above the highest that was ever used.
 * The term never decreases, because members of an earlier cluster may still exist. Removed ids stay removed. Pure.
 */
export function modeChange(
  meta: ModelMeta,
  indexType: Position['indexType'],
  nodeId: string,
  timeline: Timeline,
  termHeld: number,
): ModeChange {
  const term = Math.max(meta.term, termHeld);
  const { removed, generations } = meta.configuration;
  const configuration = { ...initialConfiguration([nodeId]), removed, ...(generations && { generations }) };
  return indexType === 'raft'
    ? { indexType, timeline, index: 1, term: term + 1, configuration }
    : { indexType, timeline, index: legacyIndexMaxOf(meta), term, configuration };
}
