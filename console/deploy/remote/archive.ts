/** Decides whether an archive fits a host, and puts it on a host that lacks Quorate. */

import { fail, warn } from '../../../messaging/rules/operations/finding.js';
import { inOrder } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { archiveFolder } from '../host/layout.js';
import { lackFinding } from '../host/programs.js';
import { stepWords, warningsIn } from './host-steps.js';
import { neededMebibytes, type PackageFile, readPackageFile } from './package-file.js';
import type { HostFacts } from './remote-host.js';
import { type Login, runSsh, type SshOptions, withTimeToDiagnose } from './ssh.js';

export type ArchiveFile = PackageFile & { readonly archive: NonNullable<PackageFile['archive']> };
export type PackageKind = Pick<PackageFile, 'version' | 'archive'>;

const check = 'host-ready';
const fileName = (version: string, architecture: string): string => `quorate-${version}-linux-${architecture}.tar.gz`;

/** Reads the file of --archive, if that is given. @throws QuorateError `usage`, `invalid-config` */
export function readArchive({
  archivePath,
  sshUser,
}: {
  readonly archivePath?: string;
  readonly sshUser?: string;
}): ArchiveFile | undefined {
  if (archivePath === undefined) return undefined;
  if (sshUser === undefined)
    throw usageError('--archive needs --ssh', 'Give --ssh USER, or unpack the archive on the hosts yourself.');
  const { archive, ...file } = readPackageFile(archivePath);
  if (archive !== undefined) return { ...file, archive };
  throw usageError(
    `${archivePath} is the npm package, which has no Node`,
    `Give an archive, such as ${fileName(file.version, 'x64')}.`,
  );
}

/** Why a host cannot be upgraded with this file. This function is pure. */
export function upgradeRefusal(
  address: string,
  { archive, folder, hasNpm }: Pick<HostFacts, 'archive' | 'folder' | 'hasNpm'>,
  target: PackageKind,
): Finding | null {
  const give = (file: string): string => `Give ${file}. If the hosts differ, upgrade each with --node ID.`;
  if (archive === undefined) {
    if (target.archive !== undefined)
      return fail(
        check,
        `${address} was installed with npm, but this is an archive`,
        `${give(`quorate-${target.version}.tgz`)} See also "Change a host from npm to the archive" in docs/guides/upgrades.md.`,
      );
    if (!hasNpm) return fail(check, `${address} has no npm`, 'Install npm there.');
    if (folder.endsWith('/lib/node_modules/quorate')) return null;
    return fail(
      check,
      `${address} runs Quorate from ${folder}, which \`npm install --global\` did not create`,
      'Upgrade that host by hand, guided by `quorate upgrade`.',
    );
  }
  if (target.archive?.architecture !== archive.architecture) {
    const given = target.archive === undefined ? 'the npm package' : `for ${target.archive.architecture}`;
    return fail(
      check,
      `${address} was installed from an archive for ${archive.architecture}, but this is ${given}`,
      give(fileName(target.version, archive.architecture)),
    );
  }
  if (archive.strays.length === 0) return null;
  return fail(
    check,
    `an upgrade replaces ${folder} on ${address}, which also holds ${inOrder(archive.strays)}`,
    'Move those away. Or unpack the archive into a folder of its own, and run `deploy install` from there.',
  );
}

/** What an archive needs of a host. A value that the host could not tell is empty. */
export interface Platform {
  /** As `uname -m` prints it. */
  readonly machine: string;
  /** Such as `glibc 2.36`, or `musl`. */
  readonly library: string;
  readonly lacksLibatomic: boolean;
  readonly lacks: readonly string[];
  readonly isFolderTaken: boolean;
}

