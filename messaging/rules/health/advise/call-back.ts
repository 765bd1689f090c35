import { inOrder } from '../../../util/words.js';
import type { NodeStatus } from '../../../wire/schemas/status.js';

/** Says how to bring back the members that an election waits for. Some of them may be running without their data. */
export function callBackAdvice(
  awaited: readonly string[],
  running: readonly NodeStatus[],
  howToStart: (ids: readonly string[]) => string = () => '',
): string {
  const blank = awaited.filter((id) => running.some(({ node, state }) => node === id && state === 'blank'));
  const unfiled = awaited.filter((id) =>
    running.some(({ node, alarms }) => node === id && alarms.some(({ code }) => code === 'data-dir-lost')),
  );
  const stopped = awaited.filter((id) => !blank.includes(id) && !unfiled.includes(id));
  const start = stopped.length === 0 ? [] : [`Start ${inOrder(stopped)} on the original data${howToStart(stopped)}.`];
  const restart = blank.map((id) => `${id} runs on an empty directory: restart it on its original data.`);
  const putBack = unfiled.map((id) => `Keep ${id} running until its model is saved, or its directory is back.`);
  return [...start, ...restart, ...putBack].join(' ');
}
