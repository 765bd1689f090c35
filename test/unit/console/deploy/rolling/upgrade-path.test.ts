/** Which clusters may be restarted one member at a time. */
import test from 'ava';
import * as fc from 'fast-check';
import {
  earlierMembersFinding,
  type HostVersions,
  type UpgradePath,
  upgradePathFinding,
} from '../../../../../console/deploy/rolling/upgrade-path.js';
import { baselineGates } from '../../../../../messaging/wire/feature-gates.js';

const host = (running?: string, installed?: string, isPending = false) => ({ running, installed, isPending });
const [earlier, oldest, next] = [host('0.12.0', '0.12.0'), host('0.13.0', '0.13.0'), host('0.14.0', '0.14.0', true)];
const raised = baselineGates.slice(0, -1);

function judged(hosts: readonly Omit<HostVersions, 'id'>[], rest: Partial<UpgradePath> = {}): string {
  const { outcome, sentence, remedy } = upgradePathFinding({
    hosts: hosts.map((each, at) => ({ ...each, id: `ctrl${at + 1}` })),
    target: '0.14.0',
    raised: baselineGates,
    finalizeCommand: 'quorate deploy finalize --ssh root',
    ...rest,
  });
  return outcome === 'ok' ? 'ok' : `${outcome}: ${sentence}. ${remedy}`;
}

for (const [title, hosts, rest] of [
  ['an upgrade from 0.13.0', [oldest, oldest, oldest]],
  ['an interrupted upgrade', [next, oldest, oldest]],
  ['a host that was switched, and has not restarted', [host('0.13.0', '0.14.0', true), oldest]],
  ['a host that has lost its package in a power cut', [host('0.13.0', undefined, true), oldest]],
  ['a host of which only the package is known', [host(undefined, '0.13.0')]],
  ['a second upgrade before the first is final', [next, next], { target: '0.14.1' }],
  ['a return to 0.13.0', [next, next], { target: '0.13.0' }],
  ['a later major version', [host('1.0.0-rc.1', '1.0.0-rc.1')], { target: '1.0.0' }],
  ['a renewal while the upgrade to 0.13.0 is not final', [{ ...oldest, isPending: true }], { target: null, raised }],
] as const)
  test(`${title} passes`, (t) => {
    t.is(judged(hosts, rest), 'ok');
  });

for (const [title, hosts, rest, cause] of [
  ['a cluster of 0.12.0', [earlier, earlier], { raised }, /ctrl1 has version 0.12.0 and ctrl2 has version 0.12.0/],
  ['a cluster of 0.9.0, which is later as a text', [host('0.9.0', '0.9.0')], {}, /ctrl1 has version 0.9.0/],
  ['an upgrade only to 0.13.0', [earlier], { target: '0.13.0', raised }, /ctrl1 has version 0.12.0/],
  ['an interrupted upgrade to 0.13.0', [{ ...oldest, isPending: true }, earlier], { raised }, /but ctrl2 has/],
  ['an earlier controller below a new package', [host('0.12.0', '0.14.0')], {}, /ctrl1 has version 0.12.0/],
  ['an earlier package below a new controller', [host('0.13.0', '0.12.0')], {}, /ctrl1 has version 0.12.0/],
  ['a renewal of earlier hosts', [earlier], { target: null }, /ctrl1 has version 0.12.0/],
  ['a host without a version', [oldest, host()], {}, /the version of ctrl2 is not known/],
  ['a version that is none', [host('unknown', '')], {}, /the version of ctrl1 is not known/],
  ['an earlier package', [oldest], { target: '0.12.0' }, /the package has version 0.12.0/],
] as const)
  test(`${title} is refused with both ways forward`, (t) => {
    t.regex(judged(hosts, rest), cause);
    t.regex(judged(hosts, rest), /^fail: .*through 0\.13\.0.*with all controllers stopped/);
  });

test('without the baseline of gates, the remedy is to finalize only if an upgrade is not final', (t) => {
  t.regex(
    judged([oldest, { ...oldest, isPending: true }], { raised }),
    /^fail: .*`quorate deploy finalize --ssh root`/,
  );
  t.regex(judged([oldest, oldest], { raised }), /^fail: .*not enabled yet.*`quorate status`/);
});

test('an upgrade passes exactly if everything is known to be 0.13.0 or later, and the baseline is raised', (t) => {
  const minor = fc.integer({ min: 9, max: 30 });
  const known = fc.option(minor, { nil: undefined });
  const hosts = fc.array(fc.tuple(known, known, fc.boolean()), { minLength: 1, maxLength: 3 });
  const version = (each: number | undefined) => (each === undefined ? undefined : `0.${each}.0`);
  const property = fc.property(hosts, minor, fc.boolean(), (drawn, target, isRaised) => {
    const minors = drawn.map(([running, installed]) => [running ?? [], installed ?? []].flat());
    const isSafe = isRaised && minors.every(({ length }) => length > 0) && Math.min(target, ...minors.flat()) >= 13;
    const said = judged(
      drawn.map(([running, installed, isPending]) => host(version(running), version(installed), isPending)),
      { target: `0.${target}.0`, raised: isRaised ? baselineGates : raised },
    );
    return (said === 'ok') === isSafe;
  });
  t.notThrows(() => fc.assert(property, { seed: 1, numRuns: 500 }));
});

test('of the controllers that answer, only members of an earlier release are in the way', (t) => {
  const outcomeOf = (version: string, state: 'member' | 'blank' | 'standalone') =>
    earlierMembersFinding([{ node: 'ctrl1', version, state }])?.outcome;
  t.is(outcomeOf('0.12.0', 'member'), 'fail');
  t.deepEqual(
    [outcomeOf('0.13.0', 'member'), outcomeOf('0.12.0', 'blank'), outcomeOf('0.12.0', 'standalone')],
    Array(3).fill(undefined),
  );
});
