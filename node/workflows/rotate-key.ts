/** Rotation of a controller's key. Normally the controller switches to its new key before the old one is revoked. */
import { keys } from './checks/index.js';
import type { ParametersOf, Verification, Workflow } from './definition.js';
import { contactHealthyMs } from './facts.js';
import { impactNow, impactWithout } from './impact.js';
import {
  connectionMaxMs,
  isCutOff,
  keyChecks,
  keySteps,
  repeatRemedy,
  serversRefuseKey,
  silencesOf,
} from './steps/keys.js';
import { failed, waitUntil } from './steps/waits.js';

const targetConnected: Verification = {
  name: 'target-connected',
  title: (target, parameters) =>
    keys.cutsOff(parameters)
      ? `${target} has reconnected, or waits for its new key`
      : `${target} reaches the leader with its new key`,
  run: async (work) => {
    const { actions, target, parameters } = work;
    const beganAt = actions.now();
    const isHeard = (): boolean =>
      silencesOf(work).every((silentMs) => silentMs < Math.min(contactHealthyMs, actions.now() - beganAt));
    await waitUntil(work, {
      forMs: connectionMaxMs,
      until: () =>
        isHeard() || (keys.cutsOff(parameters) && isCutOff(work)) || 'it has been silent since the revocation',
      otherwise: () =>
        failed(
          `${target} has been silent since its old key was revoked`,
          `Read the log of ${target}, and run \`quorate check nats\` on ${work.actions.status(target)?.status.host?.name ?? 'its host'}.`,
        ),
    });
    return isHeard() ? 'it is connected' : 'it is cut off until it has the new file';
  },
};

export const rotateKey: Workflow<ParametersOf<'rotate-key'>> = {
  name: 'rotate-key',
  summary:
    'Replaces the key of a controller. `quorate auth rotate controller` starts the operation, and must keep running until it ends, because the keys are on its machine. The first two steps are omitted if the controller can switch to its new key before the old one is revoked.',
  example: { workflow: 'rotate-key', node: 'ID', cutsOff: false },
  title: ({ node }) => `rotate the key of ${node}`,
  outcome: ({ node }) => `The key of ${node} is replaced`,
  controller: ({ node }) => node,
  repeatRemedy,
  impact: ({ node, cutsOff }, facts) => (cutsOff ? impactWithout(facts, node) : impactNow(facts)),
  worksAlone: true,
  checks: keyChecks,
  steps: keySteps,
  verifications: [serversRefuseKey, targetConnected],
};
