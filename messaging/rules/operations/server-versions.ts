/** The known faults of nats-server by version. Checks, commands and tests all read this table. */

import type { Finding } from '../../wire/schemas/operations.js';
import { fail, ok, warn } from './finding.js';

export const natsServerVersionMin = '2.9';
/** The version in the default image. It has none of the faults. */
export const natsServerVersionShipped = '2.15.1';

interface ServerFault {
  /** The affected versions: from the first of a pair, and before the second. */
  readonly ranges: readonly (readonly [from: string, before: string])[];
  /** Completes "nats-server VERSION, on which …". */
  readonly effect: string;
  readonly fixedIn: string;
  /** The fault is harmless while the server has no port for leaf nodes. */
  readonly needsLeafPort: boolean;
}

/** In the order of their fixes, so that the fix of one fault includes those above it. */
const serverFaults = {
  'reload-drops-subscriptions': {
    ranges: [['0', '2.10.0']],
    effect: "rotating a controller's key can cut that controller off until its NATS server restarts",
    fixedIn: '2.10',
    needsLeafPort: false,
  },
  // Fixed by commit d5a4cff32 of nats-server.
  'ignores-connection-types': {
    ranges: [['0', '2.10.19']],
    effect: "the key of any role works as a leaf node's link in operator mode",
    fixedIn: '2.10.19',
    needsLeafPort: false,
  },
  // Fixed by commit 245294c7b of nats-server. Message tracing exists since 2.11.
  'trusts-client-traces': {
    ranges: [
      ['2.11.0-0', '2.11.15'],
      ['2.12.0-0', '2.12.6'],
    ],
    effect: 'any client can have trace messages sent to subjects that it may not use (CVE-2026-33249)',
    fixedIn: '2.11.15, or 2.12.6',
    needsLeafPort: false,
  },
  // Fixed by commit 9ab9d21a4 of nats-server.
  'trusts-leaf-messages': {
    ranges: [
      ['0', '2.11.16'],
      ['2.12.0-0', '2.12.7'],
    ],
    effect: "anyone with a leaf node's link can act as any operator, controller or router",
    fixedIn: '2.11.16, or 2.12.7',
    needsLeafPort: true,
  },
  // Fixed by commit 8ed9e19f2 of nats-server.
  'crashes-before-leaf-login': {
    ranges: [
      ['0', '2.11.17'],
      ['2.12.0-0', '2.12.8'],
      ['2.14.0-0', '2.14.0'],
    ],
    effect: 'anyone who reaches that port can crash the server (CVE-2026-58250)',
    fixedIn: '2.11.17, or 2.12.8',
    needsLeafPort: true,
  },
  // Fixed by commit cbe845932 of nats-server. The advisories also name releases of 2.12, but 2.12.15 lacks that change.
  'trusts-leaf-traces': {
    ranges: [['2.11.0-0', '2.14.3']],
    effect: 'a leaf node can have trace messages sent to subjects that it may not use (CVE-2026-58254)',
    fixedIn: '2.14.3',
    needsLeafPort: true,
  },
} as const satisfies Record<string, ServerFault>;

export type ServerFaultName = keyof typeof serverFaults;

/** A number that orders versions. A pre-release comes just before its release. NaN if the text is no version. */
function rankOf(version: string): number {
  const [, major, minor = 0, patch = 0, preRelease] = /^v?(\d+)(?:\.(\d+))?(?:\.(\d+))?(-)?/.exec(version) ?? [];
  return Number(major) * 1e6 + Number(minor) * 1e3 + Number(patch) - (preRelease === undefined ? 0 : 0.5);
}

export function hasServerFault(version: string, name: ServerFaultName): boolean {
  const rank = rankOf(version);
  return serverFaults[name].ranges.some(([from, before]) => rankOf(from) <= rank && rank < rankOf(before));
}

function faultsOf(version: string): readonly ServerFault[] {
  return (Object.keys(serverFaults) as ServerFaultName[])
    .filter((name) => hasServerFault(version, name))
    .map((name) => serverFaults[name]);
}

/** Whether the judgement of this version depends on the port for leaf nodes. */
export function hasLeafPortFault(version: string): boolean {
  return faultsOf(version).some(({ needsLeafPort }) => needsLeafPort);
}

/**
 * Judges the version of one server, and returns no finding if it has no known fault. A fault that needs a port for leaf
 * nodes is only mentioned, unless such a port is known to be open.
 */
export function serverVersionFindings(where: string, version: string, isLeafPortOpen: boolean): readonly Finding[] {
  const check = 'nats-version';
  const said = `${where} runs nats-server ${version}`;
  if (rankOf(version) < rankOf(natsServerVersionMin))
    return [fail(check, said, `Quorate needs ${natsServerVersionMin} or later.`)];
  const all = faultsOf(version);
  const [first] = all;
  if (first === undefined) return [];
  const active = all.filter(({ needsLeafPort }) => isLeafPortOpen || !needsLeafPort);
  const last = active.at(-1);
  if (last === undefined)
    return [ok(check, `${said}: with a port for leaf nodes, ${first.effect}, so keep that closed`)];
  const port = last.needsLeafPort ? ' with a port for leaf nodes' : '';
  const effects = active.map(({ effect }) => effect).join(', and ');
  // For leaf nodes, each earlier fix leads to a version with another fault.
  const { fixedIn } = isLeafPortOpen ? serverFaults['trusts-leaf-traces'] : last;
  const upgrade = `Upgrade to nats-server ${fixedIn} or later, preferably to the newest release.`;
  const meanwhile = active.includes(serverFaults['trusts-leaf-messages'])
    ? " Until then, protect a leaf node's host like an administrator's key."
    : '';
  return [warn(check, `${said}${port}, on which ${effects}`, upgrade + meanwhile)];
}
