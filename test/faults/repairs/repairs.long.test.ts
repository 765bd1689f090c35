import test from 'ava';
import { factsOf } from '../../../console/session/cluster-view.js';
import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { seededRandom } from '../../support/random.js';
import { testSeed } from '../../support/seed.js';
import { problemsOf, stepsIn } from './advice.js';
import { allOutages, firstAdviceOf, statusesOf, titleOfOutage } from './lost-quorum.js';
import { isSimulatedOutage, isSimulatedState, simulateOutage, simulateState } from './simulated.js';
import { allStates, titleOf } from './states.js';
import { Views } from './views.js';

const sampleSize = 20;
const sampleOf = <Item>(all: readonly Item[]): readonly Item[] =>
  seededRandom(testSeed()).shuffle(all).slice(0, sampleSize);

test.serial('in every small state, the advice is accepted, agrees with the dialogs, and heals the cluster', (t) => {
  t.timeout(900_000);
  const states = allStates();
  t.log(`${states.length} states`);
  t.deepEqual(states.flatMap(problemsOf).slice(0, 20), []);
});

/** What an operator acts on: the verdict, and each reason about a controller with the workflows that it names. */
function summaryOf(statuses: readonly NodeStatus[]) {
  const { level, takesWrites, reasons } = judgeHealth(factsOf(statuses, 'demo'));
  const named = reasons.flatMap(({ code, node, remedy }) =>
    node === null ? [] : `${node} ${code} ${stepsIn(remedy).map((step) => Object.values(step).join(' '))}`,
  );
  return { level, takesWrites, reasons: named.toSorted() };
}

test.serial('simulated controllers get the advice of the statuses that are built by hand', async (t) => {
  t.timeout(900_000);
  for (const state of sampleOf(allStates().filter(isSimulatedState)))
    t.deepEqual(
      summaryOf(await simulateState(state, testSeed())),
      summaryOf(new Views(state).statuses),
      titleOf(state),
    );
});

test.serial('so do simulated controllers that have lost their quorum', async (t) => {
  t.timeout(900_000);
  for (const outage of sampleOf(allOutages().filter(isSimulatedOutage))) {
    const views = [await simulateOutage(outage, testSeed()), statusesOf(outage)];
    // Each simulated controller has a directory of its own.
    const [simulated, built] = views.map((each) => ({
      ...summaryOf(each),
      first: firstAdviceOf(each).map((words) => words.replace(/ --data-dir \S+/, '')),
    }));
    t.deepEqual(simulated, built, titleOfOutage(outage));
  }
});
