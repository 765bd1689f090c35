/**
 * Reserves ports for servers that must know their port in advance, or keep it across a restart. The ports are below the
 * ephemeral range, because the system could assign an ephemeral port to another test file in the meantime.
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

const [portMin, portMax] = [12_000, 22_000];
const attemptsMax = 100;

/** Test processes lock a TCP port by binding the UDP port of the same number. The lock ends with the process. */
async function reserve(port: number): Promise<boolean> {
  const lock = createSocket('udp4').unref();
  try {
    await once(lock.bind(port, '127.0.0.1'), 'listening');
    const trial = createServer();
    await once(trial.listen(port, '127.0.0.1'), 'listening');
    await once(trial.close(), 'close');
    return true;
  } catch {
    lock.close();
    return false;
  }
}

/** A free loopback port that no other test gets while this process runs. */
export async function reservePort(): Promise<number> {
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const port = randomInt(portMin, portMax);
    if (await reserve(port)) return port;
  }
  throw new Error(`found no free port between ${portMin} and ${portMax}`);
}
