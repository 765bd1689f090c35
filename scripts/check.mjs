// `npm run check`: checks formatting and lint (Biome), shell scripts, and import directions. The preceding build has
// checked the types.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { root } from './lib/say.mjs';

const script = (file) => path.join(root, 'node_modules', file);
const checks = [
  {
    name: 'format and lint',
    args: [script('@biomejs/biome/bin/biome'), 'check', '--error-on-warnings', '--no-errors-on-unmatched'],
  },
  { name: 'import directions', args: ['dist/test/project/architecture/main.js'] },
];

const shellcheck = path.join(root, '.tools', 'bin', 'shellcheck');
const shellScripts = ['.ci', 'deploy', 'scripts', 'test']
  .flatMap((folder) => readdirSync(path.join(root, folder), { recursive: true, withFileTypes: true }))
  .filter((entry) => entry.isFile() && /^[^.]*(\.sh)?$/.test(entry.name))
  .map((entry) => path.join(entry.parentPath, entry.name))
  .filter((file) => file.endsWith('.sh') || /^#!.*sh\n/.test(readFileSync(file, 'utf8')));
if (existsSync(shellcheck))
  checks.push({ name: 'shell scripts', program: shellcheck, args: ['--severity', 'warning', ...shellScripts] });
else console.log('skipped: shell scripts, because shellcheck is missing');

const failed = checks.filter(
  ({ program = process.execPath, args }) =>
    spawnSync(program, args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] }).status !== 0,
);
for (const check of checks) console.log(`${failed.includes(check) ? 'FAILED' : 'ok    '} ${check.name}`);
process.exitCode = failed.length === 0 ? 0 : 1;
