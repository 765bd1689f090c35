/**
 * Checks of a candidate, which is a controller that is about to join. The leader probes the candidate, and measures its
 * clock, disk and NATS connection, because the candidate will depend on them as a member.
 */

import { advertisedOf, advertiseRemedy, skippedInWords } from '../../../messaging/nats/advertised.js';
import { maxPayloadNeededBytes, natsRoundTripFailMs, natsRoundTripWarnMs } from '../../../messaging/nats/needs.js';
import { diskBytesNeeded, gatesBeyond, sharingNoProtocol } from '../../../messaging/rules/health/advise/joining.js';
import { isLeftBehind, reuseRemedy } from '../../../messaging/rules/health/advise/removed.js';
import { lostRoutesAmong } from '../../../messaging/rules/health/judge/routes.js';
import { isPod, planAgain } from '../../../messaging/rules/health/word/pods.js';
import { membersAt } from '../../../messaging/rules/health/word/route-reasons.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { plural } from '../../../messaging/util/words.js';
import { controllersMax } from '../../../messaging/wire/schemas/router.js';
import { membersOf } from '../../raft/index.js';
import { type Facts, heardOf, isMemberNow, type Probe, placeIn, rivalRemedy, statusesNow } from '../facts.js';
import { type Answer, blaming, bytes, type Check, fail, milliseconds, ok, type Subject, warn } from './check.js';

export const clockOffsetWarnMs = 250;
export const clockOffsetFailMs = 10_000;
export const syncLatencyWarnMs = 20;
/** Limit on sync latency. With a slower sync, acknowledging an append may take longer than an election timeout. */
export const syncLatencyFailMs = 150;

/** The limits on latency are those for this election timeout, which is the default. They grow with a longer one. */
const baseTimeoutMs = 200;
const scaled = (limitMs: number, { leader }: Facts): number =>
  limitMs * Math.max(1, leader.electionTimeoutMs / baseTimeoutMs);
const tooLong = ({ leader }: Facts): string =>
  `too long for the election timeout of ${milliseconds(leader.electionTimeoutMs)}`;

type Answered = Extract<Probe, { type: 'answered' }>;

/** Defines a check of the candidate's answers to the probe. The check fails if the candidate did not answer. */
function ofCandidate(
  check: Omit<Check, 'answer' | 'ofCandidate'> & {
    readonly judge: (candidate: Answered, facts: Facts, subject: Subject) => Answer;
  },
): Check {
  const { judge, ...rest } = check;
  return {
    ...rest,
    ofCandidate: true,
    answer: (facts, subject) =>
      facts.probe.type === 'answered'
        ? judge(facts.probe, facts, subject)
        : (notAsked(facts, subject) ?? silent(facts, 'unknown: the candidate did not answer', unreachableRemedy)),
  };
}

/** While a route is lost, the candidate may be running behind it. */
function silent(facts: Facts, sentence: string, remedy: string | undefined): Answer {
  return blaming(membersAt(lostRoutesAmong(statusesNow(facts))), fail(sentence, remedy));
}

/** A member is not probed, so its silence is no cause of its own. */
function notAsked(facts: Facts, subject: Subject): Answer | undefined {
  return isMemberNow(facts, subject.target) ? memberAlready(facts, subject) : undefined;
}

const unreachableRemedy =
  'Start the controller with this cluster name and NATS server; `quorate status` lists all reachable controllers.';

export const candidateReachable: Check = {
  name: 'candidate-reachable',
  remedy: unreachableRemedy,
  ofCandidate: true,
  answer: (facts, subject) => {
    const { probe } = facts;
    const { target } = subject;
    if (probe.type === 'answered') return ok(`${target} answers`);
    return (
      notAsked(facts, subject) ??
      silent(
        facts,
        `${target} does not answer${probe.type === 'unreachable' ? `: ${probe.reason}` : ''}`,
        isPod(placeIn(facts, target))
          ? `\`quorate status\` lists the pods that run. For a new pod, run ${planAgain('--replicas N')}.`
          : undefined,
      )
    );
  },
};

const nothingToDo = 'There is nothing to do: `quorate members` lists the members.';

export const candidateNotMember: Check = {
  name: 'candidate-not-member',
  remedy: nothingToDo,
  ofCandidate: true,
  answer: (facts, subject) =>
    isMemberNow(facts, subject.target) ? memberAlready(facts, subject) : ok(`${subject.target} is not a member yet`),
};

/** A join with the other role was meant as a change of the role. */
function memberAlready({ configuration }: Facts, { target, parameters }: Subject): Answer {
  const role = configuration.learners.includes(target) ? 'learner' : 'voter';
  if (parameters.workflow !== 'join' || parameters.role === role)
    return fail(`${target} is a member already`, nothingToDo);
  const command = `quorate members ${role === 'learner' ? 'promote' : 'demote'} ${shellOperands(target)}`;
  return fail(`${target} is a ${role} already`, `Make it a ${parameters.role}: \`${command}\`.`);
}

