/** Gathers and checks the evidence after a round: journals, models, directories, backups. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import type { Position } from '../../../messaging/index.js';
import { compareModels } from '../../../messaging/rules/model/comparison.js';
import type { ModelChange } from '../../../messaging/wire/schemas/model.js';
import { examineDirectory } from '../../../node/storage/directory/doctor.js';
import type { TestCluster } from '../../support/cluster.js';
import type { History } from '../chaos/clients.js';
import { judge } from '../chaos/judge.js';
import type { Restoring } from './activities.js';
import { contentsOf, judgeRestored } from './restored.js';

/** Time limit for the members to converge. It is generous because the machine may be busy. */
export const agreeTimeoutMs = 60_000;
/**
 * Time limit for comparing the models. If the machine is so busy that it causes elections, many attempts are needed
 * until all members are at the same index.
 */
const compareTimeoutMs = 300_000;
const pageSize = 1_000;

export interface Surroundings {
  readonly cluster: TestCluster;
  /** Ids of the running members. */
  readonly controllers: Iterable<string>;
  /** Ids of all controllers that were ever started. */
  readonly everybody: Iterable<string>;
}

export interface RoundEvidence extends Surroundings {
  readonly history: History;
  /** Position of the last change of the previous round. Null if its timeline has had no change. */
  readonly last: Position | null;
  readonly epochBefore: number;
  readonly restoring: Restoring | undefined;
}

export interface Judgement {
  readonly problems: readonly string[];
  readonly last: Position | null;
  readonly isRestored: boolean;
}

/** Checks a round. Call this when the writes have stopped and all members agree. */
export async function judgeRound(evidence: RoundEvidence): Promise<Judgement> {
  const { cluster, history, last, epochBefore, restoring } = evidence;
  const endedAt = performance.now();
  const epoch = cluster.statuses().get(await cluster.leader())?.position?.timeline.epoch ?? 0;
  const isRestored = epoch > epochBefore;
  const journals = await journalsOf(evidence, isRestored ? null : last);
  const [changes = []] = journals.values();
  const now = changes.at(-1)?.position ?? (isRestored ? null : last);
  const problems = [...(await wrongOutcome(evidence, epoch))];
  if (!isRestored) problems.push(...judge({ history, beforeIndex: last?.index ?? 0, journals }));
  else if (restoring !== undefined) {
    const beforeIndex = last?.index ?? 0;
    const file = contentsOf(restoring.path);
    const entities = await cluster.modelOf(await cluster.leader());
    const times = { calledAt: restoring.calledAt, returnedAt: endedAt };
    const backups = backupsOf(evidence, restoring.operation, beforeIndex);
    problems.push(...judgeRestored({ history, file, backups, beforeIndex, journals, epoch, entities, ...times }));
  }
  return { problems, last: now, isRestored };
}

/** Checks that a new timeline has begun if and only if a restore was recorded as done. */
async function wrongOutcome(
  { cluster, restoring, epochBefore }: RoundEvidence,
  epoch: number,
): Promise<readonly string[]> {
  const asked =
    restoring &&
    (await cluster.api
      .request('operation.get', { id: restoring.operation }, { timeoutMs: agreeTimeoutMs })
      .catch(() => null));
  const expected = asked?.state === 'done' ? epochBefore + 1 : epochBefore;
  if (epoch === expected) return [];
  return [
    `the timeline is of epoch ${epoch}, before it was ${epochBefore}, and the restore ${asked == null ? 'was not begun' : `ended as ${asked.state}: ${asked.error?.message}`}`,
  ];
}

/** The backups taken before a restore, from the controllers' directories. */
function backupsOf({ cluster, everybody }: Surroundings, operation: string, after: number) {
  const files = [...everybody].flatMap((id) => {
    const folder = path.join(cluster.node(id).dataDirectory, 'backups');
    const names = existsSync(folder) ? readdirSync(folder) : [];
    return names
      .filter((name) => name === `before-restore-${operation}.snapshot`)
      .map((name) => path.join(folder, name));
  });
  const changes = (file: string) => contentsOf(file).changes.filter(({ position }) => position.index > after);
  return new Map(files.map((file) => [file, changes(file)] as const));
}

async function journalsOf({ cluster, controllers }: Surroundings, last: Position | null) {
  const found = await Promise.all(
    [...controllers].map(async (id) => [id, await changesSince(cluster, id, last).catch(() => [])] as const),
  );
  return new Map(found);
}

async function changesSince(cluster: TestCluster, id: string, last: Position | null): Promise<readonly ModelChange[]> {
  const changes: ModelChange[] = [];
  for (let more = true; more;) {
    const after = changes.at(-1)?.position ?? last;
    const page = await cluster.api.request('model.changes', { after, limit: pageSize }, { node: id });
    changes.push(...page.changes);
    more = page.more;
  }
  return changes;
}

/**
 * Compares the members' models, and returns the problems found. A member that is too busy to report its position is
 * left out of a comparison, so the comparison is repeated until it includes all members.
 */
export async function differences({ cluster, controllers }: Surroundings): Promise<readonly string[]> {
  const nodes = [...controllers];
  for (const deadline = performance.now() + compareTimeoutMs; ;) {
    const { groups, missing } = await compareModels(cluster.api, nodes, { timeoutMs: agreeTimeoutMs });
    if (groups.length > 1) return [`models differ: ${groups.map((group) => group.nodes.join(' and ')).join(' from ')}`];
    if (missing.length === 0) return [];
    if (performance.now() > deadline)
      return [`not all models were compared: ${missing.map(({ node, reason }) => `${node}: ${reason}`).join(', ')}`];
  }
}

/** Runs the doctor on the directory of a stopped controller. */
export function doctorOf(cluster: TestCluster, id: string): readonly string[] {
  const { findings } = examineDirectory(cluster.node(id).dataDirectory);
  return findings
    .filter(({ outcome }) => outcome === 'fail')
    .map(({ sentence }) => `the doctor says of ${id}, which was killed: ${sentence}`);
}
