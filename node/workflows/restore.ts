/**
 * Restore: one committed entry replaces the model on all members with the model of a file. The preparations leave the
 * model unchanged: the staged file is stored separately, and the pause of writes ends with the operation, even if the
 * leader changes. The backup is taken after writes are paused, so that it contains every acknowledged write.
 */
import { formatCount } from '../../messaging/util/words.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { pauseStep, resumeStep, switchStep } from '../model/index.js';
import { membersOf, votersOf } from '../raft/index.js';
import type { RestoreFile } from './actions.js';
import { restore as checks, cluster } from './checks/index.js';
import type { NoReturn, ParametersOf, Step, Verification, Work, Workflow } from './definition.js';
import type { RestoreAnswer } from './facts.js';
import { impactNow } from './impact.js';
import { backUpTwice } from './steps/backup.js';
import { beginTimeline, hasSwitched, timelineIdOf } from './steps/timeline.js';
import { failed, memberProgress, waitUntil } from './steps/waits.js';

/** Time limit for a reachable member that makes no progress with the file. */
export const stageStallMaxMs = 60_000;
/**
 * If for this long no reachable member has the file or is receiving it, the only member that had the file is assumed to be
 * gone.
 */
export const stageNobodyMaxMs = 10_000;
/**
 * The leader waits this long for the other members to switch their models. The verifications check slower ones later.
 */
export const othersMaxMs = 120_000;
export const verificationMaxMs = 600_000;

function fileOf({ parameters }: Work): RestoreFile {
  if (parameters.workflow !== 'restore') throw new Error(`${parameters.workflow} restores nothing`);
  return parameters;
}

const restored: NoReturn = {
  because: 'the restored model may already be in use',
  instead: 'Wait until the operation ends. To go back, restore the backup that the step `back-up` names.',
};

/** The members that the leader is in contact with, including itself. */
function heard({ actions }: Work): readonly string[] {
  return membersOf(actions.configuration()).filter((id) => actions.progress(id)?.active ?? true);
}

type Answers = ReadonlyMap<string, RestoreAnswer | null>;

const stageFile: Step = {
  name: 'stage-file',
  title: () => 'Send the file to all reachable members, and verify it there',
  run: async (work) => {
    if (hasSwitched(work)) return 'the model is already restored';
    let answers: Answers = new Map();
    const isAny = (...states: RestoreAnswer['state'][]) =>
      [...answers.values()].some((each) => each !== null && states.includes(each.state));
    await waitUntil(work, {
      forMs: () => (isAny('receiving', 'verifying', 'ready') ? stageStallMaxMs : stageNobodyMaxMs),
      progress: () => ({
        counters: Object.fromEntries([...answers].map(([id, answer]) => [id, answer?.receivedBytes ?? 0])),
        isWorking: isAny('verifying'),
      }),
      until: async () => {
        answers = await askAll(work);
        return isStaged(work, answers);
      },
      otherwise: (last) =>
        failed(`the transfer of the file has stalled: ${last}`, 'Start it again: `quorate restore FILE`.'),
    });
    const ready = [...answers].flatMap(([id, answer]) => (answer?.state === 'ready' ? [id] : []));
    return `verified on ${ready.join(', ')}`;
  },
  undo: async (work) => {
    await Promise.all(
      membersOf(work.actions.configuration()).map((id) => work.actions.discardRestore(id, fileOf(work))),
    );
    return 'the file was deleted';
  },
};

/**
 * Asks all members for their progress. Members without the file are told to fetch it: the leader from any member, the others
 * from the leader.
 */
