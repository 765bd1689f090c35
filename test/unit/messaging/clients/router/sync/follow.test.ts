/** How a router follows the model, as conversations of arriving messages and the router's reactions. */
import test from 'ava';
import { routerLimits } from '../../../../../../messaging/clients/router/limits.js';
import {
  type Follow,
  type FollowCounter,
  type FollowEffect,
  type FollowEffects,
  initialFollow,
  isFollowing,
  onChange,
  onControllerPosition,
  onSyncReply,
  onSyncTimer,
  pause,
  reload,
  resume,
  type SyncOutcome,
} from '../../../../../../messaging/clients/router/sync/follow.js';
import type { Entity, Position } from '../../../../../../messaging/index.js';
import type { Timeline } from '../../../../../../messaging/wire/position.js';
import type { ModelChange } from '../../../../../../messaging/wire/schemas/model.js';
import { largeConfig } from '../../../../../support/large-configs.js';

const first: Timeline = { id: 'first', epoch: 1 };
const second: Timeline = { id: 'second', epoch: 2 };
const at = (index: number, timeline: Timeline = first): Position => ({ timeline, indexType: 'raft', index });
const entity = (id: string): Entity => ({
  kind: 'service',
  id,
  name: id,
  version: 1,
  createdAt: 1,
  updatedAt: 1,
  tags: {},
  spec: {},
});
const change = (index: number, previousIndex = index - 1, timeline: Timeline = first): ModelChange => ({
  position: at(index, timeline),
  previousIndex,
  type: 'created',
  entity: entity(`s${index}`),
});
const page = (
  index: number,
  cursor: string | null,
  timeline: Timeline = first,
  controller = 'n1',
  entities = [entity(`of-${index}`)],
): SyncOutcome => ({
  v: 1,
  what: 'model',
  controller,
  position: at(index, timeline),
  entities,
  cursor,
});
const changes = (position: Position, list: readonly ModelChange[], more = false): SyncOutcome => ({
  v: 1,
  what: 'changes',
  controller: 'n1',
  position,
  changes: [...list],
  more,
});
const refused = (code: string, details?: Record<string, unknown>): SyncOutcome => ({
  v: 1,
  what: 'refused',
  error: { code, message: code, remedy: '', details },
});

/** A router's follow state, with a record of its effects. */
class Router {
  follow: Follow = initialFollow(null);
  readonly done: string[] = [];
  readonly counts = new Map<FollowCounter, number>();
  waitMs: readonly [number, number] | null = null;

  constructor(anchor: Timeline | null = null) {
    this.follow = initialFollow(anchor);
  }

  static live(index: number, timeline: Timeline = first): Router {
    const router = new Router();
    router.welcome(at(index, timeline));
    router.reply(page(index, null, timeline));
    router.done.length = 0;
    router.counts.clear();
    return router;
  }

  run(work: (follow: Follow, out: FollowEffects) => Follow): this {
    const out: FollowEffects = [];
    this.follow = work(this.follow, out);
    for (const effect of out) this.#note(effect);
    return this;
  }

  #note(effect: FollowEffect): void {
    switch (effect.effect) {
      case 'ask':
        this.done.push(
          effect.want.what === 'changes'
            ? `ask changes after ${effect.want.after.index}`
            : `ask page ${effect.want.cursor ?? 'one'} of ${effect.controller ?? 'any'}`,
        );
        return;
      case 'timer':
        this.waitMs = [effect.minMs, effect.maxMs];
        this.done.push('wait');
        return;
      case 'apply':
        this.done.push(`apply ${effect.change.position.index}`);
        return;
      case 'replace':
        this.done.push(`model at ${effect.position.index}@${effect.position.timeline.epoch}`);
        return;
      case 'advance':
        this.done.push(`advance to ${effect.position.index}`);
        return;
      case 'conflict':
        this.done.push(`conflict with ${effect.claimed.id}`);
        return;
      case 'count':
        this.counts.set(effect.counter, (this.counts.get(effect.counter) ?? 0) + 1);
    }
  }

  hear(...list: readonly ModelChange[]): this {
    for (const each of list) this.run((follow, out) => onChange(follow, each, out));
    return this;
  }

  welcome(position: Position): 'stale' | 'conflict' | null {
    let answer: 'stale' | 'conflict' | null = null;
    this.run((follow, out) => {
      const decided = onControllerPosition(follow, position, out);
      answer = decided.refused;
      return decided.follow;
    });
    return answer;
  }

  reply(outcome: SyncOutcome): this {
    const { requests } = this.follow;
    return this.run((follow, out) => onSyncReply(follow, requests, outcome, out));
  }

  timer(): this {
    return this.run(onSyncTimer);
  }

  took(): readonly string[] {
    return this.done.splice(0);
  }
}

