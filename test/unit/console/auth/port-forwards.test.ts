/** Through which port-forwards a revocation is tested. Each letter is a server. */
import test from 'ava';
import type { ServerEffect } from '../../../../console/auth/effect.js';
import { forwardsToTest } from '../../../../console/auth/kubernetes-access.js';

interface Given {
  readonly untested: string;
  /** The server behind each port-forward, or `-` if none answers there. */
  readonly behind: string;
  readonly acceptsUntested?: boolean;
}

const table: readonly [title: string, Given, used: string][] = [
  ['none if a controller has tested all servers', { untested: '', behind: 'abc' }, ''],
  ['all if it has tested no server', { untested: 'abc', behind: 'abc' }, '012'],
  ['only those of untested servers', { untested: 'b', behind: 'abc' }, '1'],
  ['one for each server', { untested: 'ab', behind: 'aab' }, '02'],
  ['none if a server would stay untested', { untested: 'abc', behind: 'aab' }, ''],
  ['none if a needed one is silent', { untested: 'abc', behind: 'ab-' }, ''],
  ['none if untested servers are accepted', { untested: 'abc', behind: 'abc', acceptsUntested: true }, ''],
];

for (const [title, { untested, behind, acceptsUntested = false }, used] of table)
  test(title, (t) => {
    const servers = [...'abc'].map(
      (server): ServerEffect => ({ server, state: untested.includes(server) ? 'untested' : 'applied' }),
    );
    const forwards = [...behind].map((name, at) => ({ address: `${at}`, name: name === '-' ? undefined : name }));
    t.is(forwardsToTest(servers, forwards, acceptsUntested).join(''), used);
  });
