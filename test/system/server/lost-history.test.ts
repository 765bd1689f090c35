/** What the leader does about routers that hold another model, and the evidence that it needs for a new timeline. */
import test from 'ava';
import type { Position } from '../../../messaging/index.js';
import { decodeCommand, type ModelMeta } from '../../../node/model/index.js';
import { initialConfiguration } from '../../../node/raft/index.js';
import { DivergedRouters } from '../../../node/server/leader/diverged-routers.js';
import { LostHistory, type LostHistoryParts, witnessesOfLoss } from '../../../node/server/leader/lost-history.js';
import { createLog } from '../../../node/server/log/index.js';
import { Alarms } from '../../../node/server/publish/alarms.js';
import type { RouterService } from '../../../node/server/routers/index.js';
import { epochStepMax, type Holding, isBeyond, objectionOf } from '../../../node/server/routers/objections.js';
import { nodeStatus } from '../../core/workflows/world.js';
import { fakeContext, type Given } from '../../support/context.js';
import { MemoryModelStore } from '../../support/memory-model-store.js';

const hourMs = 3_600_000;
const own = { clusterId: 'ours', succeeds: ['adopted'] };
const never = () => () => undefined;

const at = (index: number, epoch = 1, id = `t${epoch}`): Position => ({
  timeline: { id, epoch },
  indexType: 'raft',
  index,
});

const holding = (id: string, position: Position | null, clusterId: string | null = 'ours'): Holding => ({
  id,
  clusterId,
  position,
  endpoints: position,
  entities: 20,
});

/** A cluster of three at index 10, whose leader changes between checks. */
class Cluster {
  now = 0;
  holdings: readonly Holding[] = [];
  copies: readonly string[] = [];
  mustWait = false;
  readonly model = new MemoryModelStore();
  readonly #clock = { now: () => this.now, monotonicMs: () => this.now, after: never, every: never };
  /** The codes of log lines and the types of cluster events. */
  readonly reported: string[] = [];
  readonly #outlets = {
    log: createLog({ clock: this.#clock, write: (line) => void this.reported.push(JSON.parse(line).code) }),
    events: { alarm: () => undefined, cluster: (type: string) => void this.reported.push(type) },
  };
  readonly #alarms = new Alarms(this.#clock, () => undefined, this.#outlets);
  #meta: ModelMeta = {
    clusterId: own.clusterId,
    logTimeline: at(10).timeline,
    position: at(10),
    term: 1,
    configuration: initialConfiguration(['n1', 'n2', 'n3']),
    lastChangeIndex: 10,
    membersIndex: 1,
    journalStart: 1,
  };

