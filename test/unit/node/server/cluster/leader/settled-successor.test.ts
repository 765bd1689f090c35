import test from 'ava';
import { settledSuccessor } from '../../../../../../node/server/cluster/leader/settled-successor.js';

const statusOf = (node: string, server: string | undefined) => ({
  node,
  priority: 0,
  ...(server !== undefined && {
    nats: { server: 'id', name: server, servers: 2 },
    natsServers: [{ address: 'own:4222', name: 'own', state: 'up' as const }],
  }),
});
const healthy = { recentlyActive: true, full: false };

for (const [title, serverOfB, serverOfC, ofB, expected] of [
  ['the voter with the longest log takes over', 'own', 'own', {}, 'b'],
  ['a voter that must move too is passed over', 'other', 'own', {}, 'c'],
  ['a voter whose server is unknown is passed over', undefined, 'own', {}, 'c'],
  ['a silent voter is passed over', 'own', 'own', { recentlyActive: false }, 'c'],
  ['a voter with a full disk is passed over', 'own', 'own', { full: true }, 'c'],
  ['there is no successor while all voters must move', 'other', 'other', {}, undefined],
] as const)
  test(title, (t) => {
    const voters = [
      { id: 'b', match: 2, ...healthy, ...ofB },
      { id: 'c', match: 1, ...healthy },
    ];
    const statuses = [statusOf('learner', 'own'), statusOf('b', serverOfB), statusOf('c', serverOfC)];
    t.is(settledSuccessor(voters, statuses), expected);
  });
