/** Words the remedy of a command that has failed inside the pod of a controller. */

import { existsSync } from 'node:fs';
import { parse } from 'yaml';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { saveFromDisk } from '../../../messaging/rules/health/advise/copies.js';
import { emptyVolume, forPod, isPod, type Pod, planAgain } from '../../../messaging/rules/health/word/pods.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import * as at from '../host/layout.js';
import { deployedPlace } from '../host/own-place.js';

/** This function is pure. */
export function remedyInPod(
  { code, remedy }: QuorateError,
  pod: Pod,
  { isController, hasKey }: Readonly<Record<'isController' | 'hasKey', boolean>>,
): string {
  if (!hasKey) {
    const replicas = Number(/\d+$/.exec(pod.name)) + 1;
    return `The plan has no key for ${pod.name}. Instead of scaling the StatefulSet, run ${planAgain(`--replicas ${replicas}`)}. Give a higher number for further pods.`;
  }
  if (isController && code === 'damaged')
    return forPod(
      `If \`quorate status\` shows a leader, replace the data of this pod: \`${emptyVolume(pod)}\`. Otherwise keep its volume, which may hold the only copy. Examine it with \`quorate doctor --data-dir DIR\`, and save it with ${saveFromDisk}.`,
      pod,
      false,
    );
  if (code === 'not-writable') return 'Give the pods a new fsGroup, and Kubernetes hands their volumes to that group.';
  if (isController) return forPod(remedy, pod, false);
  if (code === 'data-dir-locked')
    return 'The controller of this pod keeps running. `quorate status` on your own machine names the steps for pods.';
  if (code !== 'nats-unreachable' && code !== 'nats-refused') return remedy;
  return "A pod has no operator's key. Run this command on the machine with the key folder, where `quorate deploy plan` has added a context.";
}

/** Returns the error unchanged anywhere else. */
export function withPodRemedy(error: unknown, env: NodeJS.ProcessEnv, isController: boolean): unknown {
  const id = env['POD_NAME'] ?? '';
  const pod = tryOr(
    () => deployedPlace({ id, nats: parse(readTextFile(at.hostConfigPaths.controller)).nats }, env),
    null,
  );
  if (!isPod(pod) || !(error instanceof QuorateError)) return error;
  const remedy = remedyInPod(error, pod, { isController, hasKey: existsSync(`${at.configFolder}/${id}.creds`) });
  return QuorateError.fromWire({ ...error.toWire(), remedy });
}
