// Compiles and packs the program into dist/ if a source was added, changed or removed since the last build.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fail, root, run, step } from './say.mjs';

const sourceFolders = ['messaging', 'node', 'console', 'test'];
const stamp = path.join(root, 'dist', '.built');

function filesBelow(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const file = path.join(folder, entry.name);
    return entry.isDirectory() ? filesBelow(file) : [file];
  });
}

/** Hash over the names, sizes and times of all files that the compiler reads. */
function fingerprint() {
  const hash = createHash('sha256');
  const configuration = [
    'tsconfig.json',
    'package.json',
    'package-lock.json',
    'scripts/lib/pack.mjs',
    'scripts/lib/notices.mjs',
    'scripts/lib/host-script.mjs',
  ].map((file) => path.join(root, file));
  const sources = sourceFolders
    .flatMap((folder) => filesBelow(path.join(root, folder)))
    .filter((file) => /\.tsx?$/.test(file));
  for (const file of [...configuration, ...sources, ...filesBelow(path.join(root, 'deploy', 'ssh'))].sort(
    (one, other) => (one < other ? -1 : 1),
  )) {
    const { size, mtimeMs } = statSync(file);
    hash.update(`${path.relative(root, file)} ${size} ${mtimeMs}\n`);
  }
  return hash.digest('hex');
}

export function isBuilt() {
  return existsSync(stamp) && readFileSync(stamp, 'utf8') === fingerprint();
}

/** Removes outputs whose source is gone. The compiler leaves them, and a removed test would still run. */
function removeOrphans() {
  for (const folder of sourceFolders) {
    for (const output of filesBelow(path.join(root, 'dist', folder))) {
      const source = path.relative(path.join(root, 'dist'), output).replace(/(\.d\.ts|\.js)(\.map)?$/, '');
      if (!existsSync(path.join(root, `${source}.ts`)) && !existsSync(path.join(root, `${source}.tsx`))) rmSync(output);
    }
  }
}

export function build() {
  step('building (tsc, esbuild)', () => {
    const built = fingerprint();
    // Without the outputs, the compiler's incremental build state is stale, so delete it and build everything again.
    if (!existsSync(path.join(root, 'dist', 'messaging', 'index.js')))
      rmSync(path.join(root, 'dist'), { recursive: true, force: true });
    mkdirSync(path.join(root, 'dist'), { recursive: true });
    rmSync(stamp, { force: true });
    removeOrphans();
    compileAndPack('tsconfig.json');
    writeFileSync(stamp, built);
  });
}

export function compileAndPack(project) {
  const compiler = path.join(root, 'node_modules/typescript/bin/tsc');
  const compiled = run(process.execPath, [compiler, '--project', path.join(root, project)]);
  if (!compiled.ok) fail(`the build failed:\n${compiled.output}`);
  const packed = run(process.execPath, [path.join(root, 'scripts/lib/pack.mjs')]);
  if (!packed.ok) fail(`packing failed:\n${packed.output}`);
}
