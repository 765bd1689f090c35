/**
 * Findings about the cluster's environment that need the statuses of several controllers: clock skew, and the NATS
 * servers.
 */

import { volatile } from '../../../util/phrase.js';
import { formatDuration, someNames } from '../../../util/words.js';
import { type Reason, statementOf } from '../word/reason.js';
import { clockOffsetMsMax } from './limits.js';
import { type ClusterFacts, configurationOf, isFresh, leaderOf } from './members.js';
import { countNatsServers, natsServersOf } from './nats-servers.js';
import { majority } from './voters.js';

export function surroundingReasons(facts: ClusterFacts): readonly Reason[] {
  return [...clockReasons(facts), ...natsReasons(facts), ...leafReasons(facts)];
}

function leafReasons(facts: ClusterFacts): readonly Reason[] {
  const leaves = leaderOf(facts)?.record.status.untestedLeaves ?? [];
  if (leaves.length === 0) return [];
  const sentence = `The leader could not test leaf node ${someNames(leaves, 3)}, so it is not known whether revoked keys work there.`;
  const remedy = 'If the leaf node runs, `quorate auth push` asks it through its link.';
  return [{ code: 'leaf-untested', level: 'info', sentence, remedy, node: null, shellOnly: true }];
}

/**
 * Reports controllers whose clocks differ from the others. The difference between the timestamp of a status and the
 * local time of its arrival is the offset of that controller's clock, apart from a few milliseconds for delivery. The
 * median clock is assumed to be correct.
 */
function clockReasons(facts: ClusterFacts): readonly Reason[] {
  const aheads = [...facts.nodes.values()]
    .filter((record) => isFresh(facts, record))
    .map(({ status, heardAt }) => ({ node: status.node, aheadMs: status.at - heardAt }))
    .sort((a, b) => a.aheadMs - b.aheadMs);
  const middle = aheads[Math.floor((aheads.length - 1) / 2)]?.aheadMs ?? 0;
  const remedy =
    'Synchronise the clocks of all controllers with NTP (`timedatectl`): the times of events, backups and tokens depend on them.';
  return aheads.flatMap(({ node, aheadMs }): readonly Reason[] => {
    const offsetMs = aheadMs - middle;
    if (Math.abs(offsetMs) <= clockOffsetMsMax) return [];
    const direction = offsetMs < 0 ? 'behind' : 'ahead of';
    const sentence = volatile(formatDuration(Math.abs(offsetMs)), (offset) =>
      aheads.length === 2
        ? `The clock of ${node} is ${offset} ${direction} that of ${aheads[0]?.node}; one of the two is wrong.`
        : `The clock of ${node} is ${offset} ${direction} those of the other controllers.`,
    );
    return [{ code: 'clock-differs', level: 'warn', ...statementOf(sentence), remedy, node }];
  });
}

/**
 * Reports that there are too few NATS servers. Controllers reach each other only through NATS, so NATS must survive as
 * many failures as the voters do.
 */
function natsReasons(facts: ClusterFacts): readonly Reason[] {
  const statuses = [...facts.nodes.values()].map(({ status }) => status);
  const known = statuses.flatMap(({ nats }) => nats ?? []);
  const servers = Math.max(
    new Set(known.map(({ server }) => server)).size,
    natsServersOf(facts).length,
    ...known.map((each) => each.servers),
  );
  const voters = configurationOf(facts)?.configuration.voters.length ?? 0;
  const survives = voters - majority(voters);
  if (known.length === 0 || survives < 1) return [];
  if (natsServersOf(facts).length === 1 && countNatsServers(facts).all === 'unknown')
    return [
      {
        code: 'few-nats-servers',
        level: 'info',
        sentence:
          'The controllers know only one address of their NATS cluster, so they cannot watch its other servers.',
        remedy: 'Give each controller the addresses of all servers in --nats.',
        node: null,
      },
    ];
  if (servers > survives) return [];
  return [
    {
      code: 'few-nats-servers',
      level: 'info',
      sentence:
        servers === 1
          ? 'There is only one NATS server: if it fails, the cluster stops.'
          : `There are only ${servers} NATS servers: the voters would survive ${servers} failures, but NATS would not.`,
      remedy: `Run NATS as a cluster of ${2 * survives + 1} servers, one beside each controller.`,
      node: null,
    },
  ];
}