test('a starting router fetches the whole model, page by page from the same controller', (t) => {
  const router = new Router();
  router.welcome(at(20));
  t.deepEqual(router.took(), ['ask page one of any']);
  router.reply(page(20, '20/1', first, 'n2'));
  t.deepEqual(router.took(), ['ask page 20/1 of n2']);
  router.reply(page(20, null, first, 'n2'));
  t.deepEqual(router.took(), ['model at 20@1']);
  t.true(isFollowing(router.follow));
});

test('changes that arrive while the model is being fetched are applied after it', (t) => {
  const router = new Router();
  router.welcome(at(20));
  router.hear(change(21), change(22)).reply(page(21, null));
  t.deepEqual(router.took(), ['ask page one of any', 'model at 21@1', 'apply 22']);
  t.true(isFollowing(router.follow));
  t.is(router.follow.buffer.size, 0, 'neither what was applied is kept, nor what the model held already');
});

test('a page at a different position restarts the fetch of the model', (t) => {
  const router = new Router();
  router.welcome(at(20));
  router.reply(page(20, '20/1')).reply(page(23, '23/2'));
  t.is(router.counts.get('pageRestarts'), 1);
  t.is(router.follow.held, null);
  router.timer();
  t.deepEqual(router.took().slice(-2), ['wait', 'ask page one of any']);
});

test('after repeated failures on one page, the router asks any controller for a new load', (t) => {
  const router = new Router();
  router.welcome(at(20));
  router.reply(page(20, '20/1', first, 'n3')).took();
  for (let attempt = 1; attempt < routerLimits.pageAttemptsMax; attempt += 1) {
    router.reply({ what: 'failed' }).timer();
    t.deepEqual(router.took(), ['wait', 'ask page 20/1 of n3']);
  }
  router.reply({ what: 'failed' }).timer();
  t.deepEqual(router.took(), ['wait', 'ask page one of any']);
});

test('a router keeps its pages while the controller asks it to wait', (t) => {
  const router = new Router();
  router.welcome(at(20));
  router.reply(page(20, '20/1', first, 'n3')).took();
  for (let attempt = 0; attempt <= routerLimits.pageAttemptsMax; attempt += 1) {
    router.reply(refused('overloaded', { retryAfterMs: 250 })).timer();
    t.deepEqual(router.took(), ['wait', 'ask page 20/1 of n3']);
  }
});

test('large out-of-order changes overflow the buffer by their size', (t) => {
  const router = Router.live(10);
  for (let index = 12; index < 312; index += 1) router.hear({ ...change(index), entity: largeConfig('list', index) });
  t.is(router.counts.get('bufferOverflows'), 1);
});

test('a router ignores a first page that is older than its own position', (t) => {
  const router = Router.live(30);
  router.hear(change(50, 40)).timer().reply(refused('snapshot-required'));
  t.deepEqual(router.took(), ['wait', 'ask changes after 30', 'ask page one of any']);
  router.reply(page(29, null));
  t.deepEqual(router.took(), ['wait']);
  t.is(router.follow.held?.index, 30);
});

test('a fetched model is discarded if live changes have overtaken it', (t) => {
  const router = Router.live(30);
  router.hear(change(33, 31)).timer().reply(refused('snapshot-required')).reply(page(32, '32/1')).took();
  router.hear(change(31, 30));
  t.deepEqual(router.took(), ['apply 31', 'apply 33']);
  router.reply(page(32, null));
  t.deepEqual(router.took(), []);
  t.is(router.follow.held?.index, 33);
  t.true(isFollowing(router.follow));
});

test('a reload replaces the model even at the same position, and live changes wait for it', (t) => {
  const router = Router.live(20).run(reload).hear(change(21));
  router.reply(page(19, null)).timer();
  router.reply(page(20, null));
  t.deepEqual(router.took(), ['ask page one of any', 'wait', 'ask page one of any', 'model at 20@1', 'apply 21']);
  t.true(isFollowing(router.follow));
});

