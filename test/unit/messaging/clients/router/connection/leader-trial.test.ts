/** The evidence on which a router moves to another NATS server. */
import test from 'ava';
import { findLeader, type LeaderContact } from '../../../../../../messaging/clients/router/connection/leader-trial.js';

const originAt = (epoch: number, clusterId = 'own') => ({
  clusterId,
  position: { timeline: { id: `t${epoch}`, epoch }, indexType: 'raft' as const, index: 1 },
});
const names = (leader: string | null, by = originAt(2)) => ({ leader, by });

const rows: readonly (readonly [string, Readonly<Record<string, object>>, LeaderContact])[] = [
  ['the leader answers', { n1: names(null), n2: names('n2') }, { leader: 'n2' }],
  ['a leader outside the list answers', { n1: names('n9'), n9: names('n9') }, { leader: 'n9' }],
  ['the leader has been restored', { n1: names('n1', originAt(3)) }, { leader: 'n1' }],
  ['only a follower of a silent leader answers', { n1: names('n2') }, 'none'],
  ['only a controller without a leader answers', { n1: names(null) }, 'none'],
  ['an older controller answers too', { n1: { what: 'refused' }, n2: names(null) }, 'unknown'],
  ['the leader of another cluster answers', { n1: names('n1', originAt(2, 'other')) }, 'unknown'],
  ['the leader of an older timeline answers', { n1: names('n1', originAt(1)) }, 'unknown'],
  ['nobody answers', {}, 'unknown'],
];

for (const [title, answers, expected] of rows)
  test(`the contact with the leader if ${title}`, async (t) => {
    const ask = async (controller = '') =>
      controller in answers ? Buffer.from(JSON.stringify({ controller, ...answers[controller] })) : null;
    t.deepEqual(await findLeader(ask, ['n1', 'n2'], originAt(2)), expected);
  });
