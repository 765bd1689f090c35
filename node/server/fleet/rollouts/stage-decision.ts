/**
 * Decides the current stage of a rollout by the rules in docs/reference/rollouts.md. Pure. `router-state.ts` has
 * already applied rule 1, and has given each router its state.
 */
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import { toleratedAmong } from '../../../../messaging/rules/rollout-policy/settings.js';
import { backgroundIn } from './background.js';
import { isCutOff } from './cut-off.js';
import { isReady } from './router-state.js';
import {
  confirms,
  type GivenRouter,
  isAsBefore,
  isUndecided,
  isWorse,
  type LaterRouter,
  type Router,
  type StageDecision,
  type StageFacts,
  wholeChange,
} from './stage-state.js';
import { undoOrHalt } from './undo-decision.js';

/** A fix may fail on a router with a fault of its own. But a change that heals none must not pass through them all. */
const troubledRoundsMax = 3;

/** What the routers of the stages so far have shown. */
interface Evidence {
  /** The routers that are not excused, and the good ones among them. */
  readonly judged: readonly GivenRouter[];
  readonly good: readonly GivenRouter[];
  readonly untestedOf: (router: Router) => readonly string[];
  /** The subjects that a good router has rendered to the same files as before. */
  readonly rendered: ReadonlySet<string>;
  /** The untested subjects for which the stage needs evidence, and the routers of later stages that will get them. */
  readonly open: readonly string[];
  readonly users: readonly LaterRouter[];
  /**
   * The untested subjects that only a rule without `health` has loaded. That is not enough evidence to give them to more
   * routers.
   */
  readonly unchecked: readonly string[];
}

/** The first rule that returns a decision ends the search. Each failure goes through rule 5, `undoOrHalt`. */
export function decideStage(all: StageFacts): StageDecision {
  const facts = withoutBackground(all);
  const evidence = evidenceIn(facts);
  return (
    // Rule 2: each router has one state.
    chargeWorseRouters(facts, evidence) ??
    awaitUndecidedRouters(evidence) ??
    awaitCutOffRouters(facts) ??
    stopRefutedData(facts, evidence) ??
    // Rule 8: no stage passes while another rollout has harmed one of its routers.
    awaitHarmOfOthers(facts) ??
    // Rule 9: a stage waits until each online router has had its window.
    awaitWindows(facts, ({ state }) => state.type === 'waiting') ??
    // Rule 3: ready routers go first.
    addCanaries(facts, evidence) ??
    // Rule 4: a stage passes on evidence.
    awaitPossibleCanaries(facts, evidence) ??
    chargeRefusalsOfUnseenData(facts, evidence) ??
    awaitOfflineCanaries(facts, evidence) ??
    requireHealthCheck(facts, evidence) ??
    requireGoodRouter(facts, evidence) ??
    limitUntriedRouters(facts, evidence) ??
    pass(evidence)
  );
}

/** Background routers are like those that are as ill as before: they neither fail a stage nor confirm it. */
function withoutBackground(facts: StageFacts): StageFacts {
  const background = new Set(backgroundIn(facts));
  const state = { type: 'as before', by: 'health' } as const;
  return { ...facts, given: facts.given.map((each) => (background.has(each) ? { ...each, state } : each)) };
}

function evidenceIn(facts: StageFacts): Evidence {
  const judged = facts.given.filter(({ isExcused }) => !isExcused);
  const good = judged.filter(confirms);
  const tested = new Set(good.flatMap(({ tests }) => tests));
  const rendered = new Set(good.flatMap(({ renders }) => renders));
  const untestedOf = ({ subjects }: Router) => subjects.filter((each) => !tested.has(each));
  const open = openSubjects(facts, untestedOf).filter((each) => !tested.has(each));
  const users = usersOf(open, facts.later);
  const loaded = new Set(judged.flatMap(({ unchecked = [] }) => unchecked));
  // Data that no further router gets needs no evidence of its own, but the change as a whole does.
  const spreading = new Set([
    ...(facts.stage === 1 ? [wholeChange] : []),
    ...users.flatMap(({ subjects }) => subjects),
  ]);
  const unchecked = [...new Set(open)].filter((each) => loaded.has(each) && spreading.has(each));
  return { judged, good, untestedOf, rendered, open, users, unchecked };
}

function chargeWorseRouters(facts: StageFacts, { judged }: Evidence): StageDecision | undefined {
  const worse = judged.filter((each) => isWorse(each) || (facts.isOverdue && isUndecided(each)));
  return worse.length > 0 ? excuseOrFail(worse, facts) : undefined;
}

function awaitUndecidedRouters({ judged }: Evidence): StageDecision | undefined {
  return judged.some(isUndecided) ? { type: 'wait' } : undefined;
}

function awaitCutOffRouters(facts: StageFacts): StageDecision | undefined {
  return isCutOff(facts) ? waitOrFail(facts) : undefined;
}

