/**
 * A controller that ends itself with SIGKILL at one step of a migration or of the way back, in the middle of which nothing of
 * it is tidied up: NATS_URL DIRECTORY FILE, where FILE names the step at that moment. Steps of the exchange of the model are met at once (`commit`), those of the
 * operation when their record says that they run.
 */
import { readFileSync } from 'node:fs';
import { openConnection } from '../../../messaging/nats/connection.js';
import { operationSchema } from '../../../messaging/schemas/operations.js';
import { runController } from '../../../node/server/run.js';

const [url = '', dataDirectory = '', stepFile = ''] = process.argv.slice(2);

const isLast = (step: string): boolean => step === readFileSync(stepFile, 'utf8');
const end = (): void => void process.kill(process.pid, 'SIGKILL');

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
