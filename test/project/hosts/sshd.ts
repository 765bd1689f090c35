/** A real sshd for each test machine. All machines of a test trust each other's keys, which exist only for that test. */
import { cpSync, existsSync, realpathSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot, findTool, toolPath } from '../../support/checkout.js';
import { succeed } from '../package/installed.js';

/** Returns the reason why the machines cannot use ssh, or null if they can. */
export function sshRefused(): string | null {
  return findTool('sshd') !== undefined && existsSync('/usr/bin/ssh') ? null : 'needs sshd and ssh';
}

const home = '/usr/local/sshd';
const configuration = `HostKey ${home}/host
AuthorizedKeysFile ${home}/user.pub
PasswordAuthentication no
StrictModes no
# The default exchange takes ten times the processor time.
KexAlgorithms curve25519-sha256
Subsystem sftp internal-sftp
`;

/** Adds sshd and its keys to the folder that becomes /usr/local. */
export async function installSshd(software: string): Promise<void> {
  const [unpacked, folder] = [path.join(checkoutRoot, '.tools', 'sshd'), path.join(software, 'sshd')];
  if (existsSync(unpacked)) await succeed('cp', ['-r', `${unpacked}/.`, folder]);
  else cpSync(realpathSync(toolPath('sshd')), path.join(folder, 'usr', 'sbin', 'sshd'));
  for (const key of ['host', 'user'])
    await succeed('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path.join(folder, key)]);
  writeFileSync(path.join(folder, 'sshd_config'), configuration);
}

/** The script that sets up root's ssh client on a machine, and starts the server. */
export const startSshd = `set -e
  mkdir -p /run/sshd .ssh
  cp ${home}/user .ssh/id_ed25519
  echo "10.0.0.* $(cat ${home}/host.pub)" >.ssh/known_hosts
  id sshd || useradd --system sshd
  usermod --password '*' root
  if [ -d ${home}/usr/lib/openssh ]; then cp -r ${home}/usr/lib/openssh /usr/lib; fi
  LD_LIBRARY_PATH=$(echo ${home}/usr/lib/*-gnu* ${home}/lib/*-gnu* | tr ' ' :) ${home}/usr/sbin/sshd -f ${home}/sshd_config
  until [ -s /run/sshd.pid ]; do sleep 0.05; done`;
