/** Permanently removes a router's key, its entity, and the controllers' record of its presence. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { referencesOf } from '../../messaging/rules/model/rules.js';
import { worseFindings } from '../../messaging/rules/operations/confirmed-plan.js';
import { fail, ok, warn, withVariant } from '../../messaging/rules/operations/finding.js';
import { isValidKey, listKeys } from '../../messaging/rules/registers/key-register.js';
import { keysOfRouter, retiredTag } from '../../messaging/rules/registers/revocation.js';
import { shellOperands } from '../../messaging/util/shell-word.js';
import { firstNames, listed } from '../../messaging/util/words.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { Finding } from '../../messaging/wire/schemas/operations.js';
import { type Access, accessTo, flagsOf, isDetour } from '../auth/access.js';
import { type Applied, appliedJson, isConfirmed } from '../auth/effect.js';
import { markRevoked, routerEntity } from '../auth/enrolment/model-mark.js';
import { appliedLines, type FolderOptions } from '../auth/flows/outcome.js';
import { hasToken, identityOf } from '../auth/folder/deployment.js';
import { AuthStore } from '../auth/folder/store.js';
import { revokeKeys } from '../auth/keys.js';
import { allOfKind, routersWithPrefix } from '../client/read-routers.js';
import { requireAccess } from '../session/access.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import { type CheckFlags, confirm, replanning } from '../terminal/confirm.js';
import { type CommandContext, type ExitCode, inTarget } from '../terminal/context.js';
import { checkLines } from '../terminal/operation-lines.js';
import { done } from '../terminal/output.js';
import { failedCheck } from '../terminal/refusal.js';

export interface RetireOptions extends ClientSettings, CheckFlags, Omit<FolderOptions, 'tlsFirst'> {
  readonly id: string;
  readonly keepKey: boolean;
}

export async function retireRouter(context: CommandContext, given: RetireOptions): Promise<ExitCode> {
  const { out } = context;
  const { id } = given;
  const { acceptsUntested, tlsFirst } = given;
  const access = given.keepKey
    ? null
    : { ...accessFor(given.directory, given.cluster, given.nats), acceptsUntested, tlsFirst };
  const attempt = async ({ client, connection }: Session): Promise<ExitCode> => {
    await requireAccess('admin', connection, given);
    const findings = await out.during('Running the checks', findingsOf(client, access, id));
    const failed = findings.find(({ outcome }) => outcome === 'fail');
    const lines = [
      `${out.style('bold', `Retire router ${id}`)}${inTarget(context)}`,
      '',
      'Checks',
      ...checkLines(out, findings, given.verbose),
      '',
    ];
    if (given.dryRun) {
      out.result({ findings, mayRun: failed === undefined }, () => [...lines, 'Nothing was changed (--dry-run).']);
      return failed === undefined ? 0 : 1;
    }
    out.note(lines.join('\n'));
    if (failed !== undefined) throw failedCheck({ ...failed, sentence: failed.sentence.replace(/\.$/, '') }, findings);
    const recheck = async () => worseFindings(findings, await findingsOf(client, access, id));
    await confirm(context, {
      action: 'retire',
      word: id,
      purpose: `retire this router${inTarget(context)}`,
      yes: given.yes,
      recheck,
    });
    return retire(context, client, access, id);
  };
  return withSession(context, given, (session) => replanning(() => attempt(session)));
}

/** @throws QuorateError `invalid-config` */
function accessFor(directory: string, cluster: string, servers: readonly string[]): Access {
  const store = new AuthStore(directory);
  const remedy =
    "Name the folder of this cluster's keys with --dir. If `quorate auth` does not manage them, give --keep-key.";
  if (!store.exists()) throw new QuorateError('invalid-config', `${store.directory} holds no deployment`, { remedy });
  const access = accessTo(store, undefined);
  if (access.deployment.cluster !== cluster)
    throw new QuorateError(
      'invalid-config',
      `${store.directory} holds the keys of the cluster ${access.deployment.cluster}, not of ${cluster}`,
      { remedy },
    );
  return isDetour(servers, access.deployment) ? { ...access, servers } : access;
}

