/**
 * Advice for the pods of `quorate deploy plan --kubernetes`. A pod cannot be stopped, and nothing can be run in one that
 * crashes. A volume is therefore examined in a maintenance pod, and made blank by deleting its claim.
 */

import { shellOperands, shellOption, shellWord } from '../../../util/shell-word.js';
import type { Place } from '../../../wire/schemas/hosts.js';

export type Pod = Place & { readonly platform: 'kubernetes' };

export const isPod = (place: Place | null | undefined): place is Pod => place?.platform === 'kubernetes';

export const kubectl = ({ namespace = 'quorate' }: Pick<Place, 'namespace'>, words: string): string =>
  `kubectl ${shellOption('namespace', namespace)} ${words}`;

export const planAgain = (options: string): string => `\`quorate deploy plan ${options}\`, and apply its file`;

/** Deletes the data, so it is advised only while a leader has it too, or after it was saved. */
export const emptyVolume = (pod: Pod): string =>
  kubectl(pod, `delete ${shellWord(`pvc/data-${pod.name}`)} ${shellWord(`pod/${pod.name}`)}`);

/** A forced pod starts again at once, even if the old one still runs. */
export const ifNodeIsOff = (pod: Pod): string =>
  `Only if you know that its node is switched off: \`${kubectl(pod, `delete pod ${shellWord(pod.name)} --force`)}\`.`;

export const rejoinAdvice = (pod: Pod): string =>
  `To use the pod again, delete its data (\`${emptyVolume(pod)}\`), and then run \`quorate members join ${shellOperands(pod.name)}\`.`;

export const maintenancePod = 'quorate-maintenance';
const dataFolder = '/var/lib/quorate';

export function startMaintenance(pod: Pod): string {
  const read = kubectl(pod, `get configmap ${maintenancePod} -o 'jsonpath={.data.pod}'`);
  const wait = kubectl(pod, `wait --for condition=Ready --timeout 5m pod/${maintenancePod}`);
  return `${read} | sed ${shellWord(`s/@pod/${pod.name}/`)} | kubectl create -f - && ${wait}`;
}

function inMaintenance(pod: Pod, command: string): string {
  const line = command.replace('--data-dir DIR', `--data-dir ${shellWord(dataFolder)}`);
  const file = 'model.snapshot';
  const exec = kubectl(pod, `exec -it ${maintenancePod} -- ${line.replace(' FILE ', ` ${file} `)}`);
  if (!line.includes(' FILE ')) return exec;
  return `${exec} && ${kubectl(pod, `cp ${maintenancePod}:${file} FILE`)}`;
}

const saveOf = (id: string): string => `quorate snapshot save FILE ${shellOption('node', id)}`;

const onDirectory = /(?<=`)quorate [^`]*--data-dir\s[^`]*(?=`)/g;

/** A pod is neither stopped nor started by hand, so those steps are taken out of the advice about its directory. */
function withoutStops(remedy: string, pod: Pod, isRunning: boolean): string {
  if (remedy.search(onDirectory) < 0) return remedy;
  const inCaseOf = (initial: string, text: string): string =>
    initial === 'S' ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  // A controller that finds damage at its start exits, and so frees the directory.
  const restart = isRunning ? `restart the pod (\`${kubectl(pod, `delete pod ${shellWord(pod.name)}`)}\`), and ` : '';
  return remedy
    .replaceAll(/\b([Ss])top ([^,.`]+), (?:and )?make (?:it|them|its directory) blank/g, (_, s, whom) =>
      inCaseOf(s, `make ${whom} blank`),
    )
    .replaceAll(/\b([Ss])top (?:it|the controller),? and (?:run|on its host:)(?= `)/g, (_, s) =>
      inCaseOf(s, `${restart}run`),
    )
    .replaceAll(
      /stop the controller\. To reuse its machine, |, (?:and )?start it with (?:a new|another) (?:--)?id/g,
      '',
    )
    .replaceAll('join that id:', 'join it:')
    .replaceAll(/stop it, then (?=`)|, (?:and )?start it(?: again| without --bootstrap)?(?=[,.])/g, '');
}

/**
 * Rewrites the commands of a remedy that need the directory of a stopped controller. It matches the text, because the
 * remedies of alarms have no other form. `pod-remedies.test.ts` fails if a reworded remedy no longer matches.
 * @param isRunning whether the controller keeps running, and so keeps its directory locked
 */
export function forPod(remedy: string, place: Place | null | undefined, isRunning: boolean): string {
  if (!isPod(place)) return remedy;
  let needsMaintenance = false;
  const rewritten = withoutStops(remedy, place, isRunning).replaceAll(onDirectory, (command) => {
    if (command.startsWith('quorate restore ')) return 'quorate bootstrap --recover-from FILE';
    // A reset keeps a backup, and so must this.
    if (isRunning && command.startsWith('quorate reset '))
      return remedy.includes(saveOf(place.name))
        ? emptyVolume(place)
        : `${saveOf(place.name)} && ${emptyVolume(place)}`;
    needsMaintenance = true;
    return inMaintenance(place, command);
  });
  if (!needsMaintenance) return rewritten;
  const firstUse = rewritten.indexOf(`exec -it ${maintenancePod}`);
  const sentenceAt = /^.*\. /s.exec(rewritten.slice(0, firstUse))?.[0].length ?? 0;
  const start = `The next commands need a maintenance pod on the volume of ${place.name}: \`${startMaintenance(place)}\`.`;
  return `${rewritten.slice(0, sentenceAt)}${start} ${rewritten.slice(sentenceAt)} Delete the maintenance pod afterwards: \`${kubectl(place, `delete pod ${maintenancePod}`)}\`.`;
}

/** Unless an alarm says to save the model of its own controller, only the operator knows which pod is meant. */
export function alarmRemedy(remedy: string, host: Place | undefined): string {
  return isPod(host)
    ? forPod(remedy, remedy.includes(saveOf(host.name)) ? host : { ...host, name: 'POD' }, true)
    : remedy;
}
