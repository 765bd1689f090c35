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

/**
 * Judges the version of one server, and returns no finding if it has no known fault. A fault that needs a port for leaf
 * nodes is only mentioned, unless such a port is known to be open.
 */
export function serverVersionFindings(where: string, version: string, isLeafPortOpen: boolean): readonly Finding[] {
  const check = 'nats-version';
  const said = `${where} runs nats-server ${version}`;
  if (rankOf(version) < rankOf(natsServerVersionMin))
    return [fail(check, said, `Quorate needs ${natsServerVersionMin} or later.`)];
  const all = (Object.keys(serverFaults) as ServerFaultName[])
    .filter((name) => hasServerFault(version, name))
    .map((name) => serverFaults[name]);
  const active = all.filter(({ needsLeafPort }) => isLeafPortOpen || !needsLeafPort);
  const last = active.at(-1);
  if (last === undefined)
    return all.map(({ effect }) => ok(check, `${said}: with a port for leaf nodes, ${effect}, so keep that closed`));
  const port = last.needsLeafPort ? ' with a port for leaf nodes' : '';
  const effects = active.map(({ effect }) => effect).join(', and ');
  const meanwhile = last.needsLeafPort ? " Until then, protect a leaf node's host like an administrator's key." : '';
  return [
    warn(check, `${said}${port}, on which ${effects}`, `Upgrade to nats-server ${last.fixedIn} or later.${meanwhile}`),
  ];
}
