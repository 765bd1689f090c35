/** `quorate auth add` and `quorate auth list`: the identities that may connect. */

import { QuorateError } from '../../../../messaging/errors.js';
import { isPublicUserKey } from '../../../../messaging/nats/nkeys.js';
import { type OperatorAccess, operatorAccesses } from '../../../../messaging/nats/permissions.js';
import { keyTag, pendingTokenOf, replacedKeysOf } from '../../../../messaging/revocation.js';
import { type Access, keyPathOf, withControllers } from '../../../admin/auth/access.js';
import { type Deployment, type Identity, isOperatorMode, known } from '../../../admin/auth/deployment.js';
import { appliedJson } from '../../../admin/auth/effect.js';
import { addKey } from '../../../admin/auth/keys.js';
import { allOfKind, markEnrolled } from '../../../admin/auth/model-mark.js';
import { setting, watchSetting, yesSetting } from '../../config/common.js';
import { anyText, choice } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { type Column, tableLines } from '../../output/table.js';
import { printList, type Shown } from '../../output/watch.js';
import { usageError } from '../command.js';
import {
  accessOf,
  appliedLines,
  checkName,
  connectionFlags,
  done,
  folderSetting,
  nameArgument,
  reachSettings,
  refuseWithoutEffect,
  roleArgument,
} from './common.js';
import { defineFolderCommand } from './folder-command.js';

export const authAddCommand = defineFolderCommand({
  path: ['auth', 'add'],
  summary: 'Allow another controller, router or operator to connect',
  description:
    'Creates a key in the folder, and shows how to use it. Routers should create their own: `quorate auth enrol`. With --public-key, it adds a public key that was created elsewhere; in operator mode, its owner then needs the JWT that is written for it. In operator mode, no NATS server has to be reached or changed.',
  args: { role: roleArgument, name: nameArgument },
  settings: {
    directory: folderSetting,
    ...reachSettings,
    access: setting({
      flag: 'access',
      placeholder: 'admin|read-only',
      group: 'Options',
      choices: [...operatorAccesses],
      describe: 'What an operator may do',
      defaultText: 'read-only',
      schema: choice(operatorAccesses).optional(),
    }),
    publicKey: setting({
      flag: 'public-key',
      placeholder: 'KEY',
      group: 'Options',
      describe: 'Public NKey (U...) of a key created elsewhere',
      schema: anyText.refine(isPublicUserKey, 'is not a public user NKey').optional(),
    }),
    yes: yesSetting,
  },
  examples: [
    { comment: 'A fourth controller', line: 'quorate auth add controller ctrl4' },
    { comment: 'An operator with read-only access', line: 'quorate auth add operator bob' },
    { comment: 'An administrator, who may change everything', line: 'quorate auth add operator alice --access admin' },
  ],
  async run({ out }, given) {
    const { role, name } = given;
    checkName(role, name);
    if (given.access !== undefined && role !== 'operator')
      throw usageError(
        '--access is for operators',
        `Leave out --access: the role of a ${role} decides what it may do.`,
      );
    const access: OperatorAccess | undefined = role === 'operator' ? (given.access ?? 'read-only') : undefined;
    const folder = accessOf(given);
    const applied = await addKey(folder, { role, name, access }, given.publicKey, Date.now());
    refuseWithoutEffect(folder, applied, `${role} ${name} cannot connect yet`);
    // If the router was revoked earlier, mark it as enrolled again. Otherwise the controllers would keep refusing it.
    if (role === 'router' && folder.deployment.revoked.some((each) => each.role === role && each.name === name))
      await withControllers(folder, (client) => markEnrolled(client, name));
    const seedFile = given.publicKey === undefined ? keyPathOf(folder, given) : null;
    const isOperator = isOperatorMode(folder.deployment);
    const jwtFile = isOperator && seedFile === null ? folder.store.jwtFile(given) : undefined;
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
        ...(isOperator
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
  description: 'In operator mode, the enrolled routers and their tokens are read from the model.',
  settings: { directory: folderSetting, ...reachSettings, watch: watchSetting },
  examples: [
    {
      comment: 'The names of the routers',
      line: 'quorate auth list --json | jq -r \'.identities[] | select(.role == "router") | .name\'',
    },
  ],
  async run(context, given) {
    await printList(context, given, () => identitiesIn(context.out, accessOf(given)));
  },
});

/** Returns the deployment record, extended with the routers that the controllers have enrolled. */
async function withEnrolled(out: Output, access: Access): Promise<Deployment> {
  const { deployment } = access;
  if (!isOperatorMode(deployment)) return deployment;
  const routers = await withControllers(access, (client) => allOfKind(client, 'router'));
  if (routers instanceof QuorateError) {
    out.warn(`enrolled routers are missing from this list: ${routers.message}`);
    return deployment;
  }
  const revoked = new Set(deployment.revoked.map(({ publicKey }) => publicKey));
  const enrolled = routers.flatMap((entity): Identity[] => {
    const publicKey = entity.tags[keyTag];
    if (publicKey === undefined || revoked.has(publicKey)) return [];
    const previousKey = replacedKeysOf(entity).at(-1) ?? null;
    return [{ role: 'router', name: entity.id, publicKey, previousKey, createdAt: entity.createdAt }];
  });
  const enrolments = routers.flatMap((entity) => {
    const token = pendingTokenOf(entity);
    return token === null ? [] : [{ router: entity.id, ...token }];
  });
  return { ...deployment, identities: [...deployment.identities, ...enrolled], enrolments };
}

async function identitiesIn(out: Output, access: Access): Promise<Shown> {
  const deployment = await withEnrolled(out, access);
  const { cluster, hosts, identities, revoked, enrolments, leaves = [] } = deployment;
  const waiting = enrolments.map(({ router, expiresAt }) => ({ router, expiresAt }));
  const rows: readonly Row[] = [
    ...identities.map((each) => ({
      ...each,
      access: each.access ?? '',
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
      access: '',
      publicKey,
      state: expiresAt > Date.now() ? 'token given out' : 'token expired',
      since: expiresAt,
    })),
    ...revoked.map((each) => ({ ...each, access: '', state: 'revoked', since: each.revokedAt })),
  ];
  const mode = isOperatorMode(deployment) ? 'operator' : 'static';
  const json = { cluster, mode, hosts, identities, revoked, enrolments: waiting, leaves };
  return { json, lines: tableLines(out, rows, columns) };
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
