/** Actions of a restore on a running leader: see `node/workflows/actions.ts`. */

import { decode, encode } from '@msgpack/msgpack';
import { toQuorateError, validate } from '../../../../messaging/wire/errors.js';
import { nextChances, windowsOf } from '../../../../messaging/wire/kinds/window.js';
import type { Position } from '../../../../messaging/wire/position.js';
import { propose, refusalOf, requireMeta } from '../../../member/callers/requests.js';
import { createTimeline } from '../../../member/start/timeline.js';
import { backupAnswerSchema, restoreAnswerSchema } from '../../../member/transport/peer-messages.js';
import { membersOf } from '../../../raft/index.js';
import type { Actions, BackupAnswer, RestoreFile } from '../../../workflows/actions.js';
import type { RestoreAnswer, RestoreFacts } from '../../../workflows/facts.js';
import { clustersOf } from '../../fleet/routers/verification/objections.js';
import { succeed } from './adoption-actions.js';
import type { WorkflowSources } from './sources.js';

const askTimeoutMs = 3_000;

export function createRestoreActions(sources: WorkflowSources) {
  const { nodeId, replica, storage, transport, restoreFiles } = sources;

  const meta = () => requireMeta(storage.model);

  async function ask(
    node: string,
    { sha256, sizeBytes }: RestoreFile,
    fetchFrom: string | null,
  ): Promise<RestoreAnswer> {
    const body = { sha256, sizeBytes, fetchFrom };
    if (node === nodeId) return restoreFiles.ask(body);
    const answer = await transport.request(node, 'restore.ask', encode(body), askTimeoutMs);
    return validate(restoreAnswerSchema, decode(answer), 'internal', `the answer of ${node}`);
  }

  async function gatherFile({ sha256 }: RestoreFile): Promise<RestoreFacts['file']> {
    const manifest = restoreFiles.manifestOf(sha256);
    if (manifest === undefined) return { type: 'missing', reason: `${nodeId} does not have the file` };
    const { clusterName, createdAt, countByKind } = manifest;
    const { position, clusterId } = manifest.meta;
    const { fetchers = [], windowed = [], routers: all, ...compared } = await restoreFiles.differences(sha256);
    const online = (ids: readonly string[]) => ids.filter((id) => sources.routers()?.reports.presence.mayBeOnline(id));
    const now = Date.now();
    const nextChance = nextChances(now);
    const waiting = online(windowed.flatMap((each) => (nextChance(windowsOf(each)) > now ? each.id : [])));
    const routers = { changed: online(all.changed), stopped: online(all.stopped), waiting };
    const contents = manifest.blocksSha256 && {
      plainOnly: fetchers.filter((id) => sources.routers()?.reports.presence.isPlainOnly(id)),
    };
    const file = { cluster: clusterName, clusterId, position, createdAt, countByKind };
    return { type: 'whole', ...file, ...compared, routers, ...(contents && { contents }) };
  }

  async function gather(file: RestoreFile): Promise<RestoreFacts> {
    const members = membersOf(meta().configuration).map(async (id) => {
      try {
        return { id, answer: await ask(id, file, null), reason: '' };
      } catch (error) {
        return { id, answer: null, reason: toQuorateError(error).message };
      }
    });
    return { file: await gatherFile(file), members: await Promise.all(members) };
  }

  async function askBackup(node: string, name: string, position: Position): Promise<BackupAnswer | null> {
    try {
      const answer = await transport.request(node, 'restore.backup', encode({ name, position }), askTimeoutMs);
      return validate(backupAnswerSchema, decode(answer), 'internal', `the answer of ${node}`);
    } catch (error) {
      if (['timeout', 'no-responders', 'nats-unreachable'].includes(toQuorateError(error).code)) return null;
      throw error;
    }
  }

  async function proposeRestore(given: Parameters<Actions['proposeRestore']>[0]): Promise<void> {
    const { sha256 } = given.file;
    const file = restoreFiles.manifestOf(sha256)?.meta;
    const clusterIds = restoreFiles.clusterIdsOf(sha256);
    // The file's cluster may have begun timelines, or been replaced, after it wrote the file.
    const routers = (sources.routers()?.objections() ?? []).filter(
      (each) => each.reason !== 'other-cluster' || clustersOf(each).some((id) => clusterIds.includes(id)),
    );
    const before = [meta().position, file?.position, ...routers.map(({ position }) => position)].filter(
      (position): position is Position => position !== undefined,
    );
    const timeline = createTimeline(
      before.map((position) => position.timeline),
      () => given.timelineId,
    );
    const { outcome } = await propose(replica, { type: 'model.restore', operation: given.operation, sha256, timeline });
    if (outcome.type !== 'restored') throw refusalOf(outcome);
    // Adopt the routers of the file's cluster only after the restore, or they could load the model that is being
    // replaced. If this entry is lost, they keep their own model, and an alarm asks the operator to adopt them.
    await succeed(sources, [...clusterIds, ...routers.flatMap(clustersOf)]);
  }

  return {
    gather,
    actions: {
      askRestore: (node, file, fetchFrom) => ask(node, file, fetchFrom).catch(() => null),
      discardRestore: async (node, { sha256 }) => {
        if (node === nodeId) restoreFiles.discard(sha256);
        else await transport.request(node, 'restore.discard', encode({ sha256 }), askTimeoutMs).catch(() => undefined);
      },
      position: () => meta().position,
      backUp: async (name) => `${await restoreFiles.backups.write(name)} on ${nodeId}`,
      askBackup,
      proposeRestore,
      compactLog: sources.compactLog,
      compareModels: sources.compare,
    } satisfies Partial<Actions>,
  };
}
