/**
 * `npm run faults lanes`: measures how long writes stop when one connection breaks, a disk is full, or NATS servers
 * restart, and what the status reports meanwhile.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { readOptions } from '../../support/options.js';
import { ownMounts } from '../../support/small-disk.js';
import { describe, laneFaults, laneNames, say, startLanes } from './lanes.js';
import { restartRolling } from './rolling.js';

const values = readOptions(
  {
    command: 'npm run faults lanes',
    purpose:
      'Breaks each connection of the leader alone, fills and slows disks, breaks logs and mounts, and pauses and restarts nats-servers, while clients write.',
    examples: [
      ['', 'all faults, each for 8 s'],
      ['--only bulk', 'one of the three connections'],
      ['--program FILE', 'the same with the quorate.js of another build'],
    ],
  },
  {
    only: {
      type: 'string',
      describe:
        'control, bulk or service; disks: full ones; machine: slow syncs, broken logs and mounts; rolling: three nats-servers restarted in turn',
    },
    seconds: { type: 'string', number: 'any', default: '8', describe: 'how long each fault lasts' },
    pauses: { type: 'string', number: 'whole', default: '10', describe: 'how often the nats-server is paused' },
    paused: { type: 'string', number: 'any', default: '13', describe: 'seconds of each pause' },
    writers: { type: 'string', number: 'whole', default: '8', describe: 'clients that write all the time' },
    bytes: { type: 'string', number: 'whole', default: '4000', describe: 'size of what they write' },
    program: { type: 'string', describe: 'quorate.js of another build' },
  },
);

const load = { writers: Number(values.writers), bytes: Number(values.bytes) };
const faultMs = Number(values.seconds) * 1_000;
const program = values.program === undefined ? {} : { program: values.program };

async function breakLanes(): Promise<boolean> {
  const lanes = await startLanes({ load, faultMs, ...program, say });
  try {
    if (Number(values.pauses) > 0) await lanes.pauseServer(Number(values.pauses), Number(values.paused) * 1_000);
    for (const lane of laneNames.filter((each) => values.only === undefined || each === values.only))
      for (const fault of laneFaults) await lanes.round(lane, fault);
    const lost = await lanes.lost();
    say(`${lost} acknowledged writes lost`);
    return lost === 0;
  } finally {
    await lanes.end();
  }
}

/** Runs a script in a mount namespace of its own. */
function runWithMounts(name: string, given: readonly (string | number)[]): boolean {
  const namespace = ownMounts();
  if (namespace === undefined) {
    say(`${name}: left out, because this system allows no file systems of our own`);
    return true;
  }
  const script = fileURLToPath(new URL(`./${name}.js`, import.meta.url));
  const command = [...namespace, process.execPath, script, ...given.map(String), ...Object.values(program)];
  return spawnSync('unshare', command, { stdio: 'inherit' }).status === 0;
}

async function restartServers(): Promise<boolean> {
  const silence = await restartRolling({ load, ...program, say });
  say(`rolling restart: ${describe(silence)}; ${silence.lost} acknowledged writes lost`);
  return silence.home && silence.lost === 0;
}

const isAsked = (part: string): boolean => values.only === undefined || values.only === part;
const wentWell = [
  ...(laneNames.some(isAsked) ? [await breakLanes()] : []),
  ...(isAsked('disks') ? [runWithMounts('disks', [load.writers, load.bytes, faultMs])] : []),
  ...(isAsked('machine') ? [runWithMounts('machine', [faultMs, ''])] : []),
  ...(isAsked('rolling') ? [await restartServers()] : []),
];
process.exitCode = wentWell.every((well) => well) ? 0 : 1;
