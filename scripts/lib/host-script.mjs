// Joins deploy/ssh/host.sh and its programs into one script.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { transformSync } from 'esbuild';

export function hostScriptOf(folder) {
  const read = (name) => readFileSync(path.join(folder, name), 'utf8');
  // esbuild writes double quotes, which do not multiply when the script is quoted for ssh.
  const quoted = (name) => `'${transformSync(read(name)).code.replaceAll("'", "'\\''")}'`;
  return read('host.sh').replaceAll(/'@([\w-]+\.cjs)'/g, (_, name) => quoted(name));
}
