// `npm run check`: checks formatting and lint (Biome), and import directions. The preceding build has checked the
// types.
import { spawnSync } from 'node:child_process';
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

const failed = checks.filter(
  ({ args }) => spawnSync(process.execPath, args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] }).status !== 0,
);
for (const check of checks) console.log(`${failed.includes(check) ? 'FAILED' : 'ok    '} ${check.name}`);
process.exitCode = failed.length === 0 ? 0 : 1;
