/**
 * `npm run bench sites`: measures a fleet in which each router has a config of its own and one that all share, compared
 * with etcd with one watcher per router. Each router and watcher has its own connection.
 */
import { findTool } from '../../support/checkout.js';
import { readOptions } from '../../support/options.js';
import type { Figures } from '../fleet/common.js';
import { measureEtcd } from './etcd-side.js';
import { measurePolicies, measureSitePolicies } from './policies.js';
import { measureQuorate } from './quorate-side.js';

const given = readOptions(
  {
    command: 'npm run bench sites',
    purpose: 'The time until every router holds its own changed config, or a shared one, beside etcd.',
    examples: [['--routers 1000,10000 --delivery-only', 'how the time grows with the fleet']],
  },
  {
    routers: { type: 'string', default: '250,500,1000', describe: 'sizes of the fleet; 0 for none' },
    policies: {
      type: 'string',
      default: '200,2000',
      describe: 'numbers of policies, one for each service; 0 for none',
    },
    'site-policies': {
      type: 'string',
      default: '90,900',
      describe: 'numbers of routers with a policy each; 0 for none',
    },
    heap: {
      type: 'string',
      number: 'whole',
      default: '128',
      describe: "cap on the controller's heap with policies, MiB",
    },
    processes: { type: 'string', number: 'whole', default: '2', describe: 'in which the routers run' },
    rounds: { type: 'string', number: 'whole', default: '5', describe: 'of each measurement; the median counts' },
    'delivery-only': { type: 'boolean', default: false, describe: 'measure neither `quorate apply` nor the traffic' },
    'election-timeout': { type: 'string', describe: 'of the controllers, such as 1s; that of etcd is 1s' },
    'no-etcd': { type: 'boolean', default: false, describe: 'Quorate alone' },
  },
);

const titles = {
  own: 'all own configs changed, until every router holds its own, ms',
  ownReported: 'the same, if each router also reports that it has applied the change, ms',
  shared: 'one shared config changed, until 99 % of the routers hold it, ms',
  sharedReported: 'the same, if each router also reports that it has applied the change, ms',
  apply: '`quorate apply --wait` of all own configs, ms',
  foreignBytes: 'bytes to a router in 10 s with 1,000 changes of another site',
  idleBytes: 'bytes to a router in 10 s without changes',
  connectElections: 'elections while the routers connect',
  elections: 'elections afterwards',
};

const sizesIn = (list: string): readonly number[] =>
  list
    .split(',')
    .map(Number)
    .filter((size) => size !== 0);
const etcd = given['no-etcd'] ? undefined : findTool('etcd');
const table = ['| size | work | Quorate | etcd |', '| ---: | --- | ---: | ---: |'];
for (const routers of sizesIn(given.routers)) {
  const sizes = { routers, processes: Number(given.processes), rounds: Number(given.rounds) };
  const ours = await measureQuorate(sizes, {
    isDeliveryOnly: given['delivery-only'],
    electionTimeout: given['election-timeout'],
  });
  const theirs: Figures = etcd === undefined ? {} : await measureEtcd(etcd, sizes);
  for (const [figure, title] of Object.entries(titles))
    if (figure in ours)
      table.push(`| ${routers} | ${title} | ${ours[figure]?.toFixed()} | ${theirs[figure]?.toFixed() ?? ''} |`);
}
for (const [shape, measure] of [
  ['policies', measurePolicies],
  ['site-policies', measureSitePolicies],
] as const)
  for (const size of sizesIn(given[shape]))
    for (const [title, figure] of Object.entries(await measure(size, Number(given.heap))))
      table.push(`| ${size} | ${shape}: ${title} | ${figure.toFixed()} | |`);
console.log(table.join('\n'));
