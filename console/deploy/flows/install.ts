/** Installs the controller and the NATS server on this host, or removes them. */

import { existsSync, readFileSync } from 'node:fs';
import { nameOfGiven, readGiven } from '../../../messaging/files/given-file.js';
import { worseFindings } from '../../../messaging/rules/operations/confirmed-plan.js';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { shellOperands, shellWord } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { type CheckFlags, confirm, namedInScript, refuseUnnamed, replanning } from '../../terminal/confirm.js';
import { usageError } from '../../terminal/context.js';
import { afterEarlierChange } from '../../terminal/refusal.js';
import { certificateFindings, natsConfigFindings } from '../host/bundle-checks.js';
import { changesFor } from '../host/changes.js';
import {
  addressFinding,
  moveFindings,
  natsProgramFindings,
  occupancyFinding,
  portFindings,
  readOccupancy,
  readRecord,
  recordOf,
  systemFindings,
} from '../host/host-checks.js';
import * as at from '../host/layout.js';
import { hostConfigPaths } from '../host/layout.js';
import { programChangeFindings } from '../host/program-change.js';
import { findNatsProgram } from '../host/programs.js';
import { type Aside, asideOf, deletions, linkedData, mountsInData, movesAside, unitRemovals } from '../host/removal.js';
import { controllerConfig, controllerService, natsService } from '../host/services.js';
import { awaitController } from '../host/started.js';
import { controllerEnvironment } from '../host/system.js';
import { type Bundle, bundleBytesMax, decodeBundle } from '../plan/bundle.js';
import { announceRemoval, type HostContext, quorumFindings, withReservation } from './host-quorum.js';
import { Report } from './install-report.js';

export interface InstallOptions extends CheckFlags {
  readonly bundle: string;
  readonly newKeys: boolean;
  readonly behindNat: boolean;
  readonly acceptsDowntime: boolean;
  readonly timeoutMs: number;
  /** Throws if a controller would refuse this text of its config file in this environment. */
  readonly checkSettings: (text: string, env: NodeJS.ProcessEnv) => void;
}

export async function installBundle(context: HostContext, given: InstallOptions): Promise<void> {
  try {
    await checkAndInstall(context, given);
  } catch (error) {
    // The step `switch` of deploy/ssh/host.sh sets this once it has changed the host.
    throw context.env['QUORATE_HOST_CHANGED'] === undefined ? error : afterEarlierChange(error);
  }
}

async function checkAndInstall(context: HostContext, given: InstallOptions): Promise<void> {
  const { out, env, signal } = context;
  const text = await readGiven(given.bundle, {
    bytesMax: bundleBytesMax,
    remedy: 'Copy the bundle of this host here.',
  });
  const bundle = decodeBundle(text, nameOfGiven(given.bundle));
  const report = new Report(out, bundle.id, given);
  report.require(systemFindings());
  const natsProgram = findNatsProgram(env);
  report.require([
    ...natsProgramFindings(natsProgram, bundle),
    ...(given.behindNat ? [] : [await addressFinding(bundle)]),
    occupancyFinding(bundle, readOccupancy(), given.newKeys),
    ...(await portFindings(bundle)),
  ]);
  report.require([...certificateFindings(bundle, Date.now()), ...natsConfigFindings(bundle, natsProgram ?? '')]);
  report.require([...settingsFindings(bundle, given), ...programChangeFindings(), ...(await moveFindings(bundle))]);
  const nats = natsService(bundle, natsProgram ?? '');
  // Write the installation record first, so that a rerun recognises an interrupted installation as its own.
  const first = { ...nats, files: [recordOf(bundle), ...nats.files] };
  const changes = changesFor([first, controllerService(bundle)]);
  // Replacing all keys cannot avoid an interruption, because hosts with different keys do not reach each other.
  const replacesKeys = given.newKeys && readRecord()?.account !== bundle.account;
  const acceptsDowntime = given.acceptsDowntime || replacesKeys;
  const stop = { ...given, id: bundle.id, changes, restarts: true, acceptsDowntime };
  await withReservation(context, stop, async (findings, reserved) => {
    report.check(findings);
    report.apply(reserved);
    const patience = { timeoutMs: given.timeoutMs, signal };
    await report.end(() => out.during(`Waiting for ${bundle.id}`, awaitController(bundle, patience)));
  });
  if (!given.dryRun && given.bundle !== '-') out.note(`${given.bundle} holds private keys: delete it now.`);
}

