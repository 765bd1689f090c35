/**
 * Revocation of a controller's key. A voter stays in the configuration, so the other voters must have a quorum without
 * it.
 */
import type { ParametersOf, Verification, Workflow } from './definition.js';
import { impactWithout } from './impact.js';
import { connectionMaxMs, isCutOff, keyChecks, keySteps, repeatRemedy, serversRefuseKey } from './steps/keys.js';
import { failed, waitUntil } from './steps/waits.js';

const targetCutOff: Verification = {
  name: 'target-cut-off',
  title: (target) => `The leader receives no more messages from ${target}`,
  run: async (work) => {
    const { target } = work;
    await waitUntil(work, {
      forMs: connectionMaxMs,
      until: () => isCutOff(work) || 'it sent a message a moment ago',
      otherwise: () =>
        failed(
          `${target} is still connected, although the NATS servers refuse its key`,
          `Find out which NATS server and which key it uses: run \`quorate check nats\` on the host of ${target}.`,
        ),
    });
    return 'it is silent';
  },
};

export const revokeKey: Workflow<ParametersOf<'revoke-key'>> = {
  name: 'revoke-key',
  summary:
    'Revokes the key of a controller. `quorate auth revoke controller` starts the operation, and must keep running until it ends, because the keys are on its machine.',
  example: { workflow: 'revoke-key', node: 'ID' },
  title: ({ node }) => `revoke the key of ${node}`,
  outcome: ({ node }) => `The key of ${node} is revoked`,
  controller: ({ node }) => node,
  repeatRemedy,
  impact: ({ node }, facts) => impactWithout(facts, node),
  worksAlone: true,
  checks: keyChecks,
  steps: keySteps,
  verifications: [serversRefuseKey, targetCutOff],
};
