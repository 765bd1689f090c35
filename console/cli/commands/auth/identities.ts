/** `quorate auth add|revoke|rotate|list`: the identities that may connect. */
import { QuorateError } from '../../../../messaging/errors.js';
import { isPublicUserKey } from '../../../../messaging/nats/nkeys.js';
import { type OperatorAccess, operatorAccesses } from '../../../../messaging/nats/permissions.js';
import { type Identity, withIdentity, withKey, withoutIdentity, withoutOldKey } from '../../../auth/deployment.js';
import { markRevoked } from '../../../auth/model-mark.js';
import { setting, watchSetting, yesSetting } from '../../config/common.js';
import { anyText, choice, onOff } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { type Column, tableLines } from '../../output/table.js';
import { printList, type Shown } from '../../output/watch.js';
import { defineCommand, usageError } from '../command.js';
import {
  appliedSentence,
  apply,
  checkName,
  connectionFlags,
  done,
  folderSetting,
  nameArgument,
  openStore,
  reachSetting,
  refuseWithoutEffect,
  roleArgument,
  withController,
} from './common.js';
import { added } from './init.js';

export const authAddCommand = defineCommand({
  path: ['auth', 'add'],
  summary: 'Let one more controller, router or operator connect',
  description:
    'Creates its key here, and shows how to use it. Routers should create their own: `quorate auth enrol`. With --public-key, it adds the public half of a key that was created elsewhere.',
  args: { role: roleArgument, name: nameArgument },
  settings: {
    directory: folderSetting,
    servers: reachSetting,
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
    { comment: 'Somebody who only looks', line: 'quorate auth add operator bob' },
    { comment: 'Somebody who may change everything', line: 'quorate auth add operator alice --access admin' },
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
    const store = openStore(given.directory);
    const now = Date.now();
    const { publicKey } = given;
    const deployment = await store.change(now, (held) =>
      publicKey === undefined
        ? added(store, held, { role, name, access }, now)
        : withIdentity(held, { role, name, access, publicKey, createdAt: now }),
    );
    const seedFile = publicKey === undefined ? store.seedFile({ role, name }) : null;
    const applied = await apply(store, deployment, { seedFile, accepted: true, servers: given.servers });
    refuseWithoutEffect(applied, `${role} ${name} may not connect yet`);
    const made = deployment.identities.find((each) => each.role === role && each.name === name);
    if (out.json)
      out.printJson({ role, name, access: access ?? null, publicKey: made?.publicKey, seedFile, ...applied });
    else
      out.print(
        [
          done(out, `${role} ${name} may connect${access === undefined ? '' : ` (${access})`}`),
          `  ${appliedSentence(applied, 'the key is accepted')}`,
          ...(seedFile === null ? [] : [`  ${connectionFlags(store, deployment, seedFile)}`]),
        ].join('\n'),
      );
  },
});

export const authRevokeCommand = defineCommand({
  path: ['auth', 'revoke'],
  summary: 'Stop a controller, router or operator from connecting',
  description:
    'Removes its key from the configuration of nats-server, which closes its connections at once. A router is also disabled in the model, so that all controllers refuse it, count what it still sends, and show it. Remove a controller from its cluster first: `quorate members remove ID`.',
  args: { role: roleArgument, name: nameArgument },
  settings: { directory: folderSetting, servers: reachSetting, yes: yesSetting },
  examples: [
    { comment: 'A router that was stolen', line: 'quorate auth revoke router edge-7' },
    { comment: 'An operator who has left', line: 'quorate auth revoke operator bob' },
  ],
  async run({ out }, given) {
    const { role, name } = given;
    const store = openStore(given.directory);
    const now = Date.now();
    const deployment = await store.change(now, (held) => withoutIdentity(held, role, name, now));
    const seedFile = store.hasSeed({ role, name }) ? store.seedFile({ role, name }) : null;
    const applied = await apply(store, deployment, { seedFile, accepted: false, servers: given.servers });
    refuseWithoutEffect(applied, `${role} ${name} may still connect`);
    store.removeSeed(role, name);
    const marked =
      role === 'router'
        ? await withController(store, deployment, given.servers, (client) => markRevoked(client, name, now))
        : null;
    const model = marked instanceof QuorateError ? 'not-told' : marked;
    if (out.json) {
      out.printJson({ role, name, ...applied, model });
      return;
    }
    const lines = [
      done(out, `${role} ${name} is revoked`),
      `  ${appliedSentence(applied, 'the key is refused')}`,
      ...(model === 'disabled' ? ['  the controllers refuse it too'] : []),
      ...(marked instanceof QuorateError
        ? [
            `  ${out.style('warn', '▲')} the controllers could not be notified: ${marked.message}`,
            `    quorate model update router ${name} --set disabled=true`,
          ]
        : []),
    ];
    out.print(lines.join('\n'));
  },
});

