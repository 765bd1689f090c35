/** Paths of the checkout, and of the programs that `npm run setup` provides. */
import { existsSync } from 'node:fs';
import path from 'node:path';

export type ToolName =
  | 'nats-server'
  | 'nats-server-2.9'
  | 'nats-server-newest'
  | 'node-conda'
  | 'tmux'
  | 'etcd'
  | 'promtool'
  | 'prometheus'
  | 'kube-apiserver'
  | 'kubectl'
  | 'nginx'
  | 'haproxy'
  | 'tinyproxy'
  | 'dnsmasq'
  | 'rsyslogd'
  | 'prometheus-node-exporter'
  | 'age'
  | 'age-keygen'
  | 'spin'
  | 'sshd'
  | 'qemu-aarch64'
  | 'tcsh'
  | 'fish'
  | 'rust-coreutils'
  | 'busybox'
  | 'jq';

/** Root of the checkout. This file runs as `dist/test/support/checkout.js`. */
export const checkoutRoot: string = path.resolve(import.meta.dirname, '..', '..', '..');

/** Whether this Node needs libraries of its installation, so that a copy of the program alone does not run. */
export const hasSharedNode: boolean = Object.entries(process.config.variables).some(
  ([name, value]) => name.startsWith('node_shared') && value === true,
);

/** Path of a program that `npm run setup` found or unpacked. Undefined if this machine does not have it. */
export function findTool(name: ToolName): string | undefined {
  const file = path.join(checkoutRoot, '.tools', 'bin', name);
  return existsSync(file) ? file : undefined;
}

/** Like {@link findTool}, but throws if the program is missing. */
export function toolPath(name: ToolName): string {
  const file = findTool(name);
  if (file === undefined) throw new Error(`${name} is not here: run "npm run setup" once in ${checkoutRoot}`);
  return file;
}