/**
 * Fails if only excused routers have tried something that further routers would get.
 *
 * Example: with a tolerance of 1, `a` rejects the config `web`, and `b` is good, but gets only the config `dns`. The
 * tolerance excuses `a`. Yet all that is known of `web` is a failure, so it must not reach the next stage.
 */
function stopRefutedData(facts: StageFacts, { untestedOf }: Evidence): StageDecision | undefined {
  const refuted = facts.given.filter(({ isExcused }) => isExcused).flatMap(untestedOf);
  const isRefuted = usersOf(refuted, facts.later).length > 0 || (facts.stage === 1 && refuted.includes(wholeChange));
  return isRefuted ? undoOrHalt([], facts) : undefined;
}

function awaitHarmOfOthers({ harmedByOthers = [], isOverdue }: StageFacts): StageDecision | undefined {
  if (harmedByOthers.length === 0) return undefined;
  return isOverdue
    ? { type: 'fail', routers: [], spared: [], isProvisional: false, isForeign: true }
    : { type: 'wait' };
}

function awaitWindows(facts: StageFacts, isAwaited: (router: GivenRouter) => boolean): StageDecision | undefined {
  const judged = facts.given.filter(({ isExcused }) => !isExcused);
  const routers = idsOf(judged.filter(isAwaited));
  const hasChanged = ({ stage, state }: GivenRouter) =>
    stage === facts.stage && state.type !== 'waiting' && state.type !== 'offline';
  return routers.length > 0 ? { type: 'window', routers, bakesFirst: judged.some(hasChanged) } : undefined;
}

/**
 * Waits for missing evidence. A router that is offline before its window opens is not late, and may still provide the evidence.
 */
function awaitEvidence(facts: StageFacts): StageDecision {
  return awaitWindows(facts, ({ waitsOffline }) => waitsOffline === true) ?? waitOrFail(facts);
}

function addCanaries(facts: StageFacts, evidence: Evidence): StageDecision | undefined {
  const routers = nextCanaries(evidence, facts);
  return routers.length > 0 ? { type: 'add', routers, bakesFirst: facts.given.some(hasJustChanged(facts)) } : undefined;
}

/** A new leader may not have heard yet from a router that could test the rest. */
function awaitPossibleCanaries(facts: StageFacts, { users }: Evidence): StageDecision | undefined {
  return users.some(({ presence }) => presence === 'unknown') ? waitOrFail(facts) : undefined;
}

/** A router that has tried the change without confirming it ends this wait, so that the stage is decided by the later rules. */
function awaitOfflineCanaries(facts: StageFacts, { judged, users, unchecked }: Evidence): StageDecision | undefined {
  const own = judged.filter(({ stage }) => stage === facts.stage);
  const routers = idsOf(users.filter(({ presence }) => presence === 'offline'));
  if (!facts.isOpen || routers.length === 0 || unchecked.length > 0 || own.some((each) => isAsBefore(each)))
    return undefined;
  return { type: 'offline', routers, bakesFirst: own.some(hasJustChanged(facts)) };
}

/**
 * A troubled router that does not run the change counts after all if no other router has taken its data, or is left to
 * try it. Its earlier fault may explain the refusal, but the data is then untested, and runs nowhere.
 */
function chargeRefusalsOfUnseenData(facts: StageFacts, evidence: Evidence): StageDecision | undefined {
  const { judged, good, untestedOf, rendered } = evidence;
  const hasUnseenData = (router: Router) => untestedOf(router).some((each) => !rendered.has(each));
  // Without a good router, `requireGoodRouter` gives the unhealthy ones the whole timeout to recover.
  const isRefusing = (router: GivenRouter): boolean =>
    isAsBefore(router, 'rejection') || (good.length > 0 && isAsBefore(router) && router.lacksChange === true);
  const rejecting = judged.filter((each) => isRefusing(each) && hasUnseenData(each));
  return rejecting.length > 0 ? excuseOrFail(rejecting, facts) : undefined;
}

/**
 * Fails the stage if a subject was tried only without a health check. Waits instead if a router with a check may still return
 * or recover.
 */
function requireHealthCheck(facts: StageFacts, { judged, users, unchecked }: Evidence): StageDecision | undefined {
  if (unchecked.length === 0) return undefined;
  const checkable = new Set([...judged, ...users].flatMap(checksOf));
  const decision = unchecked.every((each) => checkable.has(each)) ? awaitEvidence(facts) : undoOrHalt([], facts);
  return decision.type === 'fail' ? { ...decision, unchecked } : decision;
}

const checksOf = ({ subjects, checks = subjects }: Router): readonly string[] => checks;

/** A good program does not vouch for the change of another program, which no router has shown to work. */
function requireGoodRouter(
  facts: StageFacts,
  { good, users, untestedOf, rendered }: Evidence,
): StageDecision | undefined {
  const isEnough = (router: GivenRouter) =>
    !router.isPartlyGood || untestedOf(router).every((each) => rendered.has(each));
  return !good.some(isEnough) && facts.given.length + users.length > 0 ? awaitEvidence(facts) : undefined;
}

