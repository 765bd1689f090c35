/** The warnings and the further steps of a plan for Kubernetes. */

import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import { configurationOf } from '../../../messaging/rules/health/judge/members.js';
import { kubectl } from '../../../messaging/rules/health/word/pods.js';
import {
  natsServerVersionShipped,
  serverVersionFindings,
} from '../../../messaging/rules/operations/server-versions.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { inOrder } from '../../../messaging/util/words.js';
import { identityOf, inOperatorMode } from '../../auth/folder/deployment.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import { type KubernetesPlan, type Plan, votersMax } from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { operatorMode } from '../../auth/keys.js';
import { factsOf } from '../../session/cluster-view.js';
import type { Heard } from '../plan/sightings.js';
import { earlierMembersFinding } from '../rolling/upgrade-path.js';

export const defaultNatsImage = `docker.io/library/nats:${natsServerVersionShipped}`;

/** Judges the image of nats-server, if its tag names a version. A tag such as `2.11` stands for its latest patch. */
export async function imageWarnings(store: AuthStore, plan: Plan): Promise<readonly string[]> {
  if (plan.platform !== 'kubernetes') return [];
  const [, series, patch] = /:v?(\d+\.\d+)(\.\d+)?[^:/]*(?:@.*)?$/.exec(plan.natsImage) ?? [];
  if (series === undefined) return [];
  const isOpen = store.exists() && (await operatorMode()).opensLeafPort(inOperatorMode(store.read(), 'a plan'));
  const change = `quorate deploy plan --nats-image ${defaultNatsImage}${folderFlags(store).dir}`;
  return serverVersionFindings(`the image ${plan.natsImage}`, series + (patch ?? '.999'), isOpen)
    .filter(({ outcome }) => outcome !== 'ok')
    .map(({ sentence }) => `${sentence.replace('.999', '')}. Run \`${change}\`.`);
}

/** A StatefulSet whose pods start in parallel replaces the healthy ones even while another is down. This function is pure. */
export function restartWarnings(heard: Heard): readonly string[] {
  const risk = 'Applying the plan restarts pods even while others are down, which can cost the quorum.';
  const facts = factsOf(heard === 'unknown' ? [] : heard, heard === 'unknown' ? '' : (heard[0]?.cluster ?? ''));
  const voters = configurationOf(facts)?.configuration.voters;
  if (voters === undefined)
    return [
      `could not ask the cluster whether it survives a failure. ${risk} If it runs, check \`quorate status\` first.`,
    ];
  const { failuresSurvived, ableVoters } = judgeHealth(facts);
  if ((failuresSurvived ?? 0) > 0) return [];
  const down = voters.filter((id) => (ableVoters.length > 0 ? !ableVoters.includes(id) : !facts.nodes.has(id)));
  const cause = down.length === 0 ? '' : ` without ${inOrder(down)}`;
  return [
    `the cluster survives no failure${cause}. ${risk} Unless this plan is the repair, follow \`quorate status\` first.`,
  ];
}

/**
 * Warns about members that are too old for a rolling replacement of the pods. It cannot refuse, because an image tag need not
 * be a version.
 */
export function releaseWarnings(heard: Heard): readonly string[] {
  const finding = earlierMembersFinding(heard === 'unknown' ? [] : heard);
  return finding === undefined ? [] : [`${finding.sentence}. ${finding.remedy}`];
}

/** The steps for controllers that the plan no longer has, for as long as their keys are valid. */
export function retirementLines(store: AuthStore, plan: KubernetesPlan): readonly string[] {
  const pods = Array.from({ length: votersMax }, (_, index) => `quorate-${index}`).slice(plan.replicas);
  const left = store.exists() ? pods.filter((id) => identityOf(store.read(), 'controller', id) !== undefined) : [];
  if (left.length === 0) return [];
  const { dir } = folderFlags(store);
  return [
    '',
    'Once it is applied and `quorate status` shows a leader, revoke the keys of the removed pods, and delete their volumes:',
    ...left.map((id) => `  quorate auth revoke controller ${shellOperands(id, dir)}`),
    `  ${kubectl(plan, `delete pvc ${left.map((id) => `data-${id}`).join(' ')}`)}`,
    `To scale up again later, run \`quorate auth add controller POD${dir}\` before the plan, and \`quorate members join POD\` after it is applied.`,
  ];
}
