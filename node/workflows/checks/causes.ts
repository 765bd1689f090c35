/** Finds the state of the members that lies behind a finding, so that all such findings give the remedy of the status. Pure. */
import { remedyFor } from '../../../messaging/rules/health/advise/causes.js';
import { staleAfterMs } from '../../../messaging/rules/health/judge/limits.js';
import { type ClusterFacts, heard } from '../../../messaging/rules/health/judge/members.js';
import { lostRoutesAmong } from '../../../messaging/rules/health/judge/routes.js';
import { shellCommands } from '../../../messaging/rules/health/word/commands.js';
import { membersAt } from '../../../messaging/rules/health/word/route-reasons.js';
import type { Cause, Finding } from '../../../messaging/wire/schemas/operations.js';
import { type Facts, heardOf, inabilityIn, isMemberNow, progressOf, statusesNow } from '../facts.js';
import type { Subject } from './check.js';

/** Causes that need an operator come before those that pass by themselves. */
const byUrgency: readonly Cause['type'][] = [
  'unreachable',
  'damaged',
  'disk-full',
  'out-of-contact',
  'not-acknowledging',
  'catching-up',
];

function causeAt(facts: Facts, id: string): Cause['type'] | null {
  const inability = inabilityIn(facts, id);
  if (inability === null) return null;
  if (inability === 'full') return 'disk-full';
  if (inability === 'unanswered') return 'not-acknowledging';
  if (inability !== 'away') return 'catching-up';
  const own = heardOf(facts, id);
  if (own === undefined || own.ageMs > staleAfterMs) return 'unreachable';
  if (own.status.state === 'damaged') return 'damaged';
  // The last status of a member that has just died is recent too.
  return (progressOf(facts, id)?.lastContactMs ?? 0) > own.ageMs + staleAfterMs ? 'out-of-contact' : 'unreachable';
}

function causeAmong(facts: Facts, ids: readonly string[]): Cause | undefined {
  const cutOff = membersAt(lostRoutesAmong(statusesNow(facts)));
  if (cutOff.some((id) => ids.includes(id))) return { type: 'route-lost', nodes: [...cutOff] };
  return byUrgency
    .map((type) => ({ type, nodes: ids.filter((id) => causeAt(facts, id) === type) }))
    .find(({ nodes }) => nodes.length > 0);
}

/** Undefined if the members that a check blames are healthy. */
export function causeAndRemedy(
  facts: Facts,
  blamed: readonly string[],
  subject: Subject,
): Pick<Finding, 'cause' | 'remedy'> | undefined {
  const cause = causeAmong(
    facts,
    blamed.filter((id) => isMemberNow(facts, id)),
  );
  if (cause === undefined) return undefined;
  const cluster: ClusterFacts = {
    now: 0,
    startedAt: null,
    cluster: facts.cluster,
    connection: { up: true, since: 0, lastHeardAt: 0 },
    nodes: new Map(facts.heard.map(({ status, ageMs }) => [status.node, heard(status, -ageMs)])),
  };
  return {
    cause,
    remedy: remedyFor(cause, {
      facts: cluster,
      commands: shellCommands,
      during: subject.parameters,
      isBusy: facts.running !== null,
    }),
  };
}
