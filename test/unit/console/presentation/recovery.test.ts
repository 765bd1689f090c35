/** Tests how to decide whether the quorum is lost, and which survivor to recover. */
import test from 'ava';
import { mayBeLost } from '../../../../console/presentation/recovery.js';
import { viewOfRecovery } from '../../../../messaging/rules/operations/recovery.js';
import type { Timeline } from '../../../../messaging/wire/position.js';
import type { NodeState, NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { missingView } from '../../../../node/server/fleet/routers/presence/router-views.js';
import { nodeStatus } from '../../../core/workflows/world.js';

interface Holding {
  readonly lastTerm?: number;
  readonly lastIndex?: number;
  readonly commit?: number;
  readonly leader?: string | null;
  readonly voters?: readonly string[];
  readonly votersOutgoing?: readonly string[];
  readonly learners?: readonly string[];
  readonly logTimeline?: Timeline;
  readonly state?: NodeState;
  readonly clusterId?: string;
  readonly logDamaged?: boolean;
}

const five = ['n1', 'n2', 'n3', 'n4', 'n5'];

function holding(node: string, held: Holding = {}): NodeStatus {
  const { lastTerm = 3, lastIndex = 10, commit = lastIndex, leader = null, voters = five } = held;
  const { votersOutgoing = [], learners = [], logTimeline = { id: 'one', epoch: 1 }, clusterId = 'cluster-one' } = held;
  const raft: NodeStatus['raft'] = {
    role: 'follower',
    term: 7,
    leader,
    firstIndex: 1,
    lastIndex,
    lastTerm,
    commit,
    applied: commit,
    configuration: {
      voters: [...voters],
      votersOutgoing: [...votersOutgoing],
      learners: [...learners],
      learnersNext: [],
    },
    progress: [],
    transferringTo: null,
    hasQuorum: leader !== null,
  };
  const alarms: NodeStatus['alarms'] =
    held.logDamaged === true
      ? [{ code: 'log-damaged', severity: 'warning', message: 'dropped', remedy: 'none', since: 0 }]
      : [];
  return { ...nodeStatus(node, held.state ?? 'member', raft), clusterId, logTimeline, alarms };
}

const order = (...statuses: readonly NodeStatus[]) => viewOfRecovery(statuses).survivors.map(({ node }) => node);

test('survivors are ranked by last term and then by log length, as in an election', (t) => {
  t.deepEqual(order(holding('n1', { lastTerm: 3, lastIndex: 99 }), holding('n2', { lastTerm: 4, lastIndex: 10 })), [
    'n2',
    'n1',
  ]);
  t.deepEqual(order(holding('n1', { lastIndex: 10 }), holding('n2', { lastIndex: 11, commit: 1 })), ['n2', 'n1']);
  t.deepEqual(order(holding('n2'), holding('n1')), ['n1', 'n2'], 'equal ones by their ids');
});

test('a learner is recommended for recovery only if its log is newer than that of every surviving voter', (t) => {
  const learners = ['n6'];
  const view = viewOfRecovery([holding('n6', { lastIndex: 20, learners }), holding('n2', { learners })]);
  t.deepEqual(
    view.survivors.map(({ node, membership }) => [node, membership]),
    [
      ['n6', 'learner'],
      ['n2', 'voter'],
    ],
  );
  t.is(view.recommended, 'n6');
  t.is(viewOfRecovery([holding('n6', { learners }), holding('n2', { learners })]).recommended, 'n2');
});

test('a removed member with a longer log is recommended, and the report says how many entries the others lack', (t) => {
  // n1 leads and dies, n2 was removed, and n3 is behind because its disk was full.
  const figures = { lastTerm: 2, lastChangeAt: 5_000, voters: ['n1', 'n3'] };
  const three = { voters: ['n1', 'n2', 'n3'], lastTerm: 2 };
  const n1 = { ...figures, node: 'n1', lastIndex: 270, commit: 266, entities: 200, heardAt: 9_000 };
  const n2 = {
    ...holding('n2', { state: 'removed' }),
    raft: null,
    held: { ...figures, lastIndex: 266, commit: 266, entities: 200 },
  };
  const n3 = {
    ...holding('n3', { ...three, lastIndex: 173 }),
    held: { ...figures, lastIndex: 173, commit: 173, entities: 112 },
    silent: [n1],
  };
  const view = viewOfRecovery([n2, n3]);
  t.is(view.obstacle, null, 'who was removed does not vote');
  t.is(view.recommended, 'n2');
  t.deepEqual(view.missing, ['n1']);
  t.deepEqual(
    view.survivors.map(({ node, removed, entities, lacks }) => [node, removed, entities, lacks]),
    [
      ['n2', true, 200, 0],
      ['n3', false, 112, 93],
    ],
  );
  const [removed, voter] = view.survivors;
  const [first = ''] = voter === undefined ? [] : mayBeLost(view, voter, 69_000);
  t.regex(first, /only on n1 and n2 are lost. n2 holds 93 committed entries more, and 200 entities in all/);
  t.regex(first, /n1, last seen 60 s ago, held 93 committed entries more/);
  t.regex(removed === undefined ? '' : (mayBeLost(view, removed).at(-1) ?? ''), /^n2 was removed from the cluster/);
  // A controller that a recovery left behind reports no log, because its log was abandoned.
  t.is(viewOfRecovery([{ ...n2, held: null }, n3]).recommended, 'n3');
});

test('recovery is refused while a member follows a leader, a majority responds, or a recovery is running', (t) => {
  const obstacle = (...statuses: readonly NodeStatus[]) => viewOfRecovery(statuses).obstacle?.code ?? null;
  t.is(obstacle(holding('n1'), holding('n2')), null);
  t.is(obstacle(holding('n1'), holding('n2'), holding('n3')), 'quorum-present');
  t.is(obstacle(holding('n1', { leader: 'n5' })), 'quorum-present');
  t.is(obstacle(), 'no-responders');
  t.is(obstacle(holding('n1'), holding('n2', { state: 'starting' })), 'recovery-running');
  t.is(obstacle(holding('n1'), holding('n2'), holding('n3', { state: 'removed' })), null);
});

test('a joint configuration can be recovered if either of its voter sets has lost its majority', (t) => {
  const joint = { voters: ['n1', 'n2', 'n3'], votersOutgoing: ['n3', 'n4', 'n5'] };
  const heard = (...ids: readonly string[]) =>
    viewOfRecovery(ids.map((id) => holding(id, joint))).obstacle?.code ?? null;
  t.is(heard('n1', 'n2', 'n3'), null);
  t.is(heard('n1', 'n3', 'n4'), 'quorum-present');
});

test('the voters are taken from the most up-to-date survivor, so a lagging survivor cannot block a recovery', (t) => {
  const view = viewOfRecovery([
    holding('n1', { lastIndex: 3, voters: ['n1', 'n2'] }),
    holding('n2', { lastIndex: 30 }),
  ]);
  t.is(view.obstacle, null);
  t.deepEqual(view.missing, ['n3', 'n4', 'n5']);
});

test('survivors exclude logs from before an earlier recovery, and members of another cluster with the same name', (t) => {
  t.deepEqual(
    order(holding('n1', { lastIndex: 99 }), holding('n2', { lastIndex: 5, logTimeline: { id: 'two', epoch: 2 } })),
    ['n2'],
  );
  const view = viewOfRecovery([holding('n1'), holding('x1', { clusterId: 'elsewhere' })], 'cluster-one');
  t.deepEqual(
    view.survivors.map(({ node }) => node),
    ['n1'],
  );
});

test('a member that dropped damaged entries does not count toward the claim that no acknowledged write is lost', (t) => {
  const losses = (...statuses: readonly NodeStatus[]) => {
    const view = viewOfRecovery(statuses);
    const [chosen] = view.survivors;
    return chosen === undefined ? [] : mayBeLost(view, chosen);
  };
  const whole = ['n1', 'n2', 'n3'].map((node) => holding(node));
  t.regex(losses(...whole)[0] ?? '', /^No acknowledged write is lost/);
  const [first = '', second] = losses(...whole.slice(0, 2), holding('n3', { logDamaged: true }));
  t.regex(first, /only on n4 and n5 are lost/);
  t.regex(second ?? '', /^The log of n3 may lack acknowledged writes/);
  t.regex(
    losses(...whole, holding('n4'), holding('n5', { logDamaged: true }))[0] ?? '',
    /^No acknowledged write is lost/,
    'four whole logs hold every write that a majority had',
  );
});

const three = ['n1', 'n2', 'n3'];
const alarmed = (code: string, status: NodeStatus): NodeStatus => ({
  ...status,
  alarms: [{ code, severity: 'warning', message: code, remedy: 'none', since: 0 }],
});

test('a member that runs on an old copy of its directory does not count toward a quorum while another is absent', (t) => {
  const obstacle = (...statuses: readonly NodeStatus[]) => viewOfRecovery(statuses).obstacle?.code;
  const copy = (node: string, learners: readonly string[] = []) =>
    alarmed('past-lost', holding(node, { voters: three, learners }));
  t.is(obstacle(holding('n1', { voters: three }), copy('n2')), undefined);
  t.is(obstacle(...three.map((node) => copy(node))), 'quorum-present', 'they fill each other up');
  t.is(obstacle(...three.map((node) => copy(node, ['n4']))), undefined, 'they wait for the learner');
});

test('a member that has lost data does not count toward the claim that no acknowledged write is lost', (t) => {
  for (const code of ['past-lost', 'voted-after-loss']) {
    const view = viewOfRecovery([holding('n1', { voters: three }), alarmed(code, holding('n2', { voters: three }))]);
    t.regex(view.survivors.flatMap((chosen) => mayBeLost(view, chosen))[0] ?? '', /only on n3 are lost/, code);
  }
});

test('a recovery gives the age of its evidence, asks the routers, and never suggests that nothing is missing', (t) => {
  const view = viewOfRecovery([holding('n3', { voters: three })]);
  const [chosen] = view.survivors;
  if (chosen?.timeline == null) return t.fail();
  const { timeline, lastIndex } = chosen;
  const silent = ['n1', 'n2'].map((node) => ({ ...chosen, node, voters: three, entities: 1, heardAt: 9_000 }));
  const told = (ahead: number | null): string => {
    const position = { timeline, indexType: 'raft', index: lastIndex + (ahead ?? 0) } as const;
    const routers = ahead === null ? null : [{ ...missingView('edge'), online: true, position }];
    return mayBeLost({ ...view, silent }, chosen, 69_000, routers).join(' ');
  };
  t.regex(told(null), /on n1 and n2 is unknown: n1 was last seen 60 s ago.*unknown whether routers/);
  t.regex(told(0), /does not show that nothing is lost/);
  t.regex(told(46), /At least 46 committed entries are lost.*copy model.json .* of edge/);
});

test('a learner that does not answer is named if writes may be lost', (t) => {
  const lossesAmong = (...ids: string[]) => {
    const view = viewOfRecovery(ids.map((id) => holding(id, { voters: ['n1', 'n2', 'n3'], learners: ['l1'] })));
    return view.survivors
      .slice(0, 1)
      .flatMap((chosen) => mayBeLost(view, chosen))
      .join(' ');
  };
  t.regex(lossesAmong('n3'), /start it first if you can: l1/);
  t.notRegex(lossesAmong('n3', 'l1'), /start it first/);
});
