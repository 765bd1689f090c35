/** A connection to NATS with an API client, for the duration of a command. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readTextFile } from '../../messaging/files/text-file.js';
import { sortOutAddresses } from '../../messaging/nats/address.js';
import type { ConnectionOptions, NatsConnection } from '../../messaging/nats/connection.js';
import { lackSentence, lacksOf } from '../../messaging/nats/credentials/security.js';
import { deniedSubjectOf, NoServerAnswers, natsFailureOf } from '../../messaging/nats/failure.js';
import { withClusterName } from '../../messaging/rules/remedy-placeholders.js';
import { listed } from '../../messaging/util/words.js';
import { deployVerbs } from '../../messaging/wire/deploy-verbs.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import { folderFlags } from '../auth/folder/folder-flags.js';
import type { SessionClient } from '../client/leader-search/search.js';
import { originOf } from '../local/user.js';
import { refuseWrongName } from '../terminal/confirm.js';
import type { CommandContext } from '../terminal/context.js';
import { requireAccess } from './access.js';
import { boundNameLookups } from './name-lookups.js';

export interface Session {
  readonly client: SessionClient;
  readonly connection: NatsConnection;
}

export interface ClientSettings extends ConnectionSettings {
  /** Name of the operator. */
  readonly as: string;
  readonly timeoutMs: number;
}

type Credential = 'user' | 'password' | 'passwordFile' | 'token' | 'tokenFile' | 'nkeySeedFile' | 'credsFile';

export interface ConnectionSettings extends Pick<ConnectionOptions, Credential> {
  readonly nats: string[];
  readonly cluster: string;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsFirst: boolean;
  readonly insecure: boolean;
}

/** Connects, runs `work`, and closes the connection, also after an error or an interruption. */
export async function withSession<T>(
  context: Pick<CommandContext, 'out'>,
  given: ClientSettings & {
    readonly requestId?: string | undefined;
    readonly overridePolicy?: string | undefined;
    readonly stages?: unknown;
    readonly defaultStages?: unknown;
    readonly message?: string | undefined;
    readonly now?: boolean | undefined;
    readonly speaksAs?: 'controller';
  },
  work: (session: Session) => Promise<T>,
): Promise<T> {
  refuseWrongName(given.overridePolicy, given.cluster);
  // Loaded on demand, so that `--help` and completion start faster.
  const [
    { openPastLeafNodes },
    { sessionClientOf },
    { withRequestIds },
    { withPatience },
    { withMessage },
    { withVersionFloor },
  ] = await Promise.all([
    import('../../messaging/nats/search/past-leaf-nodes.js'),
    import('../client/leader-search/session-client.js'),
    import('./request-ids.js'),
    import('./patience.js'),
    import('./message.js'),
    import('./version-floor.js'),
  ]);
  boundNameLookups(given.timeoutMs);
  const options: ConnectionOptions = {
    ...connectionOptions(given),
    name: `quorate ${given.as}`,
    inbox: subjectsOf(given.cluster).inbox(given.speaksAs ?? 'operator', given.as),
    waitMs: given.timeoutMs,
  };
  const missing = lacksOf(options.servers, options);
  // Printed with --quiet too, because it is a warning about security.
  if (missing.length > 0)
    context.out.io.stderr.write(
      `${context.out.style('bad', `INSECURE: NATS is used ${lackSentence(missing)}`, context.out.io.stderr)}\n`,
    );
  const what = `Waiting up to ${given.timeoutMs / 1_000} s for a NATS server at ${given.nats.join(', ')}`;
  const connection = await context.out
    .during(what, (context.out.io.connect ?? openPastLeafNodes)(options))
    .catch((error: unknown) => Promise.reject(withLostHostsAdvice(error, given.tlsCa)));
  try {
    const client = sessionClientOf(connection, options, {
      cluster: given.cluster,
      from: given.as,
      origin: originOf(),
      timeoutMs: given.timeoutMs,
    });
    const patient = withPatience(withVersionFloor(client), given.timeoutMs);
    const noted = withMessage(patient, given.message, (text) => context.out.warn(text));
    // A writer's own stages take the place of the default rollout policy.
    const stages = given.stages === undefined && given.defaultStages === undefined ? undefined : 'none';
    const common = { overridePolicy: given.overridePolicy, stages, now: given.now || undefined } as const;
    return await work({ client: withRequestIds(noted, given.requestId, common), connection });
  } catch (error) {
    // NATS does not say why it refuses a request, so the advice would be to check credentials that are correct.
    if (error instanceof QuorateError && error.code === 'nats-refused' && natsFailureOf(error) === 'not-permitted')
      await requireAccess(accessNeededOn(deniedSubjectOf(error)), connection, {
        cluster: given.cluster,
        as: given.as,
      });
    throw withClusterName(error, given.cluster);
  } finally {
    await connection.close();
  }
}