async function askAll(work: Work): Promise<Answers> {
  const { actions } = work;
  const file = fileOf(work);
  const members = membersOf(actions.configuration());
  const self = actions.leadership().leader ?? '';
  const ask = (id: string, from: string | null) => actions.askRestore(id, file, from);
  const answers = new Map(await Promise.all(members.map(async (id) => [id, await ask(id, null)] as const)));
  const isReady = (id: string) => answers.get(id)?.state === 'ready';
  const holder = isReady(self) ? self : members.find(isReady);
  if (holder === undefined) return answers;
  const lacking = members.filter((id) => !isReady(id) && (id === self || isReady(self)));
  for (const [id, answer] of await Promise.all(lacking.map(async (id) => [id, await ask(id, holder)] as const)))
    answers.set(id, answer);
  return answers;
}

/** True if all reachable members, and a majority of the voters, have verified the file. */
function isStaged(work: Work, answers: Answers): true | string {
  const missing = [...answers].filter(([id, answer]) => answer?.state !== 'ready' && isExpected(work, id, answer));
  const refused = missing.find(([, answer]) => answer?.state === 'failed');
  if (refused !== undefined) throw failed(`${refused[0]} cannot accept the file: ${refused[1]?.problem ?? ''}`);
  if (missing.length > 0) return `waiting for ${missing.map(([id, answer]) => inWords(id, answer)).join(', ')}`;
  const voters = votersOf(work.actions.configuration());
  const holders = voters.filter((id) => answers.get(id)?.state === 'ready');
  return holders.length * 2 > voters.length || 'too few voters have it';
}

/**
 * Whether to wait for this member. A member that neither answers nor is in contact with the leader is skipped, and
 * receives a snapshot when it returns.
 */
function isExpected({ actions }: Work, id: string, answer: RestoreAnswer | null): boolean {
  return answer !== null || (actions.progress(id)?.active ?? true);
}

function inWords(id: string, answer: RestoreAnswer | null): string {
  if (answer === null) return `${id} (no answer)`;
  return answer.state === 'receiving'
    ? `${id} (${formatCount(Math.round(answer.receivedBytes / 1024))} KiB)`
    : `${id} (${answer.state})`;
}

export const pauseWrites: Step = {
  name: pauseStep,
  title: () => 'Pause writes; clients retry automatically',
  // There is nothing to do here: every member pauses writes when it applies the record that shows this step as running.
  run: async ({ actions }) => `no write was accepted after ${formatPosition(actions.position())}`,
};

const switchModels: Step = {
  name: switchStep,
  title: () => 'Switch all members to the restored model',
  noReturn: restored,
  run: async (work) => {
    const { actions } = work;
    if (!hasSwitched(work)) {
      await work.recheck('switch');
      await beginTimeline(work, async (timelineId) => {
        await actions.proposeRestore({ operation: work.operation.id, file: fileOf(work), timelineId });
        return hasSwitched(work) || 'the entry is committed';
      });
    }
    const position = actions.position();
    await waitUntil(work, {
      forMs: othersMaxMs,
      until: () => {
        const behind = heard(work).filter((id) => !standsOnNewTimeline(work, id));
        return behind.length === 0 || `waiting for ${behind.join(', ')}`;
      },
      otherwise: 'continue',
    });
    return `the restored model begins at ${formatPosition(position)}, timeline ${position.timeline.id}`;
  },
  undo: async (work) => {
    // The restore entry comes before the record with `rolling-back`, so if it was committed, it is applied by now.
    if (hasSwitched(work)) throw failed('the restored model is in use; the backup contains the previous one');
    return 'the model is unchanged';
  },
};

function standsOnNewTimeline(work: Work, id: string): boolean {
  if (id === work.actions.leadership().leader) return hasSwitched(work);
  return work.actions.status(id)?.status.position?.timeline.id === timelineIdOf(work);
}

export const resumeWrites: Step = {
  name: resumeStep,
  title: () => 'Resume writes',
  noReturn: restored,
  // There is nothing to do here: the replicated record of this step ends the pause.
  run: async () => 'writes are accepted again',
};

const compactLog: Step = {
  name: 'compact-log',
  title: () => 'Delete the old log, so that unreachable members receive the restored model as a snapshot',
  noReturn: restored,
  run: async ({ actions }) =>
    actions.position().indexType === 'legacy'
      ? 'a standalone controller has no log'
      : `the log begins at index ${formatCount(await actions.compactLog())}`,
};