export const candidateIdUnused: Check = {
  name: 'candidate-id-unused',
  remedy: 'Check that this is the controller that you mean. No data from the old directory is used.',
  ofCandidate: true,
  answer: ({ configuration }, { target }) => {
    if (!configuration.removed.includes(target)) return ok(`the id ${target} was never used`);
    return warn(
      `a member with the id ${target} was removed earlier; the blank controller joins as a new member, and the old data directory stays removed`,
    );
  },
};

export const candidateBlank = ofCandidate({
  name: 'candidate-blank',
  remedy: 'Stop the controller, make it blank with `quorate reset --data-dir DIR`, and start it without --bootstrap.',
  judge: (candidate, facts, subject) => {
    const { target } = subject;
    const own = heardOf(facts, target)?.status;
    const ofRival =
      rivalRemedy(facts, candidate.clusterId) ??
      'If that cluster holds no data that you need, stop the controller, make it blank with `quorate reset --data-dir DIR`, and start it without --bootstrap. Otherwise join another controller.';
    switch (candidate.state) {
      case 'blank':
        return ok(`${target} is blank`);
      case 'member':
        return candidate.clusterId === facts.clusterId
          ? fail(
              `${target} reports that it is a member of this cluster`,
              isMemberNow(facts, target) ? memberAlready(facts, subject).remedy : undefined,
            )
          : fail(
              `${target} is a member of another cluster (${candidate.clusterId}): it was started with --bootstrap`,
              ofRival,
            );
      case 'removed':
        return fail(
          `${target} was removed from a cluster`,
          own && isPod(own.host)
            ? reuseRemedy(target, isLeftBehind(own), 'DIR', own.host)
            : 'Stop it, make it blank with `quorate reset --data-dir DIR`, and start it again.',
        );
      case 'standalone':
        return fail(`${target} is standalone, with its own model`, ofRival);
      case 'starting':
      case 'stopping':
        return fail(`${target} is ${candidate.state}`, 'Wait until it runs, then try again.');
      case 'damaged':
        return fail(
          `the data directory of ${target} is damaged`,
          'Stop the controller, move the damaged directory away, and start it on an empty one.',
        );
    }
  },
});

export const candidateCluster = ofCandidate({
  name: 'candidate-cluster',
  remedy: 'Start it with the name of this cluster, on an empty data directory.',
  judge: (candidate, facts, { target }) => {
    if (candidate.cluster !== facts.cluster)
      return fail(`${target} is configured for the cluster ${candidate.cluster}, not ${facts.cluster}`);
    if (candidate.clusterId !== null && candidate.clusterId !== facts.clusterId)
      return fail(`${target} has the cluster id ${candidate.clusterId}, not ${facts.clusterId}`);
    return ok(`${target} is configured for ${facts.cluster}`);
  },
});

export const candidateAlone: Check = {
  name: 'candidate-id-unique',
  remedy: 'Stop one of them, or give it another id.',
  ofCandidate: true,
  answer: ({ heard }, { target }) =>
    heard.some(({ status, twice }) => twice && status.node === target)
      ? fail(`two processes use the id ${target}`)
      : ok(`no other process uses the id ${target}`),
};

export const candidateNameUnique = ofCandidate({
  name: 'candidate-name-unique',
  remedy: 'Give the candidate another name.',
  judge: (candidate, { members }, { target }) => {
    const holder = members.find(({ id, name }) => name === candidate.name && id !== target);
    return holder === undefined
      ? ok(`no member has the name ${candidate.name}`)
      : fail(`the member ${holder.id} has the name ${candidate.name} already`);
  },
});

export const candidateVersion = ofCandidate({
  name: 'candidate-version',
  remedy: 'Install the version of the members on the candidate, and restart it.',
  judge: (candidate, { leader, members }, { target }) => {
    const strangers = sharingNoProtocol([leader, ...members], candidate.protocol);
    if (strangers.length > 0) {
      return fail(
        `${target} (version ${candidate.version}) shares no protocol version with ${[...new Set(strangers.map(({ id }) => id))].join(', ')}`,
      );
    }
    return candidate.version === leader.version
      ? ok(`${target} runs version ${candidate.version}, as the leader does`)
      : warn(`${target} runs version ${candidate.version}, the leader ${leader.version}`);
  },
});

export const candidateFeatures = ofCandidate({
  name: 'candidate-features',
  remedy:
    'Install the version of the members on the candidate, and restart it. An enabled feature is never disabled again.',
  judge: (candidate, { gates }, { target }) => {
    const beyond = gatesBeyond(gates, candidate.protocol);
    return beyond.length === 0
      ? ok(
          `${target} supports protocol versions up to ${candidate.protocol.max}; ${plural(gates.length, 'feature')} enabled`,
        )
      : fail(
          `${target} supports protocol versions up to ${candidate.protocol.max}; the cluster uses ${beyond.map(({ gate, version }) => `${gate} of version ${version}`).join(', ')}`,
        );
  },
});

