/** `quorate auth list`: the identities that may connect. */

import { operatorAccesses } from '../../../../messaging/nats/credentials/permissions.js';
import { accessIn, heldBy, isValidKey } from '../../../../messaging/rules/registers/key-register.js';
import type { KeyEntry } from '../../../../messaging/wire/schemas/keys.js';
import { openFolder } from '../../../auth/flows/outcome.js';
import type { Identity } from '../../../auth/folder/deployment.js';
import { entriesOf } from '../../../auth/folder/key-entries.js';
import { modeOf } from '../../../auth/folder/mode.js';
import type { OpenKeys } from '../../../auth/keys.js';
import type { Output } from '../../../terminal/output.js';
import { type Column, tableLines } from '../../../terminal/table.js';
import { printList, type Shown } from '../../../terminal/watch.js';
import { watchSetting } from '../../config/common.js';
import { folderSettings } from '../../flags/deployment.js';
import { defineFolderCommand } from '../../framework/command.js';

interface Row {
  readonly role: string;
  readonly name: string;
  readonly access: string;
  readonly state: string;
  readonly since: number;
  readonly publicKey: string;
}

export const authListCommand = defineFolderCommand({
  path: ['auth', 'list'],
  summary: 'List the valid and revoked identities, and the unused tokens',
  description:
    'In operator mode, the folder is first merged with the register of the controllers, and revocations that it has not pushed yet are pushed. With --json, `register` lists every key and token.',
  settings: { ...folderSettings, watch: watchSetting },
  examples: {
    'The names of the routers':
      'quorate auth list --json | jq -r \'.identities[] | select(.role == "router") | .name\'',
  },
  async run(context, given) {
    await printList(context, given, async () => identitiesIn(context.out, await openFolder(context.out, given, 'use')));
  },
});

async function identitiesIn(out: Output, { keys, access }: OpenKeys): Promise<Shown> {
  const {
    cluster,
    hosts,
    identities,
    revoked,
    enrolments,
    leaves = [],
    register,
  } = await keys.list(access, Date.now());
  const scopes = new Map(entriesOf(access.store.read()).map(({ publicKey, scope }) => [publicKey, scope]));
  const waiting = enrolments.map(({ router, expiresAt }) => ({ router, expiresAt }));
  const rows: readonly Row[] = [
    ...identities.map((each) => ({
      ...each,
      access: accessLevelsOf(each, register) ?? scopes.get(each.publicKey) ?? '',
      state: stateOf(each),
      since: each.createdAt,
    })),
    ...leaves.map(({ name, routers, linkKey, previousKeys, createdAt }) => ({
      role: 'leaf',
      name,
      access: routers.join(','),
      publicKey: linkKey,
      state: stateOf({ previousKey: previousKeys[0] ?? null }),
      since: createdAt,
    })),
    ...enrolments.map(({ router, expiresAt, publicKey }) => ({
      role: 'router',
      name: router,
      access: scopes.get(publicKey) ?? '',
      publicKey,
      state: expiresAt > Date.now() ? 'token given out' : 'token expired',
      since: expiresAt,
    })),
    ...revoked.map((each) => ({ ...each, access: '', state: 'revoked', since: each.revokedAt })),
  ];
  const mode = modeOf(access).name;
  const json = { cluster, mode, hosts, identities, revoked, enrolments: waiting, leaves, register };
  return { json, lines: tableLines(out, rows, columns) };
}

/** Without a quorum, two copies of the folder can add the same operator with different access. */
function accessLevelsOf(identity: Identity, register: readonly KeyEntry[] = []): string | undefined {
  if (identity.access === undefined) return undefined;
  const keys = [identity, ...heldBy(register, identity).filter(isValidKey)];
  return operatorAccesses.filter((level) => keys.some((key) => accessIn(key) === level)).join();
}

function stateOf({ previousKey }: Pick<Identity, 'previousKey'>): string {
  return previousKey === null ? 'may connect' : 'may connect, with two keys';
}

const columns: readonly Column<Row>[] = [
  { title: 'ROLE', value: (row) => row.role },
  { title: 'NAME', value: (row) => row.name, widthMin: 6 },
  { title: 'ACCESS', value: (row) => row.access, dropOrder: 1 },
  { title: 'STATE', value: (row) => row.state },
  {
    title: 'SINCE, OR UNTIL',
    value: (row) => new Date(row.since).toISOString().slice(0, 16).replace('T', ' '),
    dropOrder: 2,
  },
  { title: 'PUBLIC KEY', value: (row) => row.publicKey, widthMin: 12, dropOrder: 3 },
];
