/** Judges whether the cluster keeps its quorum while a host is stopped. All functions are pure. */

import { exceededLimitOf } from '../../../messaging/nats/failure.js';
import { configurationOf } from '../../../messaging/rules/health/judge/members.js';
import { statusesOf } from '../../../messaging/rules/health/judge/places.js';
import {
  isFullBy,
  lacksSpace,
  majoritiesOf,
  spareVoters,
  spareVotersWithout,
} from '../../../messaging/rules/health/judge/voters.js';
import { splitQuorumWarning } from '../../../messaging/rules/health/word/route-reasons.js';
import { fail, ok, warn, withVariant } from '../../../messaging/rules/operations/finding.js';
import { inOrder } from '../../../messaging/util/words.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { ConfigurationView, NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { ClusterView } from '../../session/cluster-view.js';

const check = 'quorum-without-it';
export const downtimeAdvice = 'To continue although writes may stop, give --accept-downtime.';

/** Turns a refusal into a warning if the operator has given --accept-downtime. */
export function withAcceptedDowntime(finding: Finding, acceptsDowntime: boolean): Finding {
  return acceptsDowntime && finding.outcome === 'fail'
    ? withVariant('accepted-downtime', warn(finding.check, finding.sentence, 'Writes may stop.'))
    : finding;
}

/** Judges the statuses that were collected on the host of `id`. */
export function answeredFinding(
  id: string,
  view: ClusterView,
  { isRunning, stopsLastServer }: { readonly isRunning: boolean; readonly stopsLastServer: boolean },
): Finding {
  const isHeard = view.rows.some((row) => row.leads || (row.id === id && row.record !== null));
  if (isRunning && !isHeard)
    return unknownFinding(view.rows.length === 0 ? 'no controller answers' : `neither ${id} nor a leader answers`);
  const configuration = configurationOf(view.facts)?.configuration;
  return quorumFinding(id, configuration, ableIn(view), statusesOf(view.facts), stopsLastServer);
}

/** During an election, every member that answers may be needed. */
function ableIn({ rows, health }: ClusterView): readonly string[] {
  if (rows.some(({ leads }) => leads)) return health.ableVoters;
  return rows.filter(({ record }) => record?.status.state === 'member').map(({ id }) => id);
}

export function unknownFinding(cause: string): Finding {
  const sentence = `it is not known whether the cluster keeps its quorum: ${cause}`;
  return fail(check, sentence, `Check \`quorate status\` on another machine. ${downtimeAdvice}`);
}

/** Silence is safe only with evidence that the controller has no vote now. */
export function unansweredFinding(error: unknown, running: Readonly<Record<'nats' | 'controller', boolean>>): Finding {
  const { code, message } = toQuorateError(error);
  const isCutOff = code === 'nats-refused' || (code === 'nats-unreachable' && !running.nats);
  if (!isCutOff && running.controller) return unknownFinding(message);
  // An open connection outlives a failed lookup, and a limit of connections.
  if (running.controller && (code === 'nats-unreachable' || exceededLimitOf(error) !== undefined))
    return withVariant(
      'unchecked',
      warn(
        check,
        `could not check whether the cluster needs this controller: ${message}`,
        'Check `quorate status` on another machine.',
      ),
    );
  return ok(check, 'the controller of this host is not connected to the cluster');
}

/** Judges the loss of the controller `id`, given the voters that are able to commit now. */
export function quorumFinding(
  id: string,
  configuration: ConfigurationView | undefined,
  able: readonly string[],
  statuses: readonly NodeStatus[],
  stopsLastServer: boolean,
): Finding {
  if (configuration === undefined) return ok(check, 'no controller that answers is a member of a cluster');
  const voters = [...new Set(majoritiesOf(configuration).flat())];
  if (voters.every((voter) => voter === id))
    return withVariant(
      'only-voter',
      warn(check, `${id} is the only voter, so writes stop while it is down`, 'Three hosts avoid that.'),
    );
  if (spareVoters(configuration, (voter) => able.includes(voter)) < 0)
    return withVariant(
      'quorum-lost',
      warn(check, 'the cluster has already lost its quorum', '`quorate status` says what to do.'),
    );
  if (stopsLastServer)
    return fail(check, 'this host has the only NATS server that answers', `Start the others first. ${downtimeAdvice}`);
  if (spareVotersWithout(configuration, id, (voter) => able.includes(voter), statuses) >= 0) {
    const split = splitQuorumWarning(
      statuses,
      voters.filter((voter) => voter !== id && able.includes(voter)),
      voters.length,
    );
    return split === null
      ? ok(check, `the cluster keeps its quorum without ${id}`)
      : withVariant('route-lost', warn(check, `without ${id}, ${split.sentence}`, split.remedy));
  }
  const down = voters.filter((voter) => !able.includes(voter));
  const sentence = `stopping ${id} would cost the cluster its quorum`;
  const others = statuses.filter(({ node }) => node !== id && voters.includes(node));
  const full = others.filter((status) => lacksSpace(status) || isFullBy(status)).map(({ node }) => node);
  if (full.length > 0)
    return fail(check, `${sentence}, because of a full disk`, `Free space on ${inOrder(full)}. ${downtimeAdvice}`);
  if (down.length === 0)
    return fail(check, `${sentence}, which needs every voter`, `Add a host first. ${downtimeAdvice}`);
  return fail(
    check,
    `${sentence}, because ${inOrder(down)} ${down.length === 1 ? 'is' : 'are'} not healthy`,
    `Start or replace ${inOrder(down)} first. ${downtimeAdvice}`,
  );
}
