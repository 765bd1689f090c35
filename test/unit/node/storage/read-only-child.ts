/**
 * Runs in its own mount namespace, and prints the errors of a start and of the doctor on a disk that is read-only or
 * has no free inodes.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { examineDirectory } from '../../../../node/storage/directory/doctor.js';
import { inspectDirectory, lockDirectory, openStorage } from '../../../../node/storage/index.js';
import { begin } from '../../../core/storage/storage-contract.js';
import { remount, SmallDisk } from '../../../support/small-disk.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const disk = new SmallDisk(join(temporaryDirectory('read-only'), 'disk'), 64 << 20).directory;
const directory = join(disk, 'data');
const storage = openStorage({ directory, clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: Date.now });
await begin(storage);
storage.close();

function codeOf(work: () => unknown): string {
  try {
    return JSON.stringify(work());
  } catch (error) {
    return toQuorateError(error).code;
  }
}

const used = execFileSync('df', ['--output=iused', disk], { encoding: 'utf8' }).trim().split(/\s+/).at(-1);
const codes = [`nr_inodes=${used}`, 'ro,nr_inodes=1000'].map((options) => {
  remount(disk, options);
  return [
    codeOf(() => inspectDirectory(directory).raft.damage),
    codeOf(() => examineDirectory(directory).findings.flatMap(({ check, outcome }) => (outcome === 'ok' ? [] : check))),
    codeOf(() => lockDirectory(join(disk, 'new', 'data'))),
  ];
});
execFileSync('umount', ['--lazy', disk]);
console.log(JSON.stringify(codes));