export const platformScript = `echo "quorate-machine $(uname -m)"
echo "quorate-library $(getconf GNU_LIBC_VERSION 2>/dev/null || ldd --version 2>&1 | grep -o ^musl)"
case $(PATH=$PATH:/sbin ldconfig -p 2>/dev/null) in *libatomic.so.1*) ;; *libc.so.6*) echo quorate-no-libatomic ;; esac
for each in tar gzip sha256sum flock timeout mktemp; do command -v $each >/dev/null || echo "quorate-unpacks-with $each"; done
[ -z "$(ls -A ${archiveFolder} 2>/dev/null)" ] && [ ! -L ${archiveFolder} ] && ! mountpoint -q ${archiveFolder} || echo quorate-folder-taken`;

export const platformIn = (output: string): Platform => ({
  machine: /^quorate-machine (.*)/m.exec(output)?.[1] ?? '',
  library: /^quorate-library (.*)/m.exec(output)?.[1] ?? '',
  lacksLibatomic: /^quorate-no-libatomic$/m.test(output),
  lacks: output.match(/(?<=^quorate-unpacks-with ).+/gm) ?? [],
  isFolderTaken: /^quorate-folder-taken$/m.test(output),
});

const architectures: Readonly<Record<string, string>> = { x86_64: 'x64', aarch64: 'arm64' };
/** SQLite needs glibc 2.34. */
const glibcMinorMin = 34;

/** Judges whether the archive can be put on a host. Null if nothing is in the way. This function is pure. */
export function platformFinding(
  address: string,
  { machine, library, lacksLibatomic, lacks, isFolderTaken }: Platform,
  { version, archive }: PackageKind,
): Finding | null {
  const architecture = architectures[machine];
  const withNpm = 'Install Node and the npm package on that host.';
  if (machine !== '' && architecture !== archive?.architecture)
    return fail(
      check,
      `the archive is for ${archive?.architecture}, but ${address} is ${architecture ?? machine}`,
      architecture === undefined
        ? withNpm
        : `Give ${fileName(version, architecture)}. If the hosts differ, unpack that into ${archiveFolder} there first.`,
    );
  if (library === 'musl' || Number(/^glibc 2\.(\d+)/.exec(library)?.[1]) < glibcMinorMin)
    return fail(
      check,
      `the archive needs glibc 2.${glibcMinorMin} or later, but ${address} has ${library}`,
      library === 'musl' ? withNpm : 'Upgrade its system.',
    );
  if (lacksLibatomic)
    return fail(
      check,
      `the Node of the archive needs libatomic, which ${address} does not have`,
      'Run `apt-get install libatomic1` or `dnf install libatomic` there.',
    );
  if (lacks.length > 0) return lackFinding(address, lacks);
  if (isFolderTaken)
    return fail(
      check,
      `${archiveFolder} on ${address} holds no Quorate that runs, but is a link, a mount point, or not empty`,
      'Move that folder away.',
    );
  if (machine !== '' && library !== '') return null;
  return warn(
    check,
    `could not check whether the archive fits ${address}`,
    'It is tried there before it is installed.',
  );
}

/** @throws QuorateError `operation-failed` */
export async function putArchive(
  { out, ...options }: SshOptions & Pick<CommandContext, 'out'>,
  login: Login,
  { version, bytes, sha256 }: ArchiveFile,
): Promise<void> {
  const putting = runSsh(
    login,
    stepWords('put_archive', options, [sha256, archiveFolder, String(neededMebibytes({ bytes }))]),
    bytes,
    withTimeToDiagnose(options),
  );
  const { failure, stdout, stderr } = await out.during(`Copying the archive to ${login.address}`, putting);
  for (const warning of warningsIn(stdout)) out.warn(`${login.address} ${warning}`);
  if (failure === null)
    return out.note(`  ${done(out, `version ${version} is in ${archiveFolder} on ${login.address}`)}`);
  throw new QuorateError('operation-failed', `the archive was not installed on ${login.address}: ${failure}`, {
    remedy: `${stderr}\nCorrect the cause, and run the same command again.`.trim(),
  });
}
