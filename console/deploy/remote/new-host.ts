import { rmSync } from 'node:fs';
import * as z from 'zod';
import { makeTemporaryFolder } from '../../../messaging/files/work-folder.js';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import { versionRangeSchema } from '../../../messaging/wire/protocol.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { AuthStore } from '../../auth/folder/store.js';
import { createOperatorDeployment, type NewOperatorDeployment } from '../../auth/operator/index.js';
import { occupiedRemedy, recordSchema } from '../host/host-checks.js';
import { recordFile } from '../host/layout.js';
import { firstPlan } from '../plan/plan.js';
import { bundleOf, ensureKey } from '../plan/write-bundles.js';
import { gatesFinding } from '../rolling/checks.js';
import type { ArchiveFile } from './archive.js';
import { lacksQuorate, readHostState, stateFindings } from './host-state.js';
import { type Login, quorateWords, runSsh, type SshOptions, type SshResult, sshLine } from './ssh.js';

const versionSchema = z.object({ version: z.string(), protocol: versionRangeSchema });

type NewHost = Login & Omit<NewOperatorDeployment, 'hosts' | 'now'> & { readonly id: string };

interface Cluster {
  readonly account: string;
  readonly raised: readonly string[];
  /** The members, except one that the new host is to replace. */
  readonly staying: readonly string[];
}

/** Checks a host that is to get the archive. Null if it has Quorate, which can then run its own checks. */
export async function bareHostFindings(
  host: NewHost,
  { account, raised }: Cluster,
  file: ArchiveFile,
  options: SshOptions,
): Promise<readonly Finding[] | null> {
  const state = await readHostState(host, options);
  if ('outcome' in state) return [state];
  if (!lacksQuorate(state)) return null;
  return [
    ...stateFindings(state, { ...host, account, founder: false }, false, file),
    gatesFinding(file.version, file.archive.protocol, raised),
  ];
}

/** Checks a new host for the faults that would stop its installation or its join. */
export async function newHostFinding(
  host: NewHost,
  { account, raised, staying }: Cluster,
  options: SshOptions,
): Promise<Finding> {
  const check = 'host-ready';
  const { failure, stdout, stderr } = await runSsh(host, [...quorateWords, 'version', '--json'], '', options);
  const remedy = `Make \`${sshLine(host, ['true'])}\` work without a password, and install Node and Quorate there below /usr or /usr/local, or give --archive.`;
  if (failure !== null)
    return fail(check, `quorate cannot be run on ${host.address}: ${failure}`, `${stderr}\n${remedy}`.trim());
  const record = recordSchema.safeParse(objectIn(await runSsh(host, ['cat', recordFile], '', options))).data;
  if (record !== undefined && record.id !== host.id)
    return fail(
      check,
      `${host.address} is the host of ${record.id} of ${record.cluster} already`,
      occupiedRemedy(record, { ...host, account }, staying.includes(record.id)),
    );
  const program = versionSchema.safeParse(objectIn({ stdout })).data;
  const features = program && gatesFinding(program.version, program.protocol, raised);
  if (features?.outcome === 'fail')
    return {
      ...features,
      remedy: `Install the version of the members on ${host.address}, and run the same command again.`,
    };
  if (record === undefined) {
    const words = [...quorateWords, 'deploy', 'install', '-', '--dry-run', '--quiet'];
    const trial = await runSsh(host, words, await trialBundle(host, Date.now()), options);
    if (trial.failure !== null)
      return fail(check, `${host.address} would refuse its bundle`, trial.stderr.trim() || trial.failure);
  }
  if (program === undefined)
    return warn(
      check,
      `could not check the version of Quorate on ${host.address}`,
      'The join checks it after the installation.',
    );
  return ok(check, `${host.address} is reachable through ssh, and has Quorate`);
}

/** A bundle of a temporary deployment, because a host that is only checked must not receive real keys. */
async function trialBundle(host: NewHost, now: number): Promise<string> {
  const { id, address } = host;
  const store = new AuthStore(makeTemporaryFolder('quorate-trial-'));
  try {
    await createOperatorDeployment(store, { ...host, hosts: [address], now });
    await ensureKey(store, id, now);
    return bundleOf(store, firstPlan([address]), { id, address, founder: false }, now);
  } finally {
    rmSync(store.directory, { recursive: true, force: true });
  }
}

/** A login may print other text around it. */
const objectIn = ({ stdout }: Pick<SshResult, 'stdout'>): unknown =>
  parseOrUndefined(/^\{.*\}/ms.exec(stdout)?.[0] ?? '');
