/**
 * A controller that kills itself with SIGKILL, without any cleanup, as soon as it logs that a recovery has reached the
 * given step. The arguments are NATS_URL CLUSTER ID DIRECTORY STEP.
 */
import { LogOutput } from '../../../messaging/util/log-output.js';
import { runController } from '../../../node/server/run.js';

const [url = '', cluster = '', nodeId = '', dataDirectory = '', last = ''] = process.argv.slice(2);
const mark = `"step":"${last}"`;

class FatalOutput extends LogOutput {
  override write(line: string): void {
    if (line.includes('"recovering"') && line.includes(mark)) process.kill(process.pid, 'SIGKILL');
    super.write(line);
  }
}

const controller = await runController({
  cluster,
  nodeId,
  name: nodeId,
  dataDirectory,
  nats: { servers: [url] },
  advertise: [url],
  bootstrap: false,
  restoreFrom: null,
  logLevel: 'info',
  logOutput: new FatalOutput(process.stderr.fd),
});
process.once('SIGTERM', () => void controller.stop().then(() => process.exit(0)));