test('a router requests missing changes after a short wait, and applies buffered changes once', (t) => {
  const router = Router.live(10);
  router.hear(change(12), change(13));
  t.deepEqual(router.took(), ['wait']);
  t.deepEqual(router.waitMs, [0, routerLimits.gapWaitMs]);
  router.timer().reply(changes(at(12), [change(11), change(12)]));
  t.deepEqual(router.took(), ['ask changes after 10', 'apply 11', 'apply 12', 'apply 13']);
  t.true(isFollowing(router.follow));
});

test('a router sends no request for a gap that a late event has filled', (t) => {
  const router = Router.live(10);
  router.hear(change(12), change(11));
  t.deepEqual(router.took(), ['wait', 'apply 11', 'apply 12']);
  router.timer();
  t.deepEqual(router.took(), []);
  t.true(isFollowing(router.follow));
  t.is(router.follow.buffer.size, 0, 'what was applied is not kept');
});

test('a change is applied only once, whether it arrives as an event or in a reply', (t) => {
  const router = Router.live(10);
  router.hear(change(11), change(11), change(13)).timer();
  router.took();
  router.reply(changes(at(13), [change(11), change(12), change(13)])).hear(change(12), change(13));
  t.deepEqual(router.took(), ['apply 12', 'apply 13']);
  t.is(router.counts.get('duplicates'), 3);
});

test('many changes are fetched in several answers', (t) => {
  const router = Router.live(10);
  router.welcome(at(14));
  router.reply(changes(at(14), [change(11), change(12)], true)).reply(changes(at(14), [change(13), change(14)]));
  t.deepEqual(router.took(), [
    'ask changes after 10',
    'apply 11',
    'apply 12',
    'ask changes after 12',
    'apply 13',
    'apply 14',
  ]);
});

test('a router waits before asking again after an empty reply that announces more changes', (t) => {
  const router = Router.live(10);
  router.welcome(at(14));
  router.reply(changes(at(14), [], true));
  t.deepEqual(router.took(), ['ask changes after 10', 'wait']);
});

test('a reply that skips a change makes the router fetch the whole model', (t) => {
  const router = Router.live(10);
  router.welcome(at(14));
  router.reply(changes(at(14), [change(11), change(13)]));
  t.deepEqual(router.took(), ['ask changes after 10', 'apply 11', 'ask page one of any']);
  t.is(router.counts.get('badReplies'), 1);
});

test('a late answer to an earlier request has no effect', (t) => {
  const router = Router.live(10);
  router.welcome(at(12));
  const late = router.follow.requests;
  router.reply({ what: 'failed' }).timer().took();
  router.run((follow, out) => onSyncReply(follow, late, changes(at(12), [change(11), change(12)]), out));
  t.deepEqual(router.took(), []);
  t.is(router.follow.held?.index, 10);
});

test('a router waits for the `retryAfterMs` of an overloaded controller, up to a limit', (t) => {
  const router = Router.live(10);
  router.welcome(at(12));
  router.reply(refused('overloaded', { retryAfterMs: 3000 }));
  t.true((router.waitMs?.[0] ?? 0) >= 3000);
  router.timer().reply(refused('overloaded', { retryAfterMs: Number.POSITIVE_INFINITY }));
  t.true((router.waitMs?.[1] ?? 0) <= 2 * routerLimits.retryWaitMaxMs);
});

test('retry delays double up to a limit', (t) => {
  const router = Router.live(10);
  router.welcome(at(12));
  const longest: number[] = [];
  for (let attempt = 0; attempt < 12; attempt += 1) {
    router.reply({ what: 'failed' });
    longest.push(router.waitMs?.[1] ?? 0);
    router.timer();
  }
  t.deepEqual(longest.slice(0, 4), [100, 200, 400, 800]);
  t.is(longest.at(-1), routerLimits.retryWaitMaxMs);
});

test('out-of-order changes are buffered up to a limit, and fetched again after an overflow', (t) => {
  const router = Router.live(10);
  for (let index = 12; index <= 12 + routerLimits.bufferedChangesMax; index += 1) router.hear(change(index));
  t.is(router.counts.get('bufferOverflows'), 1);
  t.is(router.follow.buffer.size, 0);
  const last = 12 + routerLimits.bufferedChangesMax;
  router.timer().took();
  router.reply(changes(at(11), [change(11)]));
  t.deepEqual(router.took(), ['apply 11', 'wait']);
  const missing = Array.from({ length: last - 11 }, (_, place) => change(12 + place));
  router.timer().reply(changes(at(last), missing));
  t.is(router.follow.held?.index, last);
  t.true(isFollowing(router.follow));
});

