import test from 'ava';
import { problemsOf } from '../../../../faults/repairs/advice.js';
import { allOutages, problemsOfOutage } from '../../../../faults/repairs/lost-quorum.js';
import { allStates } from '../../../../faults/repairs/states.js';
import { quickSample } from '../../../../support/sample.js';
import { testSeed } from '../../../../support/seed.js';

const step = 23;

test('a sample of the small states gets advice that its own checks accept', (t) => {
  const sample = allStates().filter((_state, at) => at % step === testSeed() % step);
  t.true(sample.length > 100);
  t.deepEqual(quickSample(sample).flatMap(problemsOf), []);
});

test('after every small loss of the quorum, the advice keeps the last copy, and its recovery is accepted', (t) => {
  const outages = allOutages();
  t.true(outages.length > 400);
  t.deepEqual(quickSample(outages).flatMap(problemsOfOutage).slice(0, 30), []);
});