export const authRotateCommand = defineCommand({
  path: ['auth', 'rotate'],
  summary: 'Give a controller, router or operator a new key',
  description:
    'Writes the new seed to the same file; a controller or router that reads this file continues by itself. If you have to copy the file to another host first, --keep-old keeps the old key valid, and --drop-old ends it afterwards.',
  args: { role: roleArgument, name: nameArgument },
  settings: {
    directory: folderSetting,
    servers: reachSetting,
    keepOld: setting({
      flag: 'keep-old',
      group: 'Options',
      describe: 'Keep the old key valid too, for now',
      schema: onOff,
    }),
    dropOld: setting({
      flag: 'drop-old',
      group: 'Options',
      describe: 'Create no new key, but end the old one that was kept',
      schema: onOff,
    }),
    yes: yesSetting,
  },
  examples: [
    { comment: 'At once', line: 'quorate auth rotate operator alice' },
    {
      comment: 'Without an interruption: copy the seed to its host between the two commands',
      line: 'quorate auth rotate controller ctrl1 --keep-old && quorate auth rotate controller ctrl1 --drop-old',
    },
  ],
  async run({ out }, given) {
    const { role, name, keepOld, dropOld } = given;
    if (keepOld && dropOld) throw usageError('--keep-old and --drop-old contradict each other', 'Give one of them.');
    const store = openStore(given.directory);
    const deployment = await store.change(Date.now(), (held) => {
      const access = held.identities.find((each) => each.role === role && each.name === name)?.access;
      if (dropOld) return withoutOldKey(held, role, name);
      // Throws if the identity is unknown, before a new seed is written.
      withoutOldKey(held, role, name);
      if (!store.hasSeed({ role, name })) {
        throw new QuorateError('not-found', `the seed of ${role} ${name} is not here: its key was made elsewhere`, {
          remedy: `Revoke it, and let it in again: \`quorate auth revoke ${role} ${name}\`, \`${letInAgain(role, name, access)}\`.`,
        });
      }
      return withKey(held, role, name, store.newSeed(role, name), keepOld);
    });
    const seedFile = store.seedFile({ role, name });
    const applied = await apply(store, deployment, {
      seedFile: store.hasSeed({ role, name }) ? seedFile : null,
      accepted: true,
      servers: given.servers,
    });
    refuseWithoutEffect(applied, `the key of ${role} ${name} is not accepted yet`);
    const publicKey = deployment.identities.find((each) => each.role === role && each.name === name)?.publicKey;
    if (out.json) out.printJson({ role, name, publicKey, seedFile, oldKeyIsGood: keepOld, ...applied });
    else
      out.print(
        [
          done(
            out,
            dropOld ? `the old key of ${role} ${name} is ended` : `${role} ${name} has a new key, in ${seedFile}`,
          ),
          `  ${appliedSentence(applied, 'the key is accepted')}`,
          ...(keepOld ? [`  then: quorate auth rotate ${role} ${name} --drop-old`] : []),
        ].join('\n'),
      );
  },
});

/** Only routers enrol. */
function letInAgain(role: string, name: string, access?: OperatorAccess): string {
  if (role === 'router') return `quorate auth enrol router ${name}`;
  return `quorate auth add ${role} ${name}${access === undefined ? '' : ` --access ${access}`}`;
}

interface Row {
  readonly role: string;
  readonly name: string;
  readonly access: string;
  readonly state: string;
  readonly since: number;
  readonly publicKey: string;
}

export const authListCommand = defineCommand({
  path: ['auth', 'list'],
  summary: 'List who may connect, who no longer may, and which tokens are still unused',
  settings: { directory: folderSetting, watch: watchSetting },
  examples: [
    {
      comment: 'Which routers?',
      line: 'quorate auth list --json | jq -r \'.identities[] | select(.role == "router") | .name\'',
    },
  ],
  async run(context, given) {
    await printList(context, given, () => identitiesIn(context.out, given.directory));
  },
});

function identitiesIn(out: Output, directory: Parameters<typeof openStore>[0]): Shown {
  const { cluster, hosts, identities, revoked, enrolments } = openStore(directory).read();
  const waiting = enrolments.map(({ router, expiresAt }) => ({ router, expiresAt }));
  const rows: readonly Row[] = [
    ...identities.map((each) => ({
      ...each,
      access: each.access ?? '',
      state: stateOf(each),
      since: each.createdAt,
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
  return { json: { cluster, hosts, identities, revoked, enrolments: waiting }, lines: tableLines(out, rows, columns) };
}

function stateOf({ previousKey }: Identity): string {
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
