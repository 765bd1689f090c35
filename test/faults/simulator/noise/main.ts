/** `npm run faults noise`: measures both error rates of rollouts. */
import { readOptions } from '../../../support/options.js';
import { guidePolicy, rateOf } from './error-rates.js';

const options = readOptions(
  {
    command: 'npm run faults noise',
    purpose: 'Counts the harmless changes that complete in a noisy fleet, and the harmful ones that stop in time.',
    examples: [
      ['', 'with the policy of the guide'],
      ['--routers 50 --tolerate 1', 'with another fleet and tolerance'],
    ],
  },
  {
    routers: { type: 'string', default: '20,200,1000', describe: 'the sizes of the fleets' },
    seeds: { type: 'string', number: 'whole', default: '200', describe: 'rollouts for each figure' },
    stages: { type: 'string', default: guidePolicy.stages, describe: 'of the policy' },
    tolerate: { type: 'string', default: guidePolicy.tolerate, describe: 'of the policy' },
  },
);

const printRow = (cells: readonly unknown[]): void => void process.stdout.write(`| ${cells.join(' | ')} |\n`);
printRow(['routers', 'changed', 'harmless completes', 'direct harm stops', 'indirect harm stops']);
for (const routers of options.routers.split(',').map(Number))
  for (const sites of [1, 10, routers]) {
    const rates = await Promise.all(
      (['harmless', 'direct', 'indirect'] as const).map((effect) =>
        rateOf({ routers, sites, policy: options }, effect, Number(options.seeds)),
      ),
    );
    printRow([routers, sites, ...rates.map(({ right, of }) => `${right} of ${of}`)]);
  }

printRow(['routers', 'two harmless: completes', 'beside direct harm: completes', 'beside a harmless one: harm stops']);
for (const routers of options.routers.split(',').map(Number)) {
  const pairs = [
    ['harmless', 'harmless'],
    ['harmless', 'direct'],
    ['direct', 'harmless'],
  ] as const;
  const rates = await Promise.all(
    pairs.map(([effect, beside]) =>
      rateOf({ routers, sites: routers, beside, policy: options }, effect, Number(options.seeds)),
    ),
  );
  printRow([routers, ...rates.map(({ right, of }) => `${right} of ${of}`)]);
}