export const candidateClock = ofCandidate({
  name: 'candidate-clock',
  remedy: 'Synchronise both clocks with NTP.',
  judge: ({ clockOffsetMs }, _facts, { target }) => {
    const offset = Math.abs(clockOffsetMs);
    const said = `the clock of ${target} is ${milliseconds(offset)} ${clockOffsetMs < 0 ? 'behind' : 'ahead of'} the leader's`;
    if (offset > clockOffsetFailMs) return fail(said);
    return offset > clockOffsetWarnMs ? warn(said) : ok(said);
  },
});

export const candidateDiskSpace = ofCandidate({
  name: 'candidate-disk-space',
  remedy: 'Free or add space on the disk of its data directory.',
  judge: ({ diskFreeBytes }, { leader }) => {
    const needed = diskBytesNeeded(leader.dataBytes);
    const said = `${bytes(diskFreeBytes)} are free, ${bytes(needed)} are needed`;
    if (diskFreeBytes < needed) return fail(said);
    return diskFreeBytes < 2 * needed ? warn(said) : ok(said);
  },
});

export const candidateDiskLatency = ofCandidate({
  name: 'candidate-disk-latency',
  remedy: 'Use a faster disk, or stop other programs that write to this one.',
  judge: ({ syncLatencyMs }, facts) => {
    const said = `a synced disk write takes ${milliseconds(syncLatencyMs)}`;
    if (syncLatencyMs > scaled(syncLatencyFailMs, facts)) return fail(`${said}: ${tooLong(facts)}`);
    return syncLatencyMs > syncLatencyWarnMs ? warn(`${said}: this would slow down every commit`) : ok(said);
  },
});

export const candidateNatsLatency = ofCandidate({
  name: 'candidate-nats-latency',
  remedy:
    'Connect it to a NATS server closer to the members, or raise --election-timeout on all controllers to ten times the round trip.',
  judge: ({ natsRoundTripMs }, facts) => {
    const said = `a round trip over NATS takes ${milliseconds(natsRoundTripMs)}`;
    if (natsRoundTripMs > scaled(natsRoundTripFailMs, facts)) return fail(`${said}: ${tooLong(facts)}`);
    return natsRoundTripMs > scaled(natsRoundTripWarnMs, facts) ? warn(said) : ok(said);
  },
});

export const candidateMaxPayload = ofCandidate({
  name: 'candidate-max-payload',
  remedy: `Set max_payload of that NATS server to at least ${maxPayloadNeededBytes} bytes (the default is 1 MiB).`,
  judge: ({ maxPayloadBytes }) => {
    const said = `its NATS server accepts messages of up to ${bytes(maxPayloadBytes)}, ${bytes(maxPayloadNeededBytes)} are needed`;
    return maxPayloadBytes < maxPayloadNeededBytes ? fail(said) : ok(said);
  },
});

export const candidateCredentials = ofCandidate({
  name: 'candidate-credentials',
  remedy: 'Grant its NATS user the subjects that docs/reference/protocol.md lists for a controller.',
  judge: ({ deniedSubjects }, _facts, { target }) => {
    if (deniedSubjects === null)
      return warn(
        `${target} has not tested its credentials`,
        'Check that its NATS user may use the subjects that docs/reference/protocol.md lists for a controller.',
      );
    return deniedSubjects.length === 0
      ? ok('its credentials allow all subjects of a member')
      : fail(`NATS refused these subjects: ${deniedSubjects.join(', ')}`);
  },
});

export const candidateAddresses = ofCandidate({
  name: 'candidate-addresses',
  remedy: advertiseRemedy,
  judge: ({ addresses = [], notAdvertised = advertisedOf(addresses).skipped }) =>
    notAdvertised.length === 0
      ? ok('routers can read the addresses that it advertises')
      : warn(`routers cannot use the advertised ${skippedInWords(notAdvertised)}`),
});

export const memberLimit: Check = {
  name: 'member-limit',
  remedy: 'Remove a member first: `quorate members` lists them.',
  answer: (facts, { target }) => {
    const others = membersOf(facts.configuration).filter((id) => id !== target).length;
    return others < controllersMax
      ? ok(`there will be ${plural(others + 1, 'member')}, of at most ${controllersMax}`)
      : fail(`the cluster has ${others} members, and routers accept a list of at most ${controllersMax}`);
  },
};

/** Checks of every new member, whether it joins or replaces another, in the order of their display. */
export const candidateChecks: readonly Check[] = [
  candidateNotMember,
  candidateIdUnused,
  candidateReachable,
  candidateAlone,
  candidateBlank,
  candidateCluster,
  candidateNameUnique,
  candidateVersion,
  candidateFeatures,
  candidateClock,
  candidateDiskSpace,
  candidateDiskLatency,
  candidateNatsLatency,
  candidateMaxPayload,
  candidateCredentials,
  candidateAddresses,
];
