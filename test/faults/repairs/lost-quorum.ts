/** Lists the small clusters that have lost their quorum, and lets the real checks of a recovery judge their advice. */
import { blankAmong, chooseSurvivor } from '../../../console/operations/leaderless.js';
import { factsOf } from '../../../console/session/cluster-view.js';
import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import { recoveryRefusal, viewOfRecovery } from '../../../messaging/rules/operations/recovery.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { blankStatus, statusOf } from '../../ui/console/fixtures.js';
import { alarmOf } from './views.js';

/** `behind` has missed the last writes. `lost files` runs, but its directory was deleted. */
const conditions = ['current', 'behind', 'full', 'dead', 'wiped', 'lost files'] as const;
export type Condition = (typeof conditions)[number];

export interface Outage {
  /** The voters are v1, v2 and so on. */
  readonly voters: readonly Condition[];
  /** Whether r1 runs, which was removed before the last writes. */
  readonly hasRemoved: boolean;
  /** Whether the blank controller s1 runs. */
  readonly hasBlank: boolean;
}

export const titleOfOutage = ({ voters, hasRemoved, hasBlank }: Outage): string =>
  [...voters, ...(hasRemoved ? ['a removed member'] : []), ...(hasBlank ? ['a blank controller'] : [])].join(', ');

const votes = (condition: Condition): boolean => ['current', 'behind', 'full'].includes(condition);
export const voterIds = ({ voters }: Outage): readonly string[] => voters.map((_, at) => `v${at + 1}`);

function combinations(size: number, from: readonly Condition[] = conditions): Condition[][] {
  if (size === 0) return [[]];
  return from.flatMap((first, at) => combinations(size - 1, from.slice(at)).map((rest) => [first, ...rest]));
}

export function allOutages(): readonly Outage[] {
  return [1, 3, 5]
    .flatMap((size) => combinations(size))
    .filter((voters) => 2 * voters.filter(votes).length < voters.length)
    .flatMap((voters) =>
      [false, true].flatMap((hasRemoved) => [false, true].map((hasBlank) => ({ voters, hasRemoved, hasBlank }))),
    )
    .filter((outage) => statusesOf(outage).length > 0);
}

const ends = { removed: 10, behind: 20, current: 30 };

export function statusesOf(outage: Outage): readonly NodeStatus[] {
  const voters = [...voterIds(outage)];
  const heldUpTo = (lastIndex: number) => ({
    held: { lastTerm: 2, lastIndex, commit: lastIndex, entities: lastIndex, lastChangeAt: null, voters },
    position: { timeline: { id: 'first', epoch: 1 }, indexType: 'raft' as const, index: lastIndex },
    logTimeline: { id: 'first', epoch: 1 },
  });
  const configuration = {
    voters,
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    removed: outage.hasRemoved ? ['r1'] : [],
  };
  const ofVoters = outage.voters.flatMap((condition, at): NodeStatus | [] => {
    const id = `v${at + 1}`;
    if (condition === 'dead') return [];
    if (condition === 'wiped') return blankStatus(id);
    if (condition === 'lost files')
      return statusOf(id, {
        ...heldUpTo(ends.current),
        state: 'damaged',
        raft: null,
        alarms: [alarmOf(id, condition)],
      });
    const end = condition === 'behind' ? ends.behind : ends.current;
    const raft = {
      role: 'follower',
      leader: null,
      hasQuorum: false,
      configuration,
      progress: [],
      applied: end,
    } as const;
    const alarms = condition === 'full' ? [alarmOf(id, condition)] : [];
    return statusOf(id, { ...heldUpTo(end), raft: { ...raft, progress: [] }, alarms });
  });
  return [
    ...ofVoters,
    ...(outage.hasRemoved ? [statusOf('r1', { ...heldUpTo(ends.removed), state: 'removed', raft: null })] : []),
    ...(outage.hasBlank ? [blankStatus('s1')] : []),
  ];
}

/** The commands of the first remedy, in their order. */
export function firstAdviceOf(statuses: readonly NodeStatus[]): readonly string[] {
  const [first] = judgeHealth(factsOf(statuses, 'demo')).reasons;
  const steps = /(?<=`quorate )[^`]+|[Ff]ree space on the data disk of \w+/g;
  return first?.remedy.match(steps) ?? [];
}

/** Why `quorate recover` with these words would be refused; undefined if it would run. */
function refusalOf(words: string, statuses: readonly NodeStatus[]): string | undefined {
  const view = viewOfRecovery(statuses);
  const chosen = tryOr(() => chooseSurvivor(view, /^recover (\w\d)/.exec(words)?.[1]), undefined);
  if (chosen === undefined) return 'no survivor';
  const leaveBehind = /--leave-behind (\S+)/.exec(words)?.[1]?.split(',') ?? [];
  const needsFlag = chosen.removed && !words.includes('--from-removed');
  return view.obstacle?.code ?? recoveryRefusal(view, chosen, leaveBehind)?.code ?? (needsFlag ? 'removed' : undefined);
}

/** Dead controllers do not return. */
function* problemsOf(outage: Outage): Generator<string> {
  let statuses = statusesOf(outage);
  const advice = firstAdviceOf(statuses);
  const holders = voterIds(outage).filter((_, at) => outage.voters[at] === 'lost files');
  const isLastCopy = holders.length > 0 && !outage.voters.some((each) => each === 'current' || each === 'full');
  if (isLastCopy && !holders.some((id) => advice[0] === `snapshot save FILE --node ${id}`))
    yield 'the first step does not save the last copy';
  if (isLastCopy && ['recover', 'recover r1 --from-removed'].some((words) => !refusalOf(words, statuses)))
    yield 'a recovery discards the last copy unasked';
  for (const words of advice) {
    const [, freed] = /disk of (\w+)/.exec(words) ?? [];
    statuses = statuses.map((status) => (status.node === freed ? { ...status, alarms: [] } : status));
    const refusal = words.startsWith('recover') ? refusalOf(words, statuses) : undefined;
    if (refusal !== undefined) yield `${words} is refused: ${refusal}`;
    if (words.startsWith('bootstrap') && !tryOr(() => blankAmong(statuses), undefined)) yield `${words} is refused`;
  }
  const isFull = statusesOf(outage).every(({ state, alarms }) => state !== 'member' || alarms.length > 0);
  if (outage.voters.includes('full') && isFull && !refusalOf('recover', statusesOf(outage)))
    yield 'a recovery begins on a full disk';
  if (!advice.some((words) => /^(recover|restore|bootstrap)/.test(words))) yield 'no way out is named';
}

export const problemsOfOutage = (outage: Outage): readonly string[] =>
  [...new Set(problemsOf(outage))].map((problem) => `${titleOfOutage(outage)}: ${problem}`);
