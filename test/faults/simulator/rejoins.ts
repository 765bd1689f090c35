/**
 * An operator removes a member, and joins a blank directory under its id. The old directory keeps running as a separate
 * machine, and receives every message for that id. In production, such a process exits when it sees the status of the
 * new one. Here it does not, so that the Raft core alone must prevent it from doing harm.
 */
import type { ConfChange, Configuration, MembershipChangeType, NodeId } from '../../../node/raft/index.js';
import { generationIn, isRemovedBy } from './checker.js';
import { membershipContext, type SimulatedController } from './controller.js';
import type { Action } from './plan.js';
import type { World } from './world.js';

type RejoinAction = Extract<Action, { type: 'rejoin' }>;

export interface Hands {
  lasting(forMs: number, undo: () => void): void;
  /** Cuts all links between the two groups. Returns a function that restores them. */
  cutBetween(one: readonly SimulatedController[], other: readonly SimulatedController[]): () => void;
  propose(leader: SimulatedController, change: ConfChange): void;
  /** Whether no disk is damaged, so that the cluster can spare a voter. */
  isHealthy(): boolean;
}

const stepMs = 25;

export class Rejoins {
  readonly #world: World;
  readonly #hands: Hands;
  /** Ids that are being joined again. */
  readonly #underWay = new Set<NodeId>();

  constructor(world: World, hands: Hands) {
    this.#world = world;
    this.#hands = hands;
  }

  begin(action: RejoinAction): void {
    const world = this.#world;
    const { voters = [], learners = [], removed = [] } = world.checker.lastConfiguration ?? {};
    const ids = world.log.begun === undefined ? [...voters, ...learners, ...removed] : removed;
    const old = world.byId.get(ids[action.nth % Math.max(1, ids.length)] ?? '');
    if (old === undefined || this.#underWay.has(old.id)) return;
    this.#underWay.add(old.id);
    this.#sendAway(old, action);
    this.#step(old, action);
  }

  #sendAway(old: SimulatedController, { away, awayMs, bystander, nth }: RejoinAction): void {
    const world = this.#world;
    if (awayMs === 0 || !old.isAlive) return;
    if (away === 'down') {
      old.crash('kill');
      world.restartLater(old, awayMs);
    } else if (away === 'paused') {
      old.pause();
      this.#hands.lasting(awayMs, () => old.resume());
    }
    const others = world.controllers.filter((each) => each !== old);
    const apart = [...(away === 'cut off' ? [old] : []), ...(bystander ? others.splice(nth % others.length, 1) : [])];
    this.#hands.lasting(awayMs, this.#hands.cutBetween(apart, others));
  }

  /**
   * Asks the leader for the next membership change. Repeats until the rejoin is done, because any proposal may be lost.
   */
  #step(old: SimulatedController, action: RejoinAction): void {
    const world = this.#world;
    const leader = world.leader();
    const configuration = leader?.disk.model.meta()?.configuration;
    if (!world.isFaulty) return;
    const isLed = leader !== undefined && configuration !== undefined && leader.log === world.log;
    if (isLed && this.#advance(old, leader, configuration, action) === 'done') this.#underWay.delete(old.id);
    else world.queue.schedule(stepMs, () => this.#step(old, action));
  }

  #advance(
    old: SimulatedController,
    leader: SimulatedController,
    configuration: Configuration,
    { leads }: RejoinAction,
  ): 'done' | undefined {
    const { id } = old;
    const { voters, removed } = configuration;
    const change = (type: MembershipChangeType, more?: { readmit: true }): undefined =>
      void this.#hands.propose(leader, {
        changes: [{ type, id, ...more }],
        transition: 'auto',
        context: more && membershipContext([id]),
      });
    if (removed.includes(id))
      return this.#prepare(old, leader, configuration) ? change('addLearner', { readmit: true }) : 'done';
    if (!this.#hands.isHealthy()) return undefined;
    if (!isRemovedBy(configuration, old)) return voters.some((each) => each !== id) ? change('remove') : 'done';
    if (!voters.includes(id)) return (leader.member?.progressOf(id)?.match ?? 0) > 0 ? change('addVoter') : undefined;
    if (leads) {
      this.#world.active = leader;
      leader.member?.transferLeadership(id);
      this.#world.checker.transferAsked(leader.directory);
    }
    return 'done';
  }

  /** Starts the blank directory, unless it runs already. False if the world has no room for another machine. */
  #prepare(old: SimulatedController, leader: SimulatedController, configuration: Configuration): boolean {
    const world = this.#world;
    const generation = generationIn(configuration, old.id) + 1;
    const newest = world.byId.get(old.id);
    if (newest !== undefined && newest.log === leader.log && newest.generation >= generation) return true;
    // Production does not start two blank controllers with one id, so stop one that was waiting to join an earlier log.
    if (newest !== undefined && newest.log !== leader.log && newest.disk.model.meta() === undefined) {
      newest.crash('kill');
      newest.standing = 'refused';
    }
    const blank = world.addController(old.id, generation);
    if (blank === undefined) return false;
    blank.prepare(leader.log);
    if (leader.log.begun !== undefined) world.cover('rejoin: after a recovery');
    if (generation > 1) world.cover('rejoin: a second time');
    if (!old.knowsRemoved) world.cover('rejoin: the old directory does not know of its removal');
    return true;
  }
}
