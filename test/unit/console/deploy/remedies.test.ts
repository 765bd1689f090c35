/** The rules and the advice of `quorate deploy` for hosts that are occupied, moved or lost. */
import test from 'ava';
import { entriesOfPlan, type HostsPlan, withKnownHosts } from '../../../../console/auth/folder/plan-file.js';
import { occupiedRemedy } from '../../../../console/deploy/host/host-checks.js';
import { movedPlan, moveRefusal } from '../../../../console/deploy/plan/move.js';
import { firstPlan, successorPlan, withHost, withoutHost } from '../../../../console/deploy/plan/plan.js';
import { needsBundle, stateFinding } from '../../../../console/deploy/remote/host-state.js';
import { forPod } from '../../../../messaging/rules/health/word/pods.js';
import { mergeHosts } from '../../../../messaging/rules/registers/host-register.js';

test('no remedy for an occupied host deletes data, or stops a member', (t) => {
  const installed = { cluster: 'lab', account: 'A', id: 'ctrl1' };
  for (const [wanted, isMember, expected] of [
    [{ id: 'ctrl4' }, true, /^ctrl1 is a member(?!.*uninstall)/],
    [{ id: 'ctrl4' }, false, /uninstall --set-aside/],
    [{ id: 'ctrl2' }, 'unknown', /^If ctrl1 is still a member, use its own bundle.*--set-aside/],
    [{ account: 'B' }, 'unknown', /key folder, give --new-keys/],
    [{ account: 'B', id: 'ctrl2' }, 'unknown', /plan this host as ctrl1.*--new-keys/],
    [{ account: 'B', cluster: 'other' }, true, /^Choose another host.*--set-aside/],
  ] as const) {
    const remedy = occupiedRemedy(installed, { ...installed, ...wanted }, isMember);
    t.regex(remedy, expected);
    t.notRegex(remedy, /delete/);
  }
});

test('a move is refused while a host answers at its old address, or another one at its new address', (t) => {
  for (const [hosts, answers, expected] of [
    ['xyz', {}, /^$/],
    ['xyz', { x: 'a', y: 'b', z: 'c' }, /^$/],
    ['abz', { a: 'a', b: 'b' }, /^$/],
    ['bac', { a: 'b', b: 'a' }, /^$/],
    ['abc', { a: 'a', b: 'earlier' }, /^$/],
    ['abz', { c: 'c', z: 'c' }, /^ctrl3 still answers at c.*must stay off/],
    ['xyz', { x: 'b' }, /^x is the host of ctrl2.*--move --hosts y,x,z`/],
    ['z', {}, /has 3 hosts.*ctrl3 \(now c\)/],
  ] as const) {
    const refusal = moveRefusal(firstPlan([...'abc']), { hosts: [...hosts] }, new Map(Object.entries(answers)));
    t.regex(refusal === null ? '' : `${refusal.message} ${refusal.remedy}`, expected, hosts);
  }
});

test('after a mistaken plan for lost hosts, a move names the way back, and the new hosts can still move', (t) => {
  const successor = successorPlan(firstPlan(['a']), ['x'], { identities: [], revoked: [] });
  t.regex(moveRefusal(successor, { hosts: ['x'] }, new Map([['x', 'a']]))?.remedy ?? '', /earlier-plans/);
  for (const plan of [successor, movedPlan(successor, ['y'], 1)])
    t.is(moveRefusal(plan, { hosts: ['y'] }, new Map([['y', 'x']])), null);
});

test('every copy of the folder ends with the last address of a host, unless the host was removed', (t) => {
  const old = withHost(firstPlan(['a']), { address: 'b' }, { identities: [], revoked: [] }).plan;
  const moved = movedPlan(old, ['x', 'fd00::1'], 100);
  const backWithSlowClock = movedPlan(moved, ['a', 'b'], 50);
  const merged = (own: HostsPlan, ...recorded: HostsPlan[]): string => {
    const entries = mergeHosts([], [old, ...recorded].flatMap(entriesOfPlan));
    const { hosts, retired } = withKnownHosts(own, { entries, members: new Map(), isRevoked: () => false });
    return [...hosts.map(({ address }) => address), ...retired].join();
  };
  t.is(merged(moved), 'x,fd00::1');
  t.is(merged(old, moved), 'x,fd00::1');
  t.is(merged(moved, moved, backWithSlowClock), 'a,b');
  t.is(merged(moved, moved, withoutHost(old, 'ctrl2')), 'x,ctrl2');
});

test('a plan with --ssh overwrites no other controller, and restarts only one that has moved', (t) => {
  const own = { id: 'ctrl1', address: 'a', founder: true, cluster: 'lab', account: 'A' };
  for (const [installed, isRunning, runsAt, isMove, expected] of [
    [null, false, null, false, 'install'],
    [own, false, null, false, 'install'],
    [own, true, 'a', false, 'skip'],
    [own, true, null, false, 'skip'],
    [{ ...own, id: 'ctrl2' }, false, null, false, 'refuse'],
    [{ ...own, account: 'B' }, true, 'a', false, 'refuse'],
    [null, false, null, true, 'refuse'],
    [own, true, 'old', true, 'install'],
    [own, true, null, true, 'install'],
    [own, true, 'a', true, 'skip'],
  ] as const) {
    const [state, host] = [{ installed, isRunning, runsAt }, isMove ? { ...own, movedAt: 1 } : own];
    const action = needsBundle(state, host) ? 'install' : 'skip';
    t.is(stateFinding(state, host, isMove).outcome === 'fail' ? 'refuse' : action, expected);
  }
});

test('advice for a pod never says to stop or start its controller', (t) => {
  for (const remedy of [
    'To find the damage, stop the controller and run `quorate doctor --data-dir DIR`.',
    'Stop it, and run `quorate doctor --data-dir DIR`: it shows what is undamaged.',
    'Stop the controller, make it blank with `quorate reset --data-dir DIR`, and start it without --bootstrap.',
    'Make it blank instead: stop it, then `quorate reset --data-dir DIR`.',
    'Then stop n1, and make it blank: `quorate reset --data-dir DIR`.',
  ])
    for (const isRunning of [true, false]) {
      const advice = forPod(remedy, { platform: 'kubernetes', name: 'n1' }, isRunning);
      t.regex(advice, /kubectl/);
      t.notRegex(advice, /\b(stop|start) /i);
    }
});