/** Nobody is left to try the rest. Data that has left a router's files as they were is no reason to stop. */
function limitUntriedRouters(facts: StageFacts, { open, rendered, users }: Evidence): StageDecision | undefined {
  const unable = usersOf(
    open.filter((each) => !rendered.has(each)),
    users.filter(({ presence, isHealthy }) => presence === 'offline' || isHealthy === false),
  );
  return unable.length > facts.untriedMax ? awaitEvidence(facts) : undefined;
}

function pass({ users }: Evidence): StageDecision {
  return { type: 'pass', untried: idsOf(users.filter(({ presence }) => presence === 'offline')) };
}

function waitOrFail(facts: StageFacts): StageDecision {
  return facts.isOverdue ? undoOrHalt([], facts) : { type: 'wait' };
}

/**
 * Applies the tolerance. The last router that could confirm the change is never excused.
 *
 * Example: the stages so far have 105 routers, of which 5 were offline, so 2% tolerates two. If one was excused in an
 * earlier stage, one more failure is excused, and two more fail the stage.
 */
function excuseOrFail(failed: readonly GivenRouter[], facts: StageFacts): StageDecision {
  const reached = facts.given.filter(({ state, isExcused }) => isExcused || state.type !== 'offline');
  const count = failed.length + reached.filter(({ isExcused }) => isExcused).length;
  const remaining = reached.filter((each) => !each.isExcused && !isAsBefore(each));
  const isLast = remaining.length === failed.filter((each) => !isAsBefore(each)).length;
  const isTolerated = count <= toleratedAmong(reached.length, facts.tolerate) && !isLast;
  return isTolerated ? { type: 'excuse', routers: idsOf(failed) } : undoOrHalt(failed, facts);
}

/** The subjects for which the stage needs evidence. */
function openSubjects(facts: StageFacts, untestedOf: (router: Router) => readonly string[]): readonly string[] {
  if (facts.hasPassed) return [];
  const current = facts.given.filter(({ stage }) => stage === facts.stage);
  const present = current.filter(({ state }) => state.type !== 'offline');
  const own = present.flatMap(untestedOf);
  if (facts.isOpen) {
    const subjects = facts.later.flatMap((router) => [...new Set(untestedOf(router))]);
    const spreading = [...Map.groupBy(subjects, (each) => each)].filter(([, all]) => all.length > facts.firstSize);
    return [wholeChange, ...own, ...spreading.map(([subject]) => subject)];
  }
  if (!facts.hasLostCanary && present.length === current.length) return own;
  // What a missing router was to test needs another canary if its next stage is larger than the first.
  const uses = facts.later.flatMap((router) => untestedOf(router).map((subject) => ({ subject, stage: router.stage })));
  const orphaned = [...Map.groupBy(uses, ({ subject }) => subject)].flatMap(([subject, all]) =>
    all[facts.firstSize]?.stage === all[0]?.stage ? subject : [],
  );
  return [wholeChange, ...own, ...orphaned];
}

/**
 * Chooses the next canaries: ready routers first, and then routers whose faults are in other programs. Routers without a health
 * check are chosen last, to show whether their files change, and only until one of them has loaded new files.
 */
function nextCanaries(
  { users, open, unchecked }: Evidence,
  { stage, given, roundSize }: StageFacts,
): readonly string[] {
  const present = users
    .filter(({ presence }) => presence === 'able')
    .sort((one, other) => (one.opensAt ?? 0) - (other.opensAt ?? 0));
  const wanted = new Set(unchecked.length > 0 ? unchecked : open);
  const checking = present.filter((router) => checksOf(router).some((each) => wanted.has(each)));
  const able = checking.length > 0 || unchecked.length > 0 ? checking : present;
  const whole = able.filter(({ condition }) => isReady(condition));
  const ready = whole.length > 0 ? whole : able.filter(({ readyFor }) => readyFor?.some((each) => open.includes(each)));
  const tried = given.filter((each) => each.stage === stage && isAsBefore(each));
  const chosen = ready.length > 0 || tried.length >= troubledRoundsMax * roundSize ? ready : able;
  // Routers of different stages may be each other's redundancy, so they do not go together.
  return idsOf(chosen.filter((each) => each.stage === chosen[0]?.stage).slice(0, roundSize));
}

function hasJustChanged({ latest }: StageFacts): (router: GivenRouter) => boolean {
  const ids = new Set(latest);
  return (router) =>
    ids.has(router.id) &&
    (router.isExcused ||
      isAsBefore(router) ||
      (router.state.type === 'good' && router.tests.length + (router.unchecked?.length ?? 0) > 0));
}

function usersOf(subjects: readonly string[], routers: readonly LaterRouter[]): readonly LaterRouter[] {
  const wanted = new Set(subjects);
  return wanted.size === 0 ? [] : routers.filter((each) => each.subjects.some((subject) => wanted.has(subject)));
}
