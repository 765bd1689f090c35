/** Installs the hosts of a plan through ssh. It can be repeated, because it asks each host what it has. */

import { statusesOf } from '../../../messaging/rules/health/judge/places.js';
import { pollLast } from '../../../messaging/util/poll.js';
import { inOrder } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { type Access, withControllers } from '../../auth/access.js';
import { bundleFileOf, type HostsPlan, type PlannedHost } from '../../auth/folder/plan-file.js';
import { answeringServers } from '../../auth/keys.js';
import { readCluster } from '../../session/cluster-view.js';
import type { CommandContext } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { requireChecks } from '../../terminal/refusal.js';
import { isCutOff } from '../plan/move.js';
import type { Greetings, Heard, NatsPort } from '../plan/sightings.js';
import { type ArchiveFile, putArchive } from '../remote/archive.js';
import {
  type HostState,
  holds,
  lacksQuorate,
  needsBundle,
  readHostState,
  stateFindings,
} from '../remote/host-state.js';
import { greetingsFrom, observeFrom } from '../remote/host-steps.js';
import { installThroughSsh } from '../remote/ssh.js';
import { admin } from './folder.js';

export interface InstallerOptions {
  readonly user: string;
  readonly timeoutMs: number;
  readonly cluster: string;
  /** Empty before the first plan has created the keys. */
  readonly account: string;
  readonly archive: ArchiveFile | undefined;
}

const formationMaxMs = 60_000;

export class Installer {
  readonly #context: CommandContext;
  readonly #given: InstallerOptions;

  constructor(context: CommandContext, given: InstallerOptions) {
    this.#context = context;
    this.#given = given;
  }

  /** Whether one of the hosts has its controller already. @throws QuorateError `check-failed` if that is unknown */
  async hasBegun(hosts: readonly PlannedHost[]): Promise<boolean> {
    return (await this.#read(hosts)).some(({ host, state }) => holds(state, { ...this.#given, ...host }));
  }

  /** Call it before the plan is stored. @throws QuorateError `check-failed` */
  async check(hosts: readonly PlannedHost[], isMove = false): Promise<void> {
    const found = await this.#read(hosts);
    const findings = found.flatMap(({ host, state }) =>
      stateFindings(state, { ...this.#given, ...host }, isMove, this.#given.archive),
    );
    requireChecks(this.#context.out, findings, false);
  }

  /** The hosts that are to get their bundles, with what they hold. */
  async pending(hosts: readonly PlannedHost[]): Promise<readonly { host: PlannedHost; state: HostState }[]> {
    return (await this.#read(hosts)).filter(({ host, state }) => needsBundle(state, host));
  }

  /** What each of the hosts finds at these addresses. */
  greetings(
    hosts: readonly PlannedHost[],
    addresses: readonly string[],
    port: NatsPort,
  ): Promise<readonly Greetings[]> {
    const { user, timeoutMs } = this.#given;
    return Promise.all(
      hosts.map((host) => greetingsFrom({ ...host, user }, addresses, port, { ...this.#context, timeoutMs })),
    );
  }

  async install(folder: Access, plan: HostsPlan, hosts: readonly PlannedHost[]): Promise<void> {
    const { out } = this.#context;
    const { user, timeoutMs, archive } = this.#given;
    const found = await this.#read(hosts);
    for (const { host, state } of found)
      if (archive !== undefined && lacksQuorate(state) && needsBundle(state, host))
        await putArchive({ ...this.#context, timeoutMs }, { ...host, user }, archive);
    for (const { host, state } of found) {
      const { id, address } = host;
      if (!needsBundle(state, host)) {
        out.note(`  ${id} runs on ${address} already, and keeps its present bundle`);
        continue;
      }
      if (archive !== undefined && !lacksQuorate(state))
        out.note(`  ${address} has Quorate, and does not get the archive`);
      const acceptsDowntime = host.movedAt !== undefined && (await this.#isCutOff(folder, host)) !== 'no';
      const target = { user, address, bundle: bundleFileOf(folder.store, id), acceptsDowntime };
      const installing = installThroughSsh(target, { ...this.#context, timeoutMs });
      out.note(await out.during(`Installing ${id} on ${address}`, installing));
    }
    await out.during('Waiting for the controllers', this.#verify(folder, plan, hosts));
  }

  /** If that is unknown, the installation itself warns that it could not check the quorum. */
  async #isCutOff(folder: Access, host: PlannedHost): Promise<ReturnType<typeof isCutOff>> {
    const { user, timeoutMs } = this.#given;
    const [heard, seen] = await Promise.all([
      heardStatuses(folder),
      observeFrom({ ...host, user }, { ...this.#context, timeoutMs }),
    ]);
    return isCutOff(host.id, heard, seen === 'unknown' ? seen : seen.statuses);
  }

  /** Each host has only shown that its own services run. */
  async #verify(folder: Access, plan: HostsPlan, hosts: readonly PlannedHost[]): Promise<void> {
    const { out, signal } = this.#context;
    const isReady = ({ id, founder }: PlannedHost, { node, state }: NodeStatus): boolean =>
      node === id &&
      (state === 'blank' ? !founder || plan.restoreOn !== undefined : state === 'member' || state === 'standalone');
    const look = async () => {
      const heard = await heardStatuses(folder);
      return heard === 'unknown' ? heard : hosts.filter((host) => !heard.some((status) => isReady(host, status)));
    };
    const patience = { timeoutMs: Math.min(formationMaxMs, this.#given.timeoutMs), everyMs: 500, signal };
    const missing = await pollLast(look, (each) => each !== 'unknown' && each.length === 0, patience);
    if (missing === 'unknown')
      throw new QuorateError('nats-unreachable', 'the hosts are installed, but this machine cannot connect to them', {
        remedy: `Open port ${folder.deployment.port} of the hosts, or give --nats. \`quorate status\` names the cause.`,
      });
    const named = (some: readonly PlannedHost[]): string => inOrder(some.map(({ id }) => id));
    if (missing.length > 0)
      throw new QuorateError('timeout', `the hosts are installed, but the cluster lacks ${named(missing)}`, {
        remedy: '`quorate status` says why, and `quorate check nats` on a host tests the routes between the hosts.',
      });
    if (hosts.length > 0) out.note(done(out, `This machine reaches ${named(hosts)}`));
  }

  /** Logs in to one host at a time, because ssh may ask about its key. */
  async #read(hosts: readonly PlannedHost[]) {
    const { user, timeoutMs } = this.#given;
    const found: { host: PlannedHost; state: HostState }[] = [];
    const failures: Finding[] = [];
    for (const host of hosts) {
      const state = await readHostState({ ...host, user }, { ...this.#context, timeoutMs });
      if ('outcome' in state) failures.push(state);
      else found.push({ host, state });
    }
    this.#context.signal.throwIfAborted();
    if (failures.length > 0) requireChecks(this.#context.out, failures, false);
    return found;
  }
}

export async function heardStatuses(folder: Access): Promise<Heard> {
  const servers = await answeringServers(folder);
  if (servers.length === 0) return 'unknown';
  const { cluster } = folder.deployment;
  const view = await withControllers({ ...folder, servers }, (client) => readCluster(client, cluster), { who: admin });
  return view instanceof QuorateError ? 'unknown' : statusesOf(view.facts);
}
