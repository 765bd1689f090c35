/** The checks that run before an installation. They change nothing on the host. */

import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import * as z from 'zod';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { hostOf } from '../../../messaging/nats/address.js';
import { isLoopback } from '../../../messaging/nats/credentials/security.js';
import { fail, ok } from '../../../messaging/rules/operations/finding.js';
import { serverVersionFindings } from '../../../messaging/rules/operations/server-versions.js';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { parseOrUndefined, tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { fileNames, hasLeafPortLines } from '../../auth/static/nats-config.js';
import { outputOf } from '../../local/programs.js';
import { program } from '../../package-paths.js';
import { ipAddressesOf } from '../plan/addresses.js';
import type { Bundle } from '../plan/bundle.js';
import { oldHostFindings } from '../plan/move.js';
import { greetingsAt } from '../plan/sightings.js';
import * as at from './layout.js';
import { hostConfigPaths } from './layout.js';
import { nodeProgram, programFindings, reachFindings, systemPrograms } from './programs.js';
import { dataEntries } from './removal.js';
import type { HostFile } from './services.js';
import { unitState } from './system.js';

/** Checks the prerequisites of all other checks: systemd, root privileges, and programs that a service can run. */
export function systemFindings(): readonly Finding[] {
  if (!existsSync('/run/systemd/system'))
    return [
      fail(
        'systemd',
        'this machine does not run systemd',
        'See docs/guides/containers.md and docs/guides/manual-setup.md; `quorate demo` runs a cluster on any machine.',
      ),
    ];
  if (process.getuid?.() !== 0)
    return [fail('root', 'only root can install or remove a service', 'Run it again with sudo.')];
  if (/[$`]/.test(nodeProgram()))
    return [
      fail(
        'programs',
        `a unit cannot name ${nodeProgram()}`,
        'Install it in a folder whose path has no dollar sign and no backtick.',
      ),
    ];
  return [...[process.execPath, program].flatMap(reachFindings), ...programFindings(systemPrograms)];
}

export function natsProgramFindings(file: string | null, { natsFiles }: Bundle): readonly Finding[] {
  const version = file === null ? undefined : /v(\d+\.\d+\.\S+)/.exec(outputOf(file, '--version') ?? '')?.[1];
  if (file === null || version === undefined)
    return [
      fail(
        'nats-server',
        file === null ? 'nats-server is not installed' : `${file} does not run as nats-server`,
        'Debian 13, Ubuntu 24.04: `apt-get install nats-server && systemctl disable --now nats-server`. Elsewhere: put a release from https://github.com/nats-io/nats-server/releases into /usr/local/bin.',
      ),
    ];
  const isLeafPortOpen = natsFiles.some(({ name, text }) => name === fileNames.server && hasLeafPortLines(text));
  const problems = [
    ...reachFindings(file),
    ...serverVersionFindings('this host', version, isLeafPortOpen).filter(({ outcome }) => outcome !== 'ok'),
  ];
  return problems.length > 0 ? problems : [ok('nats-server', `${file} is nats-server ${version}`)];
}

/**
 * Checks that the bundle is for this host's address, because two hosts with the same bundle would be two controllers
 * with the same id.
 */
export async function addressFinding({ address, id }: Pick<Bundle, 'address' | 'id'>): Promise<Finding> {
  const own = Object.values(networkInterfaces()).flatMap((all) => (all ?? []).map((each) => each.address));
  const found = await ipAddressesOf(address);
  if (found !== 'unknown' && found.some((each) => own.includes(each) || isLoopback(each)))
    return ok('address', `this host is ${address}`);
  const has = own.filter((each) => !isLoopback(each) && !each.startsWith('fe80:')).join(', ') || 'no address';
  return fail(
    'address',
    `the bundle of ${id} is for ${address}, ${found === 'unknown' ? 'which cannot be resolved' : `and this host has ${has}`}`,
    `Use the bundle of this host. If ${address} does lead here, through NAT, give --behind-nat.`,
  );
}

/** If the bundle gives this host another address, checks that this is not the copy of a machine that still runs. */
export async function moveFindings({ id, cluster, servers, ports: [port = 0] }: Bundle): Promise<readonly Finding[]> {
  const config = tryOr(() => readTextFile(`${at.natsFolder}/${fileNames.server}`), '');
  const address = /^server_name: "(.*)"$/m.exec(config)?.[1];
  if (address === undefined || servers.map(hostOf).includes(address)) return [];
  if ((await addressFinding({ id, address })).outcome === 'ok') return [];
  const { accountName } = await import('../../auth/operator/account.js');
  const fromHosts = [await greetingsAt([address], { port })];
  return oldHostFindings([{ id, address }], { natsCluster: accountName(cluster), fromOperator: new Map(), fromHosts });
}

export async function portFindings({ ports }: Bundle): Promise<readonly Finding[]> {
  if (unitState(at.units.nats).isActive) return [];
  const isFree = await Promise.all(ports.map(canListen));
  const used = ports.filter((_port, place) => isFree[place] === false);
  if (used.length === 0) return [ok('ports', `the ports ${ports.join(', ')} are free`)];
  const remedy = unitState('nats-server.service').isActive
    ? "Stop the distribution's own NATS service, unless something needs it: `systemctl disable --now nats-server`."
    : 'Stop that process; `ss --listening --tcp --processes` names it.';
  return [fail('ports', `another process listens on port ${used.join(', ')}`, remedy)];
}

function canListen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, () => server.close(() => resolve(true)));
  });
}

export const recordSchema = z.object({ cluster: z.string(), account: z.string(), id: z.string(), madeAt: z.number() });
export type Installed = z.infer<typeof recordSchema>;

export function recordOf({ cluster, account, id, madeAt }: Bundle): HostFile {
  const text = `${JSON.stringify({ cluster, account, id, madeAt } satisfies Installed, null, 2)}\n`;
  return { path: at.recordFile, mode: 0o644, content: () => text, isLive: true };
}

export interface Occupancy {
  readonly installed: Installed | null;
  /** The path of a controller's existing config file or data directory; null if there is none. */
  readonly leftover: string | null;
  readonly hasKey: boolean;
}

export function readOccupancy(): Occupancy {
  const hasData = dataEntries().length > 0;
  const config = hostConfigPaths.controller;
  return {
    installed: readRecord(),
    leftover: existsSync(config) ? config : hasData ? at.dataFolder : null,
    hasKey: existsSync(at.credsFile),
  };
}

/** Null if no bundle is installed. @throws QuorateError if the record is damaged, which must not pass for that. */
export function readRecord(): Installed | null {
  if (!existsSync(at.recordFile)) return null;
  const record = recordSchema.safeParse(parseOrUndefined(readTextFile(at.recordFile))).data;
  if (record !== undefined) return record;
  throw new QuorateError('invalid-config', `${at.recordFile} is damaged`, {
    remedy: `Copy that file from another host, and set its \`id\` to that in ${hostConfigPaths.controller}, and \`madeAt\` to 0.`,
  });
}

const setAside = 'run `quorate deploy uninstall --set-aside` on that host, which keeps its data and its backups';

/** The remedy for a host that has another controller than the wanted one. This function is pure. */
export function occupiedRemedy(
  installed: Omit<Installed, 'madeAt'>,
  wanted: Omit<Installed, 'madeAt'>,
  isMember: boolean | 'unknown',
): string {
  const { id, cluster, account } = installed;
  if (cluster !== wanted.cluster) return `Choose another host. If ${cluster} no longer needs ${id}, ${setAside}.`;
  if (account !== wanted.account) {
    const replan = `plan this host as ${id} (see "Replacing all keys" in docs/guides/security.md), and `;
    return `To replace all keys of this cluster and keep its data, as after the loss of the key folder, ${id === wanted.id ? '' : replan}give --new-keys to \`deploy install\`. Only to begin with an empty model, ${setAside}.`;
  }
  if (isMember === true)
    return `${id} is a member of the cluster, so choose another host. If its address has changed, see "Move hosts" in docs/guides/changing-hosts.md.`;
  if (isMember === false) return `${id} is no longer needed as a member. To reuse its host, ${setAside}.`;
  return `If ${id} is still a member, use its own bundle on this host. Otherwise, ${setAside}.`;
}

const clearHost = `To reuse this host, run \`systemctl disable --now quorate-controller quorate-nats\`, and move ${[hostConfigPaths.controller, at.recordFile, at.keysFolder, at.dataFolder, at.natsStateFolder].join(' ')} away.`;

/**
 * Checks that the host has either no controller or the bundle's own controller, because an installation must not
 * overwrite another one. This function is pure.
 */
export function occupancyFinding(bundle: Bundle, { installed, leftover, hasKey }: Occupancy, newKeys = false): Finding {
  const check = 'installed';
  if (installed === null && leftover !== null)
    return fail(check, `${leftover} belongs to a controller that no bundle has installed`, clearHost);
  if (installed !== null && (installed.cluster !== bundle.cluster || installed.id !== bundle.id)) {
    const other = installed.account === bundle.account ? 'the cluster' : 'another deployment, named';
    return fail(
      check,
      `this host has ${installed.id} of ${other} ${installed.cluster}`,
      occupiedRemedy(installed, bundle, 'unknown'),
    );
  }
  if (installed !== null && installed.account !== bundle.account && !newKeys)
    return fail(
      check,
      `this host has ${installed.id} of another deployment, named ${installed.cluster}`,
      occupiedRemedy(installed, bundle, 'unknown'),
    );
  if (installed !== null && installed.madeAt > bundle.madeAt)
    return fail(
      check,
      `a later bundle of ${bundle.id} is installed, made at ${new Date(installed.madeAt).toISOString()}`,
      'Use that one, or make a new one with `quorate deploy plan`.',
    );
  if (bundle.keyFiles.length === 0 && (!hasKey || (installed !== null && installed.account !== bundle.account)))
    return fail(
      check,
      `neither this host nor the bundle has the key of ${bundle.id}: another copy of the key folder issued it, or it was rotated`,
      `For a new machine, run \`quorate deploy add ${bundle.address} ${shellOption('replaces', bundle.id)}\`.`,
    );
  return ok(check, installed === null ? 'this host has no controller yet' : `this host has ${bundle.id} already`);
}
