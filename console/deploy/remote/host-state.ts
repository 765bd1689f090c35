/** What `quorate deploy plan --ssh` finds on a host, and whether it installs the bundle there. */

import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { PlannedHost } from '../../auth/folder/plan-file.js';
import { fileNames } from '../../auth/static/nats-config.js';
import { type Installed, occupiedRemedy, recordSchema } from '../host/host-checks.js';
import * as at from '../host/layout.js';
import { lackFinding, systemPrograms } from '../host/programs.js';
import { type PackageKind, type Platform, platformFinding, platformIn, platformScript } from './archive.js';
import { changedHostKey, findQuorate, type Login, runSsh, type SshOptions, sshLine } from './ssh.js';

export interface HostState {
  readonly installed: Omit<Installed, 'madeAt'> | null | 'unknown';
  readonly isRunning: boolean;
  /** The address for which the running controller was installed. Null if its files have changed since its start. */
  readonly runsAt: string | null;
  /** The address in the installed bundle. */
  readonly installedFor?: string | undefined;
  /** The programs that an installation needs, and the host does not have. */
  readonly lacks?: readonly string[];
  readonly platform?: Platform;
}

const natsConfig = `${at.natsFolder}/${fileNames.server}`;
const script = `${findQuorate}
echo; cat ${at.recordFile} 2>/dev/null; echo
[ ! -e ${at.recordFile} ] || echo quorate-installed
sed -n 's/^server_name:/quorate-address/p' ${natsConfig} 2>/dev/null
getent passwd ${at.users.quorate} >/dev/null || first=useradd
${platformScript}
quorate --version >/dev/null 2>&1 || echo quorate-lacks quorate
for each in "\${NATS_SERVER:-nats-server}" ${systemPrograms.join(' ')} $first; do
  command -v "$each" >/dev/null || echo "quorate-lacks $each"
done
systemctl --quiet is-active ${at.units.controller} || exit 0
echo quorate-running
started=$(TZ=UTC systemctl show --property ActiveEnterTimestamp --value ${at.units.controller})
[ "$(date -d "$started" +%s)" -lt "$(stat -c %Y ${natsConfig})" ] || grep ^server_name: ${natsConfig} || :`;

/** Changes nothing, and sends no key. Resolves to a failed finding if the host cannot be read. */
export async function readHostState(login: Login, options: SshOptions): Promise<HostState | Finding> {
  const { failure, stdout, stderr } = await runSsh(login, ['sh', '-c', script], '', options);
  // With `StrictHostKeyChecking no`, ssh logs in although the key has changed.
  const changed = changedHostKey(login, stderr);
  if (changed !== null) return fail('host-ready', changed.cause, changed.remedy);
  if (failure !== null) {
    const remedy = `${stderr}\nMake \`${sshLine(login, ['true'])}\` work without a password.`.trim();
    return fail('host-ready', `cannot log in to ${login.address}: ${failure}`, remedy);
  }
  return {
    installed:
      recordSchema.safeParse(parseOrUndefined(/^\{.*?^\}/ms.exec(stdout)?.[0] ?? '')).data ??
      (/^quorate-installed$/m.test(stdout) ? 'unknown' : null),
    installedFor: /^quorate-address "(.*)"$/m.exec(stdout)?.[1],
    lacks: stdout.match(/(?<=^quorate-lacks ).+/gm) ?? [],
    platform: platformIn(stdout),
    isRunning: /^quorate-running$/m.test(stdout),
    runsAt: /^server_name: "(.*)"$/m.exec(stdout)?.[1] ?? null,
  };
}

export type Wanted = PlannedHost & Pick<Installed, 'cluster' | 'account'>;

export const holds = ({ installed }: HostState, { id, account }: Wanted): boolean =>
  installed !== 'unknown' && installed?.id === id && installed.account === account;

export const lacksQuorate = ({ lacks }: HostState): boolean => lacks?.includes('quorate') === true;

/** Like `stateFinding`, but an archive that fits the host stands in for the program. This function is pure. */
export function stateFindings(
  state: HostState,
  wanted: Wanted,
  isMove: boolean,
  archive: PackageKind | undefined,
): readonly Finding[] {
  const { platform, lacks } = state;
  if (archive === undefined || platform === undefined || !lacksQuorate(state) || !needsBundle(state, wanted))
    return [stateFinding(state, wanted, isMove)];
  const ofHost = stateFinding({ ...state, lacks: lacks?.filter((name) => name !== 'quorate') }, wanted, isMove);
  return [ofHost, platformFinding(wanted.address, platform, archive) ?? []].flat();
}

/** This function is pure. */
export function stateFinding(state: HostState, wanted: Wanted, isMove: boolean): Finding {
  const check = 'host-ready';
  const { installed, lacks = [] } = state;
  const { id, address } = wanted;
  if (lacks.length > 0 && needsBundle(state, wanted)) return lackFinding(address, lacks);
  if (installed === 'unknown')
    return (isMove ? fail : warn)(
      check,
      `could not check which controller ${address} has: ${at.recordFile} is damaged`,
      '`quorate deploy install` on that host says how to repair it.',
    );
  if (holds(state, wanted) || (installed === null && !isMove)) return ok(check, `${address} is ready for ${id}`);
  if (installed === null)
    return fail(
      check,
      `${address} does not have the disk of ${id}`,
      'Correct the address. If that disk is lost, keep the old address in --hosts, and replace the host afterwards. If the host was never installed, leave out --ssh.',
    );
  const remedy = isMove
    ? 'Give the addresses in the order of the ids of their controllers.'
    : `${occupiedRemedy(installed, wanted, 'unknown')} To only write the bundles, leave out --ssh.`;
  return fail(check, `${address} is the host of ${installed.id} of ${installed.cluster} already`, remedy);
}

/** A running controller is restarted only to give it the address to which it has moved. This function is pure. */
export function needsBundle({ isRunning, runsAt }: HostState, { address, movedAt }: PlannedHost): boolean {
  return !isRunning || (movedAt !== undefined && runsAt !== address);
}