const timelineEverywhere: Verification = {
  name: 'timeline-everywhere',
  title: () => 'All reachable members are on the new timeline',
  run: async (work) => {
    await waitUntil(work, {
      forMs: verificationMaxMs,
      progress: memberProgress(work, membersOf(work.actions.configuration())),
      until: () => {
        const behind = heard(work).filter((id) => !standsOnNewTimeline(work, id));
        return behind.length === 0 || `not yet: ${behind.join(', ')}`;
      },
      otherwise: (last) => failed(`not all members are on the new timeline: ${last}`, 'Read their logs.'),
    });
    const away = membersOf(work.actions.configuration()).filter((id) => !heard(work).includes(id));
    const said = `on the new timeline: ${heard(work).join(', ')}`;
    return away.length === 0 ? said : `${said}; ${away.join(', ')} will receive it as a snapshot`;
  },
};

const modelsAgree: Verification = {
  name: 'models-agree',
  title: () => 'All reachable members have the same model hash at the same index',
  run: async (work) => {
    let said = '';
    await waitUntil(work, {
      forMs: verificationMaxMs,
      until: async () => {
        const nodes = heard(work);
        const { groups, missing, position } = await work.actions.compareModels(nodes);
        work.checkpoint();
        if (groups.length > 1) {
          const named = groups.map(({ nodes: alike }) => alike.join(', ')).join(' versus ');
          throw failed(`the restored models differ: ${named}`, 'Find the member that differs with `quorate verify`.');
        }
        const compared = groups[0]?.nodes ?? [];
        said = `${compared.join(', ')} ${compared.length === 1 ? 'has the' : 'have the same'} model at ${formatPosition(position)} (${groups[0]?.sha256.slice(0, 12)})`;
        const absent = missing.filter(({ node }) => heard(work).includes(node));
        return (
          (groups.length === 1 && absent.length === 0) ||
          `not compared: ${absent.map(({ node, reason }) => `${node} (${reason})`).join(', ')}`
        );
      },
      otherwise: (last) => failed(`the models could not be compared: ${last}`, 'Compare them with `quorate verify`.'),
    });
    return said;
  },
};

export const restore: Workflow<ParametersOf<'restore'>> = {
  name: 'restore',
  summary: 'Replaces the model with a snapshot on all members at once, and begins a new timeline.',
  example: { workflow: 'restore', sha256: '', sizeBytes: 1, name: 'FILE' },
  title: ({ name }) => `restore ${name}`,
  outcome: ({ name }) => `${name} is restored`,
  controller: () => null,
  chooseTarget: ({ cluster: name }) => name,
  needs: 'restore',
  worksAlone: true,
  impact: (_parameters, facts) => impactNow(facts),
  diffs: ({ restore: facts }) => (facts?.file.type === 'whole' ? facts.file.diffs : undefined),
  entities: ({ restore: facts }) => {
    const differences = facts?.file.type === 'whole' ? facts.file.differences : [];
    return differences.flatMap(({ kind, names: { added, changed, removed } }) => [
      ...added.map((name) => ({ type: 'created' as const, kind, name })),
      ...changed.map((name) => ({ type: 'updated' as const, kind, name })),
      ...removed.map((name) => ({ type: 'deleted' as const, kind, name })),
    ]);
  },
  checks: [
    ...cluster.settledCluster,
    checks.fileWhole,
    checks.fileHasContent,
    checks.fileOfThisCluster,
    checks.membersReachable,
    checks.restoreUnderstood,
    checks.contentsUnderstood,
    checks.membersDiskSpace,
    checks.whatIsLost,
    checks.routersAffected,
  ],
  steps: [stageFile, pauseWrites, backUpTwice, switchModels, resumeWrites, compactLog],
  verifications: [timelineEverywhere, modelsAgree],
};
