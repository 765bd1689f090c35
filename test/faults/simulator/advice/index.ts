/**
 * Tests advice by obeying it. After a failure, an operator carries out remedies until none is left. Then the silent
 * controllers return, and the operator does so again. One healthy cluster must remain, with every acknowledged write that
 * the failure left on any disk, unless the operator was told of the loss.
 */
import { judgeHealth } from '../../../../messaging/rules/health/judge/judge.js';
import { simulateSite } from '../fleet/site.js';
import { Estate } from './estate.js';
import { Operator } from './operator.js';
import type { Situation } from './situations.js';

const readAfterMs = 4_000;
const roundsMax = 40;
/** Rounds without a possible remedy, after which the operator stops waiting for one. */
const idleRoundsMax = { duringOutage: 2, afterwards: 20 };
/** Reasons that only more machines can remove, or that need no action. */
const harmless = new Set(['single-voter', 'even-voters', 'ignored-settings', 'few-nats-servers']);

/** Returns what went wrong, or undefined. */
export async function obeyAdvice(
  situation: Situation,
  seed: number,
  onTrace?: (line: string) => void,
): Promise<string | undefined> {
  const { violation } = await simulateSite(seed, onTrace, (site) => {
    const estate = new Estate(site, situation);
    return {
      play: () => play(estate, situation),
      close() {
        for (const machine of estate.machines) machine.abandon();
      },
    };
  });
  return violation && `${violation.check}: ${violation.text}`;
}

async function play(estate: Estate, { spare, sawFailure }: Situation): Promise<void> {
  const operator = new Operator(estate);
  const observe = (): void => {
    operator.openConsole();
    if (spare === 'blank') estate.start(estate.spare);
  };
  await estate.found();
  if (sawFailure) observe();
  await estate.site.time.sleep(1_500);
  await estate.fail();
  if (spare === 'bootstrapped') await estate.bootstrapSpare();
  if (!sawFailure) observe();
  // Writes to a second cluster that the operator did not cause would have to be merged by hand.
  await repair(estate, operator, idleRoundsMax.duringOutage, spare !== 'bootstrapped');
  estate.letAllReturn();
  await repair(estate, operator, idleRoundsMax.afterwards, false);
  const problem = problemOf(estate, operator);
  if (problem !== undefined) estate.site.violate('bad advice', `${problem}, after: ${operator.done.join('; ')}`);
}

async function repair(estate: Estate, operator: Operator, idleMax: number, writes: boolean): Promise<void> {
  for (let [round, idle] = [0, 0]; round < roundsMax && idle < idleMax; round += 1) {
    const written = writes && estate.clients.write(readAfterMs / 2).catch(() => undefined);
    await Promise.all([written, estate.site.time.sleep(readAfterMs)]);
    if (problemOf(estate, operator) === undefined) return;
    idle = (await operator.obey()) ? 0 : idle + 1;
  }
}

function problemOf(estate: Estate, operator: Operator): string | undefined {
  const { size } = estate.clients.acknowledged;
  const { takesWrites, sentence, reasons } = judgeHealth(operator.console);
  const left = reasons.find(({ code }) => !harmless.has(code));
  if (left !== undefined) return `${sentence}: ${left.sentence} ${left.remedy}`;
  if (takesWrites !== true) return sentence;
  if (new Set(estate.machines.map(({ model }) => model?.meta()?.position.timeline.id)).size > 1)
    return 'the controllers are not in one cluster';
  const lacking = estate.machines.find((machine) => estate.heldBy(machine).length < size);
  return lacking && `${lacking.id} lacks acknowledged writes`;
}
