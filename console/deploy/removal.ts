/** Lists the changes that remove the controller and the NATS server from a host. A router on the host is not affected. */
import { existsSync, readdirSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Change, onFiles } from './changes.js';
import * as at from './layout.js';
import { outputOf, run } from './system.js';

/** The controller stops first, because it needs NATS to transfer its leadership. */
const units = [at.units.controller, at.units.nats];

/** The record comes last, so that an interrupted removal can be repeated. */
const dataPaths = [
  at.dataFolder,
  at.natsStateFolder,
  ...['', '.new', '.old'].map((suffix) => at.savedFolder + suffix),
  at.upgradePendingFile,
  at.keysFolder,
  at.natsFolder,
  at.clientCredsFile,
  at.clientConfigFile,
  at.authorityFile,
  at.hostConfigPaths.controller,
  ...units.map((unit) => join(at.unitFolder, `${unit}.d`)),
  at.recordFile,
];

export function removalChanges(deletesData: boolean): readonly Change[] {
  const paths = deletesData ? dataPaths.filter((path) => existsSync(path)) : [];
  return [
    ...units.filter((unit) => existsSync(join(at.unitFolder, unit))).map(unitRemoval),
    ...paths.map((path) => ({ ...onFiles({ path }, `delete ${path}`, () => remove(path)), isOfPath: false })),
  ];
}

function unitRemoval(unit: string): Change {
  const apply = (): void => {
    run('systemctl', 'disable', '--now', unit);
    outputOf('systemctl', 'reset-failed', unit);
    for (const file of [`${unit}.d/10-program.conf`, unit]) rmSync(join(at.unitFolder, file), { force: true });
    run('systemctl', 'daemon-reload');
  };
  return { key: `remove:${unit}`, title: `stop and remove ${unit}`, stops: unit, apply };
}

/** A folder on which a disk is mounted is only emptied. */
function remove(path: string): void {
  const found = statSync(path);
  const isMountPoint = found.isDirectory() && found.dev !== statSync(dirname(path)).dev;
  const doomed = isMountPoint ? readdirSync(path).map((name) => join(path, name)) : [path];
  for (const each of doomed) rmSync(each, { recursive: true, force: true });
  if (path === at.recordFile && readdirSync(at.configFolder).length === 0) rmdirSync(at.configFolder);
}
