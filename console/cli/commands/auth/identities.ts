/** `quorate auth add` and `quorate auth list`: the identities that may connect. */

import { isPublicUserKey } from '../../../../messaging/nats/nkeys.js';
import { type OperatorAccess, operatorAccesses } from '../../../../messaging/nats/permissions.js';
import { heldBy, isValidKey } from '../../../../messaging/rules/registers/key-register.js';
import type { KeyEntry } from '../../../../messaging/wire/schemas/keys.js';
import { keyPathOf, withControllers } from '../../../admin/auth/access.js';
import { type Identity, known } from '../../../admin/auth/deployment.js';
import { appliedJson } from '../../../admin/auth/effect.js';
import { entriesOf } from '../../../admin/auth/key-entries.js';
import type { OpenKeys } from '../../../admin/auth/keys.js';
import { modeOf } from '../../../admin/auth/mode.js';
import { markEnrolled, notEnabled } from '../../../admin/auth/model-mark.js';
import { setting, watchSetting, yesSetting } from '../../config/common.js';
import { anyText, choice } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { type Column, tableLines } from '../../output/table.js';
import { printList, type Shown } from '../../output/watch.js';
import { usageError } from '../command.js';
import {
  appliedLines,
  checkName,
  connectionFlags,
  done,
  folderSetting,
  nameArgument,
  openFolder,
  reachSettings,
  refuseWithoutEffect,
  roleArgument,
} from './common.js';
import { defineFolderCommand } from './folder-command.js';

export const authAddCommand = defineFolderCommand({
  path: ['auth', 'add'],
  summary: 'Allow another controller, router or operator to connect',
  description:
    'Creates a key in the folder, and shows how to use it. Routers should create their own: `quorate auth enrol`. With --public-key, it adds a public key that was created elsewhere; in operator mode, its owner then needs the JWT that is written for it. In operator mode, no NATS server is changed. If the cluster cannot be reached, the next command delivers the record of the key to its register.',
  args: { role: roleArgument, name: nameArgument },
  settings: {
    directory: folderSetting,
    ...reachSettings,
    access: setting({
      flag: 'access',
      placeholder: 'admin|read-only',
      choices: [...operatorAccesses],
      describe: 'What an operator may do',
      defaultText: 'read-only',
      schema: choice(operatorAccesses).optional(),
    }),
    publicKey: setting({
      flag: 'public-key',
      placeholder: 'KEY',
      describe: 'Public NKey (U...) of a key created elsewhere',
      schema: anyText.refine(isPublicUserKey, 'is not a public user NKey').optional(),
    }),
    yes: yesSetting,
  },
  examples: {
    'A fourth controller': 'quorate auth add controller ctrl4',
    'An operator with read-only access': 'quorate auth add operator bob',
    'An administrator, who may change everything': 'quorate auth add operator alice --access admin',
  },
  async run({ out }, given) {
    const { role, name } = given;
    checkName(role, name);
    if (given.access !== undefined && role !== 'operator')
      throw usageError(
        '--access is for operators',
        `Leave out --access: the role of a ${role} decides what it may do.`,
      );
    const access: OperatorAccess | undefined = role === 'operator' ? (given.access ?? 'read-only') : undefined;
    const { keys, access: folder } = await openFolder(out, given, 'use');
    const applied = await keys.add(folder, { role, name, access }, given.publicKey, Date.now());
    refuseWithoutEffect(folder, applied, `${role} ${name} cannot connect yet`);
    // If the router was revoked earlier, mark it as enrolled again. Otherwise the controllers would keep refusing it.
    if (role === 'router' && folder.deployment.revoked.some((each) => each.role === role && each.name === name)) {
      const failure = await withControllers(folder, (client) => markEnrolled(client, name));
      if (failure !== undefined) out.warn(notEnabled(name, failure));
    }
    const seedFile = given.publicKey === undefined ? keyPathOf(folder, given) : null;
    const { signsKeys } = modeOf(folder);
    const jwtFile = signsKeys && seedFile === null ? folder.store.jwtFile(given) : undefined;
    const { publicKey } = known(folder.store.read(), role, name);
    if (out.json)
      return out.printJson({
        role,
        name,
        access: access ?? null,
        publicKey,
        seedFile,
        jwtFile,
        ...appliedJson(applied),
      });
    const who = `${role} ${name}${access === undefined ? '' : ` (${access})`}`;
    const outcome = { done: `${who} may connect`, pending: `${who} may connect to the servers that have the change` };
    out.print(
      [
        ...(signsKeys
          ? [done(out, `${who} has a key; ${applied.reload.sentence}`)]
          : appliedLines(out, folder, applied, outcome)),
        ...(seedFile === null ? [] : [`  ${connectionFlags(folder, given)}`]),
        ...(jwtFile === undefined ? [] : [`  its JWT, for a creds file with its own seed: ${jwtFile}`]),
      ].join('\n'),
    );
  },
});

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
  settings: { directory: folderSetting, ...reachSettings, watch: watchSetting },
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
  return operatorAccesses.filter((level) => keys.some(({ access }) => access === level)).join();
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
