/**
 * Checks and steps shared by the revocation and the rotation of a controller's key. Controllers cannot revoke keys, so
 * the operator's command does it while the leader waits in the revoke step. The command republishes its report until
 * the operation ends, so that a new leader receives it too.
 */
import { type KeyReport, revokeStepName } from '../../../messaging/wire/schemas/operations.js';
import { cluster, keys } from '../checks/index.js';
import type { Step, Verification, Work } from '../definition.js';
import { contactHealthyMs } from '../facts.js';
import { transferLeadership } from '../remove.js';
import { failed, waitUntil } from './waits.js';

/**
 * If the command sends no report for this long, it is assumed to have exited. The operation then fails, so that it does
 * not block all others.
 */
export const commandSilenceMaxMs = 15_000;
/** Time limit for the command. It covers switching keys, running a reload command and testing the NATS servers. */
export const revocationMaxMs = 180_000;
export const connectionMaxMs = 15_000;

export const keyChecks = [
  cluster.leaderCommittedInTerm,
  keys.keyOperationsUnderstood,
  ...cluster.nothingInProgress,
  keys.quorumRemains,
];

/** A revocation is first saved in the folder of the keys, and `quorate auth push` sends it to the NATS servers. */
const pushRemedy = 'When all NATS servers are running, run `quorate auth push` on the machine with the keys.';
export const repeatRemedy =
  'On the machine with the keys, run `quorate auth push`, which completes a revocation that was saved. If `quorate auth list` still shows the old key, repeat the command.';

const checkQuorum: Step = {
  name: 'check-quorum',
  title: (target) => `Check again that the quorum does not need ${target}`,
  applies: keys.cutsOff,
  run: async (work) => {
    await work.recheck('check-quorum');
    return `the quorum does not need ${work.target}`;
  },
};

/** Resolves to the command's last report, once it has finished. */
async function finalReport(work: Work): Promise<KeyReport> {
  const { actions, operation, target } = work;
  const beganAt = actions.now();
  const unknown = `it is not known whether the key of ${target} is revoked`;
  let last: KeyReport = { state: 'working', sentence: '' };
  await waitUntil(work, {
    forMs: revocationMaxMs,
    until: () => {
      const heard = actions.keyReport(operation.id);
      last = heard?.report ?? last;
      if (last.state !== 'working') return true;
      if (Math.min(heard?.ageMs ?? Number.POSITIVE_INFINITY, actions.now() - beganAt) > commandSilenceMaxMs)
        throw failed(`the command has not reported for ${commandSilenceMaxMs / 1_000} s, so ${unknown}`, repeatRemedy);
      return 'waiting for the command';
    },
    otherwise: () => failed(`the command did not finish in ${revocationMaxMs / 1_000} s, so ${unknown}`, repeatRemedy),
  });
  return last;
}

const revoke: Step = {
  name: revokeStepName,
  title: (target) => `Revoke the current key of ${target}`,
  noReturn: {
    because: 'the command is revoking the key, and a revoked key never works again',
    instead: 'Wait until the operation ends, which takes only seconds.',
  },
  run: async (work) => {
    const { state, sentence } = await finalReport(work);
    if (state === 'failed') throw failed(sentence, repeatRemedy);
    return 'the revocation is saved';
  },
};

/** Leadership is transferred only if the target is cut off. A leader that switches to a new key transfers it itself. */
export const keySteps: readonly Step[] = [{ ...transferLeadership, applies: keys.cutsOff }, checkQuorum, revoke];

export const serversRefuseKey: Verification = {
  name: 'servers-refuse-key',
  title: () => 'Each NATS server refuses the revoked key',
  run: async (work) => {
    const { state, sentence } = await finalReport(work);
    if (state !== 'refused') throw failed(`the key of ${work.target} may still work: ${sentence}`, pushRemedy);
    return sentence;
  },
};

/** The time since the leader last received the target's status and, if it is a member, since its last Raft contact. */
export function silencesOf({ actions, target }: Work): readonly number[] {
  const progress = actions.progress(target);
  const ofStatus = actions.status(target)?.ageMs ?? Number.POSITIVE_INFINITY;
  return progress === undefined ? [ofStatus] : [ofStatus, progress.lastContactMs ?? Number.POSITIVE_INFINITY];
}

/**
 * Whether the target has been silent for so long that the checks of the next operation will not count it as healthy.
 */
export function isCutOff(work: Work): boolean {
  return silencesOf(work).every((silentMs) => silentMs > contactHealthyMs);
}