async function presenceOf(client: ApiClient, id: string) {
  return (await routersWithPrefix(client, id, 1)).find((each) => each.id === id);
}

/** @throws QuorateError `not-found` */
async function findingsOf(client: ApiClient, access: Access | null, id: string): Promise<readonly Finding[]> {
  const [entity, presence] = await Promise.all([routerEntity(client, id), presenceOf(client, id)]);
  // A cluster without the register records keys only in the router's tags.
  const held = await listKeys(client, { role: 'router', name: id }).catch(() => null);
  const hasKey = held?.some(isValidKey) ?? (entity !== null && keysOfRouter(entity).length > 0);
  if (entity === null && presence === undefined && !hasKey && (access === null || !hasKeyIn(access, id)))
    throw new QuorateError('not-found', `there is no router ${id}`, { remedy: 'See `quorate routers`.' });
  const referring = (entity === null ? [] : await allOfKind(client, 'policy'))
    .filter(({ kind, spec }) => referencesOf(kind, spec).some((each) => each.kind === 'router' && each.id === id))
    .map(({ name }) => name);
  const losesKeys = access === null && hasKey;
  return [
    referring.length === 0
      ? ok('not-referenced', 'No policy refers to it.')
      : fail(
          'not-referenced',
          `Policies refer to it: ${listed(firstNames(referring, 3))}.`,
          `Remove @${id} from them first. To cut the router off now: \`quorate auth revoke router ${shellOperands(id, access === null ? '' : flagsOf(access).dirAndNats)}\`.`,
        ),
    presence?.online === true ? await onlineFinding(client, access) : ok('not-online', 'It is not online.'),
    ...(losesKeys
      ? [fail('key-revoked', '`quorate auth` manages its key, which would stay valid.', 'Leave out --keep-key.')]
      : []),
  ];
}

/** A rollout takes a router that stops for a failure, unless that router is already retired. */
async function onlineFinding(client: ApiClient, access: Access | null): Promise<Finding> {
  const online = (remedy: string): Finding => warn('not-online', 'It is online.', remedy);
  if (access !== null) return online('It will be cut off.');
  const { rollout } = await client.request('status.get', {}, { node: 'leader' });
  if (rollout === undefined) return online('Stop it first, or it will reappear.');
  const remedy =
    'Retire it before you stop it, or the unfinished rollout may be undone. If it reappears, retire it again once it has stopped.';
  return withVariant('during-rollout', online(remedy));
}

function hasKeyIn({ deployment }: Access, id: string): boolean {
  return identityOf(deployment, 'router', id) !== undefined || hasToken(deployment, id);
}

async function revoke(access: Access, name: string, now: number): Promise<Applied> {
  const { marked, ...applied } = await revokeKeys(access, { role: 'router', name }, now);
  if (marked instanceof QuorateError) throw marked;
  return applied;
}

async function retire(
  { out }: CommandContext,
  client: ApiClient,
  access: Access | null,
  id: string,
): Promise<ExitCode> {
  const now = Date.now();
  // Disable the router with the operator's own credentials, so that the journal records who did it.
  await markRevoked(client, id, now);
  const applied = access === null ? null : await out.during('Revoking', revoke(access, id, now));
  const isRetired = applied === null || isConfirmed(applied);
  if (isRetired) {
    const patch = { tags: { [retiredTag]: new Date(now).toISOString() } };
    await client.request('model.update', { kind: 'router', id, patch });
    await client.request('model.delete', { kind: 'router', id });
  }
  const outcome = {
    done: `router ${id} is retired`,
    pending: `router ${id} is disabled, and stays in the model until every server has its revocation`,
    again: (options = '') =>
      `quorate routers retire ${shellOperands(id, `${access === null ? '' : flagsOf(access).dirAndNats}${options}`)}`,
  };
  out.result({ router: id, retired: isRetired, revocation: applied && appliedJson(applied) }, () =>
    access === null || applied === null
      ? done(out, `${outcome.done}; its key was not revoked`)
      : appliedLines(out, access, applied, outcome),
  );
  for (const sentence of applied?.unchecked ?? []) out.warn(sentence);
  return isRetired ? 0 : 1;
}
