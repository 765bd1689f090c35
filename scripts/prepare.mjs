// npm runs this script after an install in a checkout, and for an install from a git URL, which needs a build first.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { compileAndPack } from './lib/build.mjs';
import { fail, root, step } from './lib/say.mjs';

const exists = (file) => existsSync(path.join(root, file));
const isBuilt = exists('dist/packed/quorate.js');
const hasCompiler = exists('node_modules/typescript') && exists('node_modules/esbuild');

// For a global install, npm omits the packages that the build needs, and would then install a package without a program.
if (process.env.npm_config_global === 'true' && !isBuilt && !hasCompiler)
  fail(
    'npm cannot build Quorate during a global install. Pack it first, in a checkout or with the git URL in place of the dot: package=$(npm pack --loglevel=error --foreground-scripts=false .) && npm install --global "./$package"',
  );

if (!isBuilt && hasCompiler) {
  step('building the package', () => compileAndPack('scripts/tsconfig.package.json'));
  // For a git URL, npm does not run `prepack`, which otherwise writes the SBOM.
  await import('./sbom.mjs');
}
