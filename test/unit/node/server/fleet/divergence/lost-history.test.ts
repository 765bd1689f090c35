/** The evidence that a leader needs for an alarm about lost changes, and how long that alarm stays. */
import test from 'ava';
import type { Position } from '../../../../../../messaging/index.js';
import type { HistoryMark } from '../../../../../../messaging/wire/history-mark.js';
import {
  applyBatch,
  beginTimeline,
  encodeCommand,
  HistoryLookup,
  judgeMark,
  prepareCreate,
  rangesKeptMin,
  rangesSlice,
} from '../../../../../../node/model/index.js';
import { initialConfiguration } from '../../../../../../node/raft/index.js';
import { settleDivergences } from '../../../../../../node/server/cluster/operations/divergence-actions.js';
import type { WorkflowSources } from '../../../../../../node/server/cluster/operations/sources.js';
import { LostHistory, type LostHistoryDeps } from '../../../../../../node/server/fleet/divergence/lost-history.js';
import { type ReportedModel, type RouterService, readerOf } from '../../../../../../node/server/fleet/routers/index.js';
import { refuseLostMark } from '../../../../../../node/server/fleet/routers/verification/mark-check.js';
import {
  epochStepMax,
  type Holding,
  isBeyond,
  objectionOf,
} from '../../../../../../node/server/fleet/routers/verification/objections.js';
import { Alarms } from '../../../../../../node/server/publish/alarms.js';
import { fakeContext, type Given } from '../../../../../support/context.js';
import { MemoryModelStore } from '../../../../../support/memory-model-store.js';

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

