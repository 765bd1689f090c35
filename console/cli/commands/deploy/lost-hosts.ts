/** `quorate deploy plan --hosts` in an existing folder: plans the hosts for the successor of a lost cluster. */
import { shellWord } from '../../../../messaging/util/shell-word.js';
import type { Access } from '../../../admin/auth/access.js';
import { serversOf } from '../../../admin/auth/deployment.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { answeringServers } from '../../../admin/auth/keys.js';
import { bundleFileOf, type HostsPlan } from '../../../admin/auth/plan-file.js';
import type { AuthStore } from '../../../admin/auth/store.js';
import { relocationRefusal, successorPlan } from '../../../deploy/plan.js';
import { listed } from '../../../presentation/format.js';
import { confirm, refuseWrongName } from '../../output/confirm.js';
import type { CommandContext } from '../command.js';
import type { ConfirmFlags } from '../operations/confirm-flags.js';
import { shortPath } from './common.js';

/** Returns the new plan, after it was confirmed and stored. @throws QuorateError `already-exists`, `not-confirmed` */
export async function relocate(
  { out, signal }: CommandContext,
  folder: Access,
  stored: HostsPlan,
  given: ConfirmFlags & { readonly hosts: readonly string[]; readonly isReachable: boolean },
): Promise<HostsPlan> {
  const { store, deployment } = folder;
  const { cluster } = deployment;
  const canConfirm = given.dryRun || (given.yes ? given.understood !== undefined : out.canAsk);
  // The planned servers are tried even with --nats, so that a wrong address does not pass for silence.
  const servers = [...new Set([...folder.servers, ...serversOf(deployment)])];
  const refuseIfAlive = async (): Promise<void> => {
    const answers = given.isReachable || (canConfirm && (await answeringServers({ ...folder, servers })).length > 0);
    const refusal = relocationRefusal(stored, { cluster, hosts: given.hosts, answers, canConfirm });
    if (refusal !== null) throw refusal;
  };
  await refuseIfAlive();
  refuseWrongName(given.understood, cluster);
  const plan = successorPlan(stored, given.hosts, deployment);
  const lost = listed(stored.hosts.map(({ id, address }) => `${id} on ${address}`));
  out.warn(`the new plan revokes the keys of ${lost}. A host that does not answer may still be running.`);
  if (given.dryRun) return plan;
  const purpose = 'give up these hosts, and plan new ones';
  await confirm({ out, signal }, { action: 'replace', word: cluster, purpose, yes: given.yes });
  if (!given.yes) await refuseIfAlive();
  const { adoptSuccessor } = await import('../../../deploy/write-bundles.js');
  const kept = shortPath(await adoptSuccessor(store, plan, Date.now()));
  out.note(`The old plan is kept in ${kept}. If the old hosts return, see "New addresses" in docs/reference/hosts.md.`);
  return plan;
}

export function successorLines(store: AuthStore, plan: HostsPlan, servers: readonly string[], flag: string): string[] {
  return [
    'Install each bundle as root. The new controllers stay blank, and wait for a snapshot:',
    ...plan.hosts.map(
      ({ id, address }) =>
        `  ssh ${shellWord(`root@${address}`)} quorate deploy install - < ${shellWord(shortPath(bundleFileOf(store, id)))}`,
    ),
    '',
    'Start the cluster from your latest snapshot, and give it the records of this folder:',
    `  quorate bootstrap --recover-from FILE${flag}`,
    `  quorate auth push${folderFlags(store).dir}`,
    '',
    'On each router, as root:',
    `  quorate deploy router --nats ${shellWord(servers.join(','))}`,
  ];
}