const accessNeededOn = (subject: string | undefined): 'deploy' | 'admin' =>
  subject === undefined || deployVerbs.some((verb) => subject.endsWith(`.${verb}`)) ? 'deploy' : 'admin';

/** Adds the way out of a disaster if no host answers, and the authority is that of a folder with bundles. */
function withLostHostsAdvice(error: unknown, authorityFile: string | undefined): unknown {
  if (!(error instanceof NoServerAnswers) || authorityFile === undefined) return error;
  const directory = dirname(dirname(authorityFile));
  if (existsSync(join(directory, 'kubernetes.yaml')))
    return Object.assign(error, {
      remedy: `${error.remedy} A port-forward ends when its pod restarts, so start it again.`,
    });
  if (!existsSync(join(directory, 'bundles'))) return error;
  const { dir } = folderFlags({ directory });
  const move = `quorate deploy plan --move --hosts HOST,...${dir}`;
  const plan = `quorate deploy plan --hosts HOST,... --i-understand CLUSTER${dir}`;
  const remedy = `${error.remedy} Start the hosts if they are down. If they have new addresses, move them with their data: \`${move}\`. Only if all are lost, plan new hosts, to be filled from a disk, a backup or the routers: \`${plan}\`. With --ssh USER, both commands also install the hosts.`;
  return Object.assign(error, { remedy });
}

/** @throws QuorateError `insecure`, or `invalid-config` if the credentials contradict each other or a file cannot be read. */
export function connectionOptions(given: ConnectionSettings): Omit<ConnectionOptions, 'name'> {
  const password = given.password ?? secretFrom(given.passwordFile, '--password-file');
  const token = given.token ?? secretFrom(given.tokenFile, '--token-file');
  refuseSeveralCredentials(given, token);
  if (given.user !== undefined && password === undefined) {
    throw new QuorateError('invalid-config', `user ${given.user} is given without a password`, {
      remedy: 'Give it with --password-file or QUORATE_PASSWORD.',
    });
  }
  const { tlsCa, tlsCert, tlsKey, tlsFirst } = given;
  const options: Omit<ConnectionOptions, 'name'> = {
    servers: given.nats,
    user: given.user,
    password,
    token,
    passwordFile: given.password === undefined && given.user !== undefined ? given.passwordFile : undefined,
    tokenFile: given.token === undefined ? given.tokenFile : undefined,
    nkeySeedFile: given.nkeySeedFile,
    credsFile: given.credsFile,
    tls:
      tlsCa === undefined && tlsCert === undefined && tlsKey === undefined && !tlsFirst
        ? undefined
        : { caFile: tlsCa, certFile: tlsCert, keyFile: tlsKey, handshakeFirst: tlsFirst || undefined },
  };
  const missing = lacksOf(sortOutAddresses(options.servers).usable, options);
  if (missing.length > 0 && !given.insecure)
    throw new QuorateError('insecure', `${options.servers.join(', ')} would be used ${lackSentence(missing)}`);
  return options;
}

function refuseSeveralCredentials(given: ConnectionSettings, token: string | undefined): void {
  const ways = [
    given.user === undefined ? '' : 'a user',
    token === undefined ? '' : 'a token',
    given.nkeySeedFile === undefined ? '' : 'an NKey seed',
    given.credsFile === undefined ? '' : 'a creds file',
  ].filter((way) => way !== '');
  if (ways.length < 2) return;
  throw new QuorateError('invalid-config', `${listed(ways)} are given, but NATS accepts only one kind of credentials`, {
    remedy: 'Give only one of them; also check the environment and the config file.',
  });
}

function secretFrom(path: string | undefined, flag: string): string | undefined {
  return path === undefined
    ? undefined
    : readTextFile(path, { remedy: `Correct the path given with ${flag}.`, isPassword: true }).trim();
}
