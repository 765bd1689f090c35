/** `quorate doctor` without options on a host of `quorate deploy`. */
import { existsSync } from 'node:fs';
import type { Level } from '../../../../messaging/rules/health/level.js';
import { fail, ok, warn } from '../../../../messaging/rules/operations/finding.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import { readCluster } from '../../../admin/cluster-view.js';
import * as at from '../../../deploy/layout.js';
import { dataDirectorySetting } from '../../config/common.js';
import { type ConfigFile, loadConfigFile } from '../../config/file.js';
import { isControllerConfig } from '../../config/host.js';
import { resolveSettings, sourceOf } from '../../config/resolve.js';
import { findingLines } from '../../output/operation-lines.js';
import type { Command, CommandContext, ExitCode } from '../command.js';
import { doctorSettings, examineStopped, loadDoctor } from '../controller/doctor.js';
import { withSession } from '../session.js';
import { installer } from './install.js';

/** Makes the doctor examine the controller of this host if no directory is given, even while that controller runs. */
export function withHostDefault(doctor: Command): Command {
  return {
    ...doctor,
    async execute(context, sources, words): Promise<ExitCode> {
      const source = sourceOf(dataDirectorySetting, sources);
      const isOfHost =
        words.length === 0 &&
        existsSync(at.recordFile) &&
        (source === undefined || isControllerConfig(source.file ?? null));
      if (!isOfHost) return (await doctor.execute?.(context, sources, words)) ?? 0;
      const file = loadConfigFile(at.hostConfigPaths.controller, null);
      const ofHost = await (await import('../controller/doctor-host.js')).hostFindings();
      try {
        return await examineStopped(context, resolveSettings(doctorSettings, { ...sources, file }), ofHost);
      } catch (error) {
        if (toQuorateError(error).code !== 'data-dir-locked') throw error;
        return examineRunning(context, file, ofHost);
      }
    },
  };
}

async function examineRunning(
  context: CommandContext,
  config: ConfigFile,
  ofHost: readonly Finding[],
): Promise<ExitCode> {
  const { out } = context;
  const directory = String(config.get('node.dataDir'));
  const { examineSpace } = await loadDoctor();
  const findings = [
    ...ofHost,
    examineSpace({ directory }),
    ...(await healthFindings(context, String(config.get('node.id')))),
  ];
  out.result({ directory, running: true, findings }, () => findingLines(out, findings));
  out.note(
    `\nThe files in ${directory} were not read, because they are in use. To examine them, stop the controller first.`,
  );
  return findings.some(({ outcome }) => outcome === 'fail') ? 1 : 0;
}

async function healthFindings(context: CommandContext, id: string): Promise<readonly Finding[]> {
  const given = (await installer()).asHostController(id);
  const findingOf = (check: string, level: Level, sentence: string, remedy: string): Finding =>
    ({ ok, info: ok, warn, bad: fail })[level](check, sentence, remedy);
  try {
    const { health, facts } = await withSession(context, given, ({ client }) => readCluster(client, given.cluster));
    const state = facts.nodes.get(id)?.status.state;
    const own = state === undefined ? `${id} does not answer.` : `${id} reports the state ${state}.`;
    const level = state === undefined ? 'bad' : state === 'member' || state === 'standalone' ? 'ok' : 'warn';
    return [
      findingOf('controller', level, own, `Read \`journalctl --unit ${at.units.controller}\`.`),
      findingOf('cluster', health.level, health.sentence, ''),
      ...health.reasons.map((reason) => findingOf(reason.code, reason.level, reason.sentence, reason.remedy)),
    ];
  } catch (error) {
    return [fail('cluster', toQuorateError(error).message, '`quorate check nats` tests the connection.')];
  }
}