/** Checks that the controller would accept its settings after the installation, before anything is stopped. */
function settingsFindings(bundle: Bundle, { checkSettings }: InstallOptions): readonly Finding[] {
  const path = hostConfigPaths.controller;
  if (!existsSync(path)) return [];
  const text = controllerConfig(bundle, readFileSync(path, 'utf8'));
  try {
    checkSettings(text, controllerEnvironment());
    return [];
  } catch (error) {
    const { message, remedy } = toQuorateError(error);
    return [fail('controller-config', `the controller would refuse its settings: ${message}`, remedy)];
  }
}

const otherOperationMaxMs = 60_000;

export async function uninstall(
  context: HostContext,
  given: CheckFlags & Readonly<Record<'deletesData' | 'setsAside' | 'acceptsDowntime', boolean>>,
): Promise<void> {
  const { out } = context;
  const { deletesData, yes } = given;
  if (deletesData && given.setsAside)
    throw usageError('--set-aside and --delete-data contradict each other', 'Give one of them.');
  const id = readRecord()?.id;
  if (id === undefined)
    throw new QuorateError('not-found', 'no bundle is installed on this machine', {
      remedy: 'Run it on the host of a controller. To stop a router, run `systemctl disable --now quorate-router`.',
    });
  const report = new Report(out, id, given);
  report.require(systemFindings());
  const aside = given.setsAside ? asideOf(id, Date.now()) : null;
  const changes = [...unitRemovals(), ...(deletesData ? deletions() : []), ...(aside ? movesAside(aside) : [])];
  const stop = { ...given, id, changes, restarts: false, timeoutMs: otherOperationMaxMs };
  let quorum = await quorumFindings(context, stop);
  const linked = linkedData();
  const mounted = (deletesData || aside ? mountsInData() : []).map((path) =>
    warn('mount-kept', `${path} is a mount point, so its files stay`, 'Delete those that you no longer need yourself.'),
  );
  report.check([...quorum, ...(deletesData ? [lossFinding(id, linked)] : []), ...mounted]);
  if (!given.dryRun && changes.length > 0) {
    refuseUnnamed({ ...given, yes: yes && deletesData }, 'delete the data of a controller', id);
    const purpose = `uninstall ${id}, and ${deletesData ? 'delete' : 'keep'} its data`;
    const recheck = async () => {
      const shown = quorum;
      quorum = await quorumFindings(context, stop);
      report.require(quorum.filter(({ outcome }) => outcome === 'fail'));
      return worseFindings(shown, quorum);
    };
    const inScript = deletesData ? namedInScript(id) : '--yes';
    await replanning(() => confirm(context, { action: 'uninstall', word: id, purpose, yes, inScript, recheck }));
  }
  await withReservation(context, stop, async (findings, reserved) => {
    report.require(findings.filter(({ outcome }) => outcome === 'fail'));
    report.apply(reserved.filter(({ stops }) => stops !== undefined));
    // The key is needed for this, and is deleted with the data.
    if (!given.dryRun && changes.length > 0) await announceRemoval(context, id);
    report.apply(reserved);
  });
  const kept = aside ? asideClause(aside) : `its data stays in ${at.dataFolder}, and its keys in ${at.configFolder}`;
  const deleted =
    linked === undefined
      ? `its keys and ${at.dataFolder} are deleted`
      : `its keys are deleted, and its data stays in ${linked}`;
  await report.end(async () => ok('uninstalled', `${id} is uninstalled; ${deletesData ? deleted : kept}`));
  if (!given.dryRun)
    out.note(
      `If ${id} is still a member and will not return, run on your machine: quorate deploy remove ${shellOperands(id)}`,
    );
}

function lossFinding(id: string, linked: string | undefined): Finding {
  const earlierData = existsSync(at.dataAsideFolder) ? ', and the data that was set aside there earlier' : '';
  const data =
    linked === undefined
      ? `its log, model and backups in ${at.dataFolder}${earlierData}`
      : `the link ${at.dataFolder}, but not the data in ${linked}`;
  return warn(
    'what-is-lost',
    `the keys of ${id} will be deleted, and so will ${data}. That includes your own files in the deleted folders, and the drop-ins of the units`,
    'To free the host and keep them, give --set-aside instead.',
  );
}

function asideClause({ data, config }: Aside): string {
  const hasModel = existsSync(`${data}/model.db`);
  const where = hasModel
    ? `its data and its backups are in ${data}`
    : `${at.dataFolder} held no model, a data directory elsewhere stays as it is`;
  return `${where}, and its keys are in ${config}. To read its model: \`quorate snapshot save FILE --data-dir ${shellWord(hasModel ? data : 'DIR')}\``;
}
