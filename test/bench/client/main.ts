/**
 * `npm run bench client`: the CPU time of API clients per write, beside the latest release. This process stands in for the leader,
 * so that only the client is measured. The rounds of the two versions alternate.
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { type ConnectionOptions, openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { compileRelease, latestRelease } from '../../project/released/sources.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startNatsServer } from '../../support/nats.js';
import { readOptions } from '../../support/options.js';
import { startSecuredServer } from '../../support/secured.js';
import { median } from '../measure.js';

const given = readOptions(
  {
    command: 'npm run bench client',
    purpose: 'CPU time of 64 API clients per write, with and without a key, beside the latest release.',
    examples: [['', 'five rounds of 30,000 writes']],
  },
  {
    rounds: { type: 'string', number: 'whole', default: '5', describe: 'of which the median counts' },
    writes: { type: 'string', number: 'whole', default: '30000', describe: 'in each round, after as many to warm up' },
  },
);

type Access = Omit<ConnectionOptions, 'name'>;
const cluster = 'bench';
const released = await compileRelease(latestRelease, 'messaging,node');

async function costOf(root: string, access: Access): Promise<number> {
  const args = [path.join(import.meta.dirname, 'writer.js'), root, JSON.stringify(access), given.writes];
  return Number((await promisify(execFile)(process.execPath, args)).stdout);
}

async function compare(title: string, leader: Access, client: Access): Promise<void> {
  const connection = await openConnection({ ...leader, name: 'leader' });
  const answer = JSON.stringify({ v: 1, ok: true, node: 'n1', result: { text: 'x'.repeat(512) } });
  connection.subscribe(subjectsOf(cluster).apiTo('leader'), {
    callback: (_error, message) => void message.respond(answer),
  });
  await connection.flush();
  // Without the option, the client finds the inbox of its key.
  const access = { ...client, inbox: undefined };
  const old: number[] = [];
  const current: number[] = [];
  for (let round = 0; round < Number(given.rounds); round++) {
    old.push(await costOf(released, access));
    current.push(await costOf(checkoutRoot, access));
  }
  process.stdout.write(`${title}: ${median(current).toFixed(0)} µs (${latestRelease}: ${median(old).toFixed(0)} µs)\n`);
  await connection.close();
}

const plain = { servers: [(await startNatsServer()).url] };
await compare('without a key', plain, plain);
const controller = { role: 'controller', name: 'n1' } as const;
const operator = { role: 'operator', name: 'bench', access: 'admin' } as const;
const { credentials } = await startSecuredServer({ cluster, identities: [controller, operator] });
await compare('with a key and TLS', credentials(controller), credentials(operator));
process.exit(0);
