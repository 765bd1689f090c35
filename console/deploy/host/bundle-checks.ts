/** Checks that the NATS server of this host would work with the files of a bundle, before anything is stopped. */
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { makeTemporaryFolder } from '../../../messaging/files/work-folder.js';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { outputOf } from '../../local/programs.js';
import type { Bundle } from '../plan/bundle.js';
import * as at from './layout.js';

const configName = 'nats-server.conf';
const testMaxMs = 30_000;

export function certificateFindings({ natsFiles }: Pick<Bundle, 'natsFiles'>, now: number): readonly Finding[] {
  const check = 'certificate';
  const remedy = 'Compare the clocks of this host and of your machine, correct the wrong one, and make a new bundle.';
  try {
    const { validFrom, validTo } = new X509Certificate(natsFiles.find(({ name }) => name === 'server.pem')?.text ?? '');
    if (Date.parse(validFrom) <= now && now < Date.parse(validTo)) return [];
    const [from, to, clock] = [validFrom, validTo, now].map((time) => new Date(time).toISOString());
    return [
      fail(
        check,
        `the certificate in the bundle is valid from ${from} to ${to}, but the clock of this host shows ${clock}`,
        remedy,
      ),
    ];
  } catch {
    return [fail(check, 'the certificate in the bundle is damaged', 'Make a new bundle with `quorate deploy plan`.')];
  }
}

/** Runs `nats-server -t` on a copy of the bundle's files, together with the operator's own settings. */
export function natsConfigFindings({ natsFiles }: Bundle, natsProgram: string): readonly Finding[] {
  const check = 'nats-config';
  const local = join(at.natsFolder, at.natsLocalFile);
  // Before the first installation, the operator's settings may name files that do not exist yet.
  if (!existsSync(local) || !existsSync(join(at.natsFolder, configName))) return [];
  const folder = makeTemporaryFolder('quorate-nats-');
  try {
    for (const { name, text } of natsFiles) {
      const moved = text.replaceAll(at.natsFolder, folder).replaceAll(at.natsStateFolder, folder);
      writeFileSync(join(folder, name), moved.replace(`./${at.natsLocalFile}`, relative(folder, local)));
    }
    const { status, stderr, error } = spawnSync(natsProgram, ['-t', '-c', join(folder, configName)], {
      cwd: '/',
      encoding: 'utf8',
      timeout: testMaxMs,
    });
    if (status === 0) return [ok(check, 'nats-server accepts its new configuration')];
    const cause = error?.message ?? stderr.trim().replaceAll(folder, at.natsFolder);
    const variables = () =>
      outputOf('systemctl', 'show', '--value', '--property=Environment,EnvironmentFiles', at.units.nats);
    if (lacksVariable(cause) && variables())
      return [
        warn(check, `the configuration of nats-server was not tested: ${cause}`, 'Its unit must set that variable.'),
      ];
    return [
      fail(
        check,
        `nats-server refuses its new configuration: ${cause}`,
        `Correct ${local}, and run the same command again.`,
      ),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** nats-server has no exit code for a variable of its configuration that is not set, so its message decides. */
function lacksVariable(natsMessage: string): boolean {
  return natsMessage.includes('variable reference');
}