/** A real state machine with fake routers. Two clusters that make the same writes are copies of each other. */
class Cluster {
  readonly model = new MemoryModelStore();
  readonly told: string[] = [];
  leadership = 'first';
  claims: readonly ReportedModel[] = [];
  duringBarrier = (): unknown => undefined;
  #now = 0;
  readonly #clock = { now: () => this.#now, monotonicMs: () => this.#now, after: never, every: never };
  readonly #routers = {
    positions: () => this.claims,
    objections: () =>
      this.claims.flatMap((each) => objectionOf({ ...holding(each.id, null), ...each }, own, this.position) ?? []),
    summaries: () => [],
    routers: () => [],
    askReports: () => undefined,
    generationOf: () => 1,
    reload: (id) => void this.told.push(`reload ${id}`),
    settle: (id) => void this.told.push(`settle ${id}`),
  } satisfies Partial<RouterService>;
  readonly #parts: Given<LostHistoryDeps> = {
    routers: () => this.#routers as unknown as RouterService,
    mustWait: () => false,
    mayRecord: () => true,
    replica: {
      leadership: () => ({ role: 'leader', term: 1, leader: 'n1' }),
      read: (done) => {
        this.duringBarrier();
        done(null);
      },
      propose: (data, done) => {
        for (const outcome of this.#apply(data)) done({ ok: true, entry: { index: outcome.index, term: 1, outcome } });
      },
    },
  };

  constructor() {
    const configuration = initialConfiguration(['n1']);
    this.model.putMeta(beginTimeline(undefined, { ...at(0), clusterId: own.clusterId, term: 1, configuration }));
    this.model.putRecord('gate', 'history-ids', { version: 9, index: 0, at: 0 });
  }

  get position(): Position {
    return readerOf(this.model).position() ?? at(0);
  }

  /** Makes one change under each leadership, and returns the claim of a router that has them all. */
  write(...leaderships: readonly string[]): ReportedModel & { readonly history: HistoryMark } {
    for (const leadership of leaderships) {
      this.leadership = leadership;
      const name = `s${this.model.meta()?.position.index}`;
      const stamp = { requestId: name, at: 0, by: 'ann', leadership };
      this.#apply(encodeCommand(prepareCreate({ kind: 'service', name, tags: {}, spec: {} }, stamp)));
    }
    const { position } = this;
    const history = new HistoryLookup(this.model).at(position.index);
    if (history === undefined) throw new Error('the change has no mark');
    return { id: 'edge', position, history, kept: [], generation: 1, isInherited: false };
  }

  beginTimeline(): void {
    this.#apply(encodeCommand({ type: 'timeline.continue', timeline: at(0, 2).timeline, lostHistory: null }));
  }

  adopt(): Promise<void> {
    return settleDivergences({ ...this.#parts, storage: { model: this.model } } as unknown as WorkflowSources);
  }

  /** Runs one check of these routers on a leader without any memory, and returns its alarms. */
  async look(...claims: readonly ReportedModel[]): Promise<readonly string[]> {
    this.claims = claims;
    const alarms = new Alarms(this.#clock, () => undefined);
    const state = { leadershipId: () => this.leadership };
    const context = fakeContext({ clock: this.#clock, alarms, state, storage: { model: this.model } });
    const history = new LostHistory(context, this.#parts as LostHistoryDeps);
    history.start();
    this.#now += 10_000;
    await history.look();
    return alarms.list().map(({ code }) => code);
  }

  #apply(data: Uint8Array) {
    const index = (this.model.meta()?.position.index ?? 0) + 1;
    return applyBatch(this.model, [{ type: 'normal', term: 1, index, data }]);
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

test('each change has the mark of its leadership, and the first one also names the change before it', (t) => {
  const cluster = new Cluster();
  const [a1, a2, b3] = ['a', 'a', 'b'].map((leadership) => cluster.write(leadership).history);
  const lookup = new HistoryLookup(cluster.model);
  t.deepEqual(
    [0, 1, 2, 3].map((index) => lookup.ofChange(index)),
    [{}, { history: a1 }, { history: a2 }, { history: b3, previousHistory: a2 }],
  );
  cluster.beginTimeline();
  t.is(new Set([a1, a2, b3, cluster.write('b').history].map((mark) => mark?.id)).size, 3);
  t.deepEqual(new HistoryLookup(cluster.model).at(4), b3);
});

for (const lost of ['a', 'b'])
  for (const [when, later] of Object.entries<(cluster: Cluster) => unknown>({
    'at once': () => undefined,
    'after its index is used again': (cluster) => cluster.write('new', 'new', 'new'),
    'after a new timeline': (cluster) => cluster.beginTimeline(),
  }))
    test(`${lost === 'a' ? 'an index beyond a finished range' : 'an unknown id'} proves a loss ${when}`, async (t) => {
      const cluster = new Cluster();
      const sound = { ...cluster.write('a'), id: 'sound' };
      cluster.leadership = 'new';
      later(cluster);
      t.deepEqual(await cluster.look(sound), []);
      t.deepEqual(await cluster.look(sound, new Cluster().write('a', lost)), ['history-lost']);
      t.deepEqual(cluster.told, cluster.position.timeline.epoch === 1 ? ['reload edge'] : []);
      t.deepEqual(await cluster.look(), ['history-lost'], 'the router and the leader are gone');
      await cluster.adopt();
      t.deepEqual(await cluster.look(), []);
      t.deepEqual(await cluster.look(new Cluster().write('a', lost, lost)), ['history-lost'], 'a further change');
    });

test('routers that stay ahead of a slow leader prove nothing, with or without a mark', async (t) => {
  const [leader, follower] = [new Cluster(), new Cluster()];
  const both = (claim: ReportedModel) => [claim, { ...claim, id: 'older', history: undefined }];
  leader.duringBarrier = () => {
    leader.write('a');
    leader.claims = both(follower.write('a'));
  };
  t.deepEqual([await leader.look(...both(follower.write('a'))), leader.told], [[], []]);
  t.false((await leader.look(follower.write('a', 'a'))).includes('history-lost'), 'ahead within the current range');
});

test('a member that lags refuses a mark only after a read barrier', async (t) => {
  const member = new Cluster();
  const { history } = new Cluster().write('a');
  const ask = (barrier: () => unknown) =>
    refuseLostMark({ model: readerOf(member.model), readBarrier: async () => void (await barrier()) }, history);
  await t.throwsAsync(
    ask(() => Promise.reject(new Error('no leader'))),
    { code: 'behind' },
  );
  await t.throwsAsync(
    ask(() => undefined),
    { code: 'snapshot-required' },
  );
  await t.notThrowsAsync(ask(() => member.write('a')));
});

test('older routers that are ahead are not reloaded, and their alarm outlasts later writes and timelines', async (t) => {
  const cluster = new Cluster();
  const older = ['r1', 'r2'].map((id) => ({ id, position: at(2), generation: 1, isInherited: true }));
  t.deepEqual(await cluster.look(...older), ['routers-not-following']);
  cluster.write('a', 'a', 'a');
  cluster.beginTimeline();
  t.deepEqual([await cluster.look(...older), cluster.told], [['routers-not-following'], []]);
  await cluster.adopt();
  t.deepEqual(await cluster.look(), []);
});

test('a kept file raises its alarm in a cluster that has no record of it, until an operator settles it', async (t) => {
  const cluster = new Cluster();
  const claim = cluster.write('a');
  const kept = [
    { file: 'one', reason: 'lost', history: new Cluster().write('b').history },
    { file: 'two', reason: 'differs', history: claim.history },
  ] as const;
  t.deepEqual(await cluster.look({ ...claim, kept }), ['history-lost', 'router-differs']);
  const before = cluster.model.meta()?.position;
  await cluster.look({ ...claim, kept });
  t.deepEqual(cluster.model.meta()?.position, before, 'a finding is committed once');
  await cluster.adopt();
  t.deepEqual([await cluster.look({ ...claim, kept }), cluster.told], [[], ['settle edge', 'settle edge']]);
});

test('pruning the ranges neither fakes a loss nor ends the alarm about one', async (t) => {
  const cluster = new Cluster();
  const old = cluster.write('a');
  cluster.write(...Array.from({ length: rangesKeptMin + rangesSlice }, (_, term) => String(term)));
  t.is(cluster.model.records('historyRange').length, rangesKeptMin);
  t.is(judgeMark(cluster.model, old.history), 'pruned');
  t.deepEqual(await cluster.look(old), []);
  const kept = [{ file: 'one', reason: 'lost', history: new Cluster().write('b').history }] as const;
  await cluster.look({ ...old, kept });
  t.deepEqual(await cluster.look(), ['history-lost']);
});
