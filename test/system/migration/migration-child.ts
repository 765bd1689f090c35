/**
 * A controller that kills itself with SIGKILL at one step of a migration, rollback or restore, so that nothing is cleaned up.
 * The arguments are NATS_URL DIRECTORY FILE, and the current contents of FILE name the step.
 *
 * At a step of the model swap, such as `commit`, the controller dies immediately. At a step of the operation, it dies
 * when the operation's record shows that step as running. A restore can also die at `restore-commit`, the commit point of
 * its swap, or find the disk full at that point (`full-before-commit`, `full-after-commit`).
 */
import { readFileSync } from 'node:fs';
import { openConnection } from '../../../messaging/nats/connection.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { operationSchema } from '../../../messaging/wire/schemas/operations.js';
import { runController } from '../../../node/server/run.js';
import { SqliteRaftStore } from '../../../node/storage/log/raft-store.js';

const [url = '', dataDirectory = '', stepFile = ''] = process.argv.slice(2);

const isLast = (step: string): boolean => step === readFileSync(stepFile, 'utf8');
const end = (): void => void process.kill(process.pid, 'SIGKILL');

const { commitExchange } = SqliteRaftStore.prototype;
SqliteRaftStore.prototype.commitExchange = function (pending) {
  if (isLast('full-before-commit')) throw new QuorateError('storage-full');
  commitExchange.call(this, pending);
  if (isLast('full-after-commit')) throw new QuorateError('storage-full');
  if (isLast('restore-commit')) end();
};

const connection = await openConnection({ servers: [url], name: 'migration-child' });
connection.subscribe('quorate.test.operations.*', {
  callback: (_error, message) => {
    const { steps, verifications } = operationSchema.parse(message.json());
    if ([...steps, ...verifications].some(({ step, state }) => state === 'running' && isLast(step))) end();
  },
});
await connection.flush();
const controller = await runController({
  cluster: 'test',
  nodeId: 'n1',
  name: 'n1',
  dataDirectory,
  nats: { servers: [url] },
  advertise: [url],
  bootstrap: false,
  restoreFrom: null,
  standalone: true,
  logLevel: 'info',
  routerHeartbeatMs: 500,
  onModeStep: (step) => {
    if (isLast(step)) end();
  },
});
process.once('SIGTERM', () => void controller.stop().then(() => process.exit(0)));
controller.closed.catch(() => process.exit(1));