test("a change from a higher epoch makes the router fetch the whole model, and buffer that epoch's changes", (t) => {
  const router = Router.live(900);
  router.hear(change(3, 2, second), change(4, 3, second)).timer();
  // The router waits a random time first, because all routers receive that change at once.
  t.deepEqual(router.took(), ['wait', 'ask page one of any']);
  t.deepEqual(router.waitMs, [0, routerLimits.modelSpreadMs]);
  router.reply(page(3, null, second));
  t.deepEqual(router.took(), ['model at 3@2', 'apply 4']);
});

test('a router ignores changes, hello replies and pages from a lower epoch', (t) => {
  const router = Router.live(3, second);
  t.is(router.welcome(at(900)), 'stale');
  router.hear(change(900));
  t.deepEqual(router.took(), []);
  router
    .hear(change(9, 8, second))
    .timer()
    .reply(refused('snapshot-required'))
    .took();
  router.reply(page(900, null, first));
  t.deepEqual(router.took(), ['wait']);
  t.is(router.follow.held?.timeline.epoch, 2);
});

test('a restarted router follows only the timeline of its saved list of controllers, not an older or conflicting one', (t) => {
  const router = new Router(second);
  t.is(router.welcome(at(5)), 'stale');
  t.is(router.welcome(at(5, { id: 'impostor', epoch: 2 })), 'conflict');
  router.hear(change(6), change(6, 5, { id: 'impostor', epoch: 2 }));
  t.deepEqual(router.took(), ['conflict with impostor', 'conflict with impostor']);
  t.is(router.welcome(at(5, second)), null);
  t.deepEqual(router.took(), ['ask page one of any']);
});

test('another timeline id at the same epoch is reported as a conflict, in a change, a hello reply or a sync reply', (t) => {
  const impostor: Timeline = { id: 'impostor', epoch: 1 };
  const router = Router.live(10);
  router.hear(change(11, 10, impostor));
  t.is(router.welcome(at(11, impostor)), 'conflict');
  router.welcome(at(12));
  router.reply(changes(at(12, impostor), [change(11, 10, impostor)]));
  t.deepEqual(router.took(), [
    'conflict with impostor',
    'conflict with impostor',
    'ask changes after 10',
    'conflict with impostor',
    'wait',
  ]);
  t.is(router.follow.held?.index, 10);
});

test('a router gives up on a newer timeline that no controller serves, and continues on its current one', (t) => {
  const router = Router.live(10);
  router
    .hear(change(99, 98, second))
    .timer()
    .took();
  router.hear(change(11));
  t.deepEqual(router.took(), ['apply 11']);
  for (let reply = 1; reply < routerLimits.olderRepliesMax; reply += 1) router.reply(page(10, null)).timer();
  t.is(router.follow.sync?.what, 'model');
  router.took();
  router.reply(page(10, null));
  t.deepEqual(router.took(), ['ask changes after 11']);
  router.reply(changes(at(11), []));
  t.true(isFollowing(router.follow));
});

test('a router gives up on a position that no controller reaches, and continues to apply changes', (t) => {
  const router = Router.live(10);
  router.hear(change(1_000_000, 999_999)).timer();
  for (let reply = 0; reply <= routerLimits.unreachedRepliesMax; reply += 1) router.reply(changes(at(10), [])).timer();
  t.true(isFollowing(router.follow));
  t.is(router.counts.get('targetsGivenUp'), 1);
  router.took();
  router.hear(change(11));
  t.deepEqual(router.took(), ['apply 11']);
});