  constructor({ isGated = true } = {}) {
    this.model.putMeta(this.#meta);
    if (isGated) this.model.putRecord('gate', 'lasting-journal', { version: 5, index: 1, at: 0 });
  }

  get position(): Position {
    return this.#meta.position;
  }

  /** Runs one check on a new leader. Returns the resulting epoch, followed by the alarms. */
  async look(): Promise<readonly (number | string)[]> {
    const routers = {
      positions: () => [],
      objections: () => this.holdings.flatMap((each) => objectionOf(each, own, this.position) ?? []),
    } satisfies Partial<RouterService>;
    const context = fakeContext({
      clock: this.#clock,
      alarms: this.#alarms,
      ...this.#outlets,
      storage: { model: this.model },
      state: { timeline: () => this.position.timeline },
    });
    const statusOf = (node: string) => ({
      ...nodeStatus(node, 'member', null),
      position: this.position,
      copied: this.copies.includes(node),
    });
    const parts: Given<LostHistoryParts> = {
      routers: () => routers as unknown as RouterService,
      board: { get: (node) => ({ status: statusOf(node), heardAtMs: 0, strays: 0, strayAtMs: 0 }) },
      mustWait: () => this.mustWait,
      replica: {
        read: (done) => done(null),
        propose: (data, done) => {
          const command = decodeCommand(data);
          if (command.type !== 'timeline.continue') throw new Error(`${command.type} erases the journal`);
          const { timeline, lostHistory } = command;
          this.#meta = { ...this.#meta, position: { ...at(10), timeline }, lostHistory: lostHistory ?? undefined };
          this.model.putMeta(this.#meta);
          done({ ok: true, entry: { index: 10, term: 1, outcome: { type: 'timeline', index: 10, timeline } } });
        },
      },
    };
    const history = new LostHistory(context, parts as LostHistoryParts);
    history.start();
    this.now += 10_000;
    await history.look();
    return [this.position.timeline.epoch, ...this.#alarms.list().map(({ code }) => code)];
  }
}

test("a position is beyond the cluster's history if it is past its end, or on a rival or later timeline", (t) => {
  t.false(isBeyond(at(10), at(10)));
  t.true(isBeyond(at(11), at(10)), 'further than its end');
  t.true(isBeyond(at(5, 1, 'other'), at(10)), 'another history of the same epoch');
  t.true(isBeyond(at(5, 5), at(10)), 'a later one');
  t.false(isBeyond(at(500, 1), at(10, 2)), 'an earlier one: the router is coming over');
  t.false(isBeyond(at(5, 2 + epochStepMax), at(10)), 'a claim that would use up the numbers');
});

test('a router objects if it is ahead of the cluster, on another timeline, or from another cluster', (t) => {
  const reasonOf = (given: Holding) => objectionOf(given, own, at(10, 2))?.reason;
  t.is(reasonOf(holding('r', at(10, 2))), undefined);
  t.is(reasonOf(holding('r', null, null)), undefined, 'a new router');
  t.is(reasonOf(holding('r', at(11, 2))), 'ahead');
  t.is(reasonOf(holding('r', at(5, 1), 'other')), 'other-cluster', 'whatever its epoch');
  t.is(reasonOf(holding('r', at(5, 1), 'adopted')), undefined);
  t.is(reasonOf(holding('r', at(5, 2, 'twin'), null)), 'other-timeline', 'an older router names no cluster');
  t.is(reasonOf({ ...holding('r', null), endpoints: at(1, 3) }), 'other-timeline', 'after its restart');
  t.is(reasonOf({ ...holding('r', null), endpoints: at(12, 2) }), undefined, 'members changed after the last write');
});

test('a lost history is logged once by each leader, and published only by the one that began the timeline', async (t) => {
  const cluster = new Cluster();
  cluster.holdings = [holding('a', at(20)), holding('b', at(20))];
  await cluster.look();
  t.deepEqual(cluster.reported.splice(0), ['history-lost', 'model.restored']);
  await cluster.look();
  t.deepEqual(cluster.reported, ['history-lost']);
});

const kept = [1, 'routers-not-following'];
const evidence: readonly (readonly [string, readonly Holding[], readonly string[], readonly (number | string)[]])[] = [
  ['one router that is ahead', [holding('a', at(20))], [], kept],
  ['one router, and a minority of copies', [holding('a', at(20))], ['n1'], kept],
  ['one router, and a majority of copies', [holding('a', at(20))], ['n1', 'n3'], [2, 'history-lost']],
  ['two routers that are ahead', [holding('a', at(20)), holding('b', at(11), null)], [], [2, 'history-lost']],
  ['two routers on a later timeline', [holding('a', at(5, 7)), holding('b', at(5, 7))], [], kept],
  ['a router on a later timeline, and copies', [holding('a', at(5, 7))], ['n1', 'n2'], [8, 'history-lost']],
  ['older routers on another timeline', ['a', 'b'].map((id) => holding(id, at(5, 7), null)), ['n1', 'n2'], kept],
  ['routers of another cluster', ['a', 'b'].map((id) => holding(id, at(50, 1, 'x'), 'other')), ['n1', 'n2'], kept],
];

for (const [what, holdings, copies, expected] of evidence) {
  test(`${what}: ${expected === kept ? 'the model is kept' : 'a timeline begins'}`, async (t) => {
    t.deepEqual(await Object.assign(new Cluster(), { holdings, copies }).look(), expected);
  });
}

test('differing models are evidence of lost history only from two routers that held them before this leader saw them', (t) => {
  const witnesses = (...inherited: readonly boolean[]) => {
    const differing = inherited.map((isInherited, id) => ({ id: `r${id}`, position: at(5), isInherited }));
    return witnessesOfLoss({ clusterId: 'ours', isCopied: false, objections: [], differing }).length;
  };
  t.deepEqual([witnesses(true), witnesses(true, false, false), witnesses(true, true)], [0, 0, 2]);
});

test('no new timeline begins while the leader must wait, or before the gate lasting-journal is raised', async (t) => {
  const holdings = [holding('a', at(20)), holding('b', at(20))];
  t.deepEqual(await Object.assign(new Cluster(), { holdings, mustWait: true }).look(), kept);
  t.deepEqual(await Object.assign(new Cluster({ isGated: false }), { holdings }).look(), kept);
});

test('routers that are ahead cause at most one new timeline a day, even across changes of leader', async (t) => {
  const cluster = new Cluster();
  const claimMore = () => {
    cluster.holdings = ['a', 'b'].map((id) => holding(id, { ...cluster.position, index: 1_000 }));
    return cluster.look();
  };
  t.deepEqual(await claimMore(), [2, 'history-lost']);
  cluster.now += 23 * hourMs;
  t.deepEqual(await claimMore(), [2, 'history-lost', 'routers-not-following']);
  cluster.now += 2 * hourMs;
  t.deepEqual(await claimMore(), [3, 'history-lost']);
});

test('a router whose model differs is told to reload once a minute, and an alarm names it if that does not help', (t) => {
  const told: string[] = [];
  const alarms = new Alarms({ now: () => 0, monotonicMs: () => 0, after: never, every: never }, () => undefined);
  const routers = () => ({ reload: (id: string) => void told.push(id) });
  const diverged = new DivergedRouters(fakeContext({ alarms }), { routers });
  const messages = () => alarms.list().map(({ message }) => message);
  t.true(diverged.reload(['old', 'new'], 0));
  diverged.reload(['old', 'new'], 500);
  t.deepEqual([told, messages()], [['old', 'new'], []]);
  t.false(diverged.reload(['old'], 20_000));
  t.deepEqual(messages(), ['router old has entities that differ from the model, and did not reload']);
  diverged.reload(['old'], 61_000);
  diverged.reload([], 62_000);
  t.deepEqual([told, messages()], [['old', 'new', 'old'], []]);
});
