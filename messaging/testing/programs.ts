/** Finds the programs that a cluster runs. */
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { QuorateError } from '../wire/errors.js';

/** The root folder of the package, given that this file runs as `dist/messaging/testing/programs.js`. */
const packageRoot = fileURLToPath(new URL('../../..', import.meta.url));

/** The command `quorate` as it is installed. */
export const quorateMain = join(packageRoot, 'dist', 'packed', 'quorate.js');

/**
 * Returns the path of nats-server.
 * @param root the package's folder. The packed program passes it, because this code has a different location in the
 * bundle.
 * @throws QuorateError `program-missing`
 */
export function findNatsServer(env: NodeJS.ProcessEnv, root = packageRoot): string {
  const named = env['NATS_SERVER'];
  if (named !== undefined && named !== '') {
    if (isProgram(named)) return named;
    throw new QuorateError('program-missing', `NATS_SERVER names ${named}, which is not a program`, {
      remedy: 'Correct it, or unset it.',
    });
  }
  const onPath = (env['PATH'] ?? '')
    .split(delimiter)
    .filter((folder) => folder !== '')
    .map((folder) => join(folder, 'nats-server'));
  // The nats-server that `scripts/setup` downloaded into the checkout.
  const fetched = join(root, '.tools', 'bin', 'nats-server');
  const found = [...onPath, fetched].find(isProgram);
  if (found !== undefined) return found;
  throw new QuorateError('program-missing', 'there is no nats-server on this machine', {
    remedy:
      'In a checkout: npm run setup. Debian 12+, Ubuntu 24.04+: apt-get install nats-server. Alpine: apk add nats-server. macOS: brew install nats-server. Or download a release, and name it with NATS_SERVER=/path/to/nats-server.',
  });
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