test("a change that widens a router's part makes the router fetch its part again, at that change or later", (t) => {
  const self: Entity = { ...entity('r1'), kind: 'router', spec: { roleAttributes: ['eu'] } };
  const policy: Entity = { ...entity('p'), kind: 'policy', spec: { routerRoles: ['#eu'], serviceRoles: ['#all'] } };
  const router = new Router();
  router.follow = initialFollow(null, 'r1');
  router.welcome(at(10));
  const given = (index: number, ...entities: Entity[]) => page(index, null, first, 'n1', entities);
  router.reply(given(10, self)).took();
  router.hear({ ...change(11), entity: policy }, change(12)).timer();
  t.deepEqual(router.took(), ['wait', 'ask page one of any']);
  // A lagging controller returns an outdated part, so the router asks again.
  router.reply(given(10, self)).timer();
  t.deepEqual(router.took(), ['wait', 'ask page one of any']);
  router.reply(given(11, self, policy, entity('s1')));
  t.deepEqual(router.took(), ['model at 11@1', 'apply 12']);
  t.true(isFollowing(router.follow));
  // The same applies to a change that the router missed and has to fetch.
  const wider = { ...policy, spec: { ...policy.spec, identityRoles: ['#all'] } };
  router.hear(change(15, 14)).timer();
  router.reply(changes(at(15), [change(13), { ...change(14), entity: wider }, change(15)]));
  t.deepEqual(router.took(), ['wait', 'ask changes after 12', 'apply 13', 'ask page one of any']);
  router.reply(given(14, self, wider));
  t.deepEqual(router.took(), ['model at 14@1', 'apply 15']);
});

test('a router stops fetching its part if no controller can serve it at the required position', (t) => {
  const router = new Router();
  router.follow = initialFollow(null, 'r1');
  router.welcome(at(10));
  router.reply(page(10, null)).took();
  router.hear({ ...change(11), entity: { ...entity('r1'), kind: 'router' } }).timer();
  for (let reply = 0; reply <= routerLimits.unreachedRepliesMax; reply += 1) router.reply(page(10, null)).timer();
  t.is(router.follow.sync?.what, 'changes');
});

test('legacy and raft indexes are never compared', (t) => {
  const router = Router.live(900);
  const legacy = { ...change(5), position: { ...at(5), indexType: 'legacy' as const } };
  router.hear(legacy);
  t.deepEqual(router.took(), ['wait']);
  t.is(router.follow.sync?.what, 'model');
});

test('a request that was in flight when the connection broke is sent again', (t) => {
  const router = Router.live(10);
  router.welcome(at(12));
  router.took();
  router.run((follow) => pause(follow));
  router.reply(changes(at(12), [change(11), change(12)]));
  t.is(router.follow.held?.index, 10, 'the answer came from a connection that is gone');
  router.run(resume);
  t.deepEqual(router.took(), ['ask changes after 10']);
});

test("a reply with a later position and no changes advances only the router's position", (t) => {
  const router = Router.live(10);
  router.welcome(at(15));
  router.reply(changes(at(15), []));
  t.deepEqual(router.took(), ['ask changes after 10', 'advance to 15']);
  router.hear(change(17, 10));
  t.deepEqual(router.took(), ['apply 17']);
});

test('a reply of the wrong kind, or a page that repeats its cursor, is counted as a bad reply', (t) => {
  const router = Router.live(10);
  router.welcome(at(12));
  router.reply(page(12, null));
  t.is(router.follow.held?.index, 10);
  t.is(router.counts.get('badReplies'), 1);
  router.timer().reply(page(12, 'x')).reply(page(12, 'x'));
  t.is(router.counts.get('badReplies'), 2);
});

test('a router that cannot decode changes from a newer version fetches the model instead of retrying', (t) => {
  const router = Router.live(10);
  router.welcome(at(12));
  router.reply({ what: 'not-understood' });
  t.deepEqual(router.took().slice(-1), ['ask page one of any']);
  router.reply({ what: 'not-understood' });
  t.deepEqual(router.took(), ['wait'], 'a page is asked for again, after a wait');
  router.timer().reply(page(12, null));
  t.is(router.follow.held?.index, 12);
  t.true(isFollowing(router.follow));
});

test('a router refuses a page from a conflicting timeline', (t) => {
  const router = Router.live(10);
  router.hear(change(50, 40)).timer().reply(refused('snapshot-required')).took();
  router.reply(page(60, null, { id: 'impostor', epoch: 1 }));
  t.deepEqual(router.took(), ['conflict with impostor', 'wait']);
  t.is(router.follow.held?.timeline.id, 'first');
});

test('the buffer holds out-of-order changes sorted, without duplicates, and only for the newest timeline', (t) => {
  const router = Router.live(10);
  router.hear(change(15), change(13), change(15), change(14), change(13));
  t.deepEqual(
    [...router.follow.buffer].map((each) => each.position.index),
    [13, 14, 15],
  );
  router.hear(change(7, 6, second));
  t.deepEqual(
    [...router.follow.buffer].map((each) => each.position),
    [at(7, second)],
  );
});
