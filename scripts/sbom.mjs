// Writes sbom.cdx.json (CycloneDX), the list of packages contained in the published package. Runs when it is packed.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { root } from './lib/say.mjs';

const bytesMax = 16 * 1024 * 1024;
const read = (name) => JSON.parse(readFileSync(path.join(root, name), 'utf8'));

/** Presents the bundled packages to npm as dependencies, and leaves out the development tools. */
function asShipped({ dependencies, devDependencies, ...rest }) {
  const bundled = read('dist/bundled.json').filter((name) => name in devDependencies);
  return {
    ...rest,
    dependencies: { ...dependencies, ...Object.fromEntries(bundled.map((name) => [name, devDependencies[name]])) },
  };
}

/** The npm that runs this script need not be on the PATH. */
const caller = process.env.npm_execpath;
const [program, ...leading] = caller?.endsWith('npm-cli.js') ? [process.execPath, caller] : ['npm'];
/** The calling npm passes on its flags as variables. Override those that would leave the copied lock file unchanged. */
const flags = ['--package-lock-only', '--package-lock', '--save', '--no-dry-run', '--no-global'];

function makeSbom(folder) {
  const npm = (...args) =>
    execFileSync(program, [...leading, ...args, ...flags], {
      cwd: folder,
      encoding: 'utf8',
      maxBuffer: bytesMax,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  writeFileSync(path.join(folder, 'package.json'), JSON.stringify(asShipped(read('package.json'))));
  writeFileSync(path.join(folder, 'package-lock.json'), JSON.stringify(read('package-lock.json')));
  // Removes the development tools from the copied lock file.
  npm('install', '--offline', '--ignore-scripts');
  const sbom = JSON.parse(npm('sbom', '--sbom-format', 'cyclonedx'));
  if (!Array.isArray(sbom.components) || sbom.components.length === 0) throw new Error('npm sbom names no component');
  // npm names the package after the temporary folder, so restore the real name.
  sbom.metadata.component.name = read('package.json').name;
  return sbom;
}

const folder = mkdtempSync(path.join(tmpdir(), 'quorate-sbom-'));
try {
  writeFileSync(path.join(root, 'sbom.cdx.json'), `${JSON.stringify(makeSbom(folder), null, 2)}\n`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
