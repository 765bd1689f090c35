/**
 * Compares the models of members by their hashes at one common log index. A member cannot hash a past state, so while
 * writes continue, that index must be ahead of every member. The comparison picks the index that it expects in half a
 * second, and looks further ahead each time that a member had already passed the index.
 */
import type { ApiClient } from '../../clients/api/client.js';
import { toQuorateError } from '../../wire/errors.js';
import type { Position } from '../../wire/position.js';
import type { ApiResult } from '../../wire/schemas/api.js';

export interface ModelComparison {
  /** The position at which the models were compared; null if the members reached no common position. */
  readonly position: Position | null;
  /** Members grouped by equal models, the largest group first. More than one group means that models differ. */
  readonly groups: readonly HashGroup[];
  /** Members that could not be compared, with the reason. */
  readonly missing: readonly { readonly node: string; readonly reason: string }[];
}

export interface HashGroup {
  readonly sha256: string;
  readonly nodes: readonly string[];
}

export interface CompareOptions {
  /** Time limit for the whole comparison. */
  readonly timeoutMs: number;
  /** A monotonic clock, in milliseconds. */
  readonly now?: () => number;
  readonly signal?: AbortSignal;
}

type Answer = ApiResult<'model.hash'> | { readonly reason: string };

/**
 * Maximum number of rounds of requests. After that, the result covers only the members that reached a common position.
 */
const roundsMax = 10;
/** After this many rounds, two members at a common position are enough. */
const roundsForAll = 7;
/**
 * How far ahead the index is chosen, in milliseconds of writes, so that a busy member receives the request in time.
 * Doubled whenever a member had already passed the index.
 */
const leadMinMs = 500;
const leadMaxMs = 4_000;
/** Time limit of the first round, which only asks for positions. Members that have not answered by then count as unreachable. */
const probeMaxMs = 4_000;
/** A member may take this many times the expected time to reach the index, because writes may slow down meanwhile. */
const waitFactor = 2;
/** Upper limit of that factor, which doubles whenever a member times out before it reaches the index. */
const waitFactorMax = 16;
const waitMinMs = 250;
const waitMaxMs = 5_000;

/** Compares the models of `nodes`. Never rejects: a member that does not answer is listed in `missing`. */
export async function compareModels(
  client: Pick<ApiClient, 'request'>,
  nodes: readonly string[],
  { timeoutMs, signal, now = () => performance.now() }: CompareOptions,
): Promise<ModelComparison> {
  const deadline = now() + timeoutMs;
  let best: ModelComparison = {
    position: null,
    groups: [],
    missing: nodes.map((node) => ({ node, reason: 'not asked' })),
  };
  let index = 0;
  let leadMs = leadMinMs;
  let waitMs = waitMinMs;
  let patience = waitFactor;
  let stood = { index: 0, at: now() };
  // Members that did not answer the first round. They are not asked again.
  const silent = new Map<string, Answer>();
  for (let round = 1; round <= roundsMax && signal?.aborted !== true; round++) {
    const leftMs = Math.min(deadline - now(), round === 1 ? probeMaxMs : timeoutMs);
    if (leftMs <= 0) break;
    const target = index;
    const given = { index: target, waitMs };
    const ask = async (node: string): Promise<[string, Answer]> => {
      const answer = client
        .request('model.hash', given, { node, timeoutMs: leftMs, signal })
        .catch((error: unknown) => ({ reason: toQuorateError(error).message }));
      return [node, await answer];
    };
    const answers = new Map(await Promise.all(nodes.filter((node) => !silent.has(node)).map(ask)));
    for (const [node, answer] of answers) if (round === 1 && 'reason' in answer) silent.set(node, answer);
    const found = group(new Map([...silent, ...answers]));
    if (comparedIn(found) > comparedIn(best) || comparedIn(best) === 0) best = found;
    if (best.missing.length === silent.size && comparedIn(best) > 0) break;
    if (comparedIn(best) > 1 && round >= roundsForAll) break;
    const stands = [...answers.values()].flatMap((each) => ('reason' in each ? [] : [each.position.index]));
    if (stands.length === 0) break;
    const stand = { index: Math.max(...stands), at: now() };
    // The first round only asks for positions; the second shows how fast the members advance.
    const perMs = round === 1 ? 0 : (stand.index - stood.index) / Math.max(1, stand.at - stood.at);
    if (round > 2 && stand.index > target) leadMs = Math.min(leadMaxMs, leadMs * 2);
    if (round > 1 && Math.min(...stands) < target) patience = Math.min(waitFactorMax, patience * 2);
    const lead = Math.ceil(perMs * leadMs);
    index = stand.index + lead;
    waitMs = Math.min(waitMaxMs, patience * (lead === 0 ? waitMinMs / waitFactor : leadMs));
    stood = stand;
  }
  return best;
}

function comparedIn({ groups }: ModelComparison): number {
  return groups.reduce((sum, each) => sum + each.nodes.length, 0);
}

/** Finds the position that most members share, and groups the members at that position by their hash. */
function group(answers: ReadonlyMap<string, Answer>): ModelComparison {
  const hashed = [...answers].flatMap(([node, answer]) =>
    'reason' in answer || answer.sha256 === null ? [] : [{ node, position: answer.position, sha256: answer.sha256 }],
  );
  const [most = []] = largestFirst(Map.groupBy(hashed, ({ position }) => JSON.stringify(position)));
  const compared = most.length > 1 || answers.size === 1 ? most : [];
  const missing = [...answers]
    .filter(([node]) => !compared.some((each) => each.node === node))
    .map(([node, answer]) => ({ node, reason: 'reason' in answer ? answer.reason : 'it was at another position' }));
  return {
    position: compared[0]?.position ?? null,
    groups: largestFirst(Map.groupBy(compared, ({ sha256 }) => sha256)).map((members) => ({
      sha256: members[0]?.sha256 ?? '',
      nodes: members.map(({ node }) => node).sort(),
    })),
    missing,
  };
}

function largestFirst<Each>(groups: ReadonlyMap<string, readonly Each[]>): readonly (readonly Each[])[] {
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/**
 * Splits the compared members into the majority that has the same hash, and the others. If no hash has a majority, all
 * members count as differing.
 */
export function minorityOf({ groups }: ModelComparison): {
  readonly agreeing: readonly string[];
  readonly differing: readonly string[];
} {
  const all = groups.flatMap((each) => each.nodes);
  const [first] = groups;
  const agreeing = first !== undefined && first.nodes.length * 2 > all.length ? first.nodes : [];
  const differing = groups.length < 2 ? [] : all.filter((node) => !agreeing.includes(node)).sort();
  return { agreeing, differing };
}
