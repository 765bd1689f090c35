/** The rules and the advice of `quorate deploy` for hosts that are occupied, moved or lost. */
import test from 'ava';
import { occupiedRemedy } from '../../../console/deploy/host-checks.js';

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
