// Bundles the program into a few modules in dist/packed/, because resolving and reading six hundred files would take
// half of the start-up time.
import { chmodSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { hostScriptOf } from './host-script.mjs';
import { noticesOf } from './notices.mjs';
import { fail, root } from './say.mjs';

const outdir = path.join(root, 'dist', 'packed');

/** Worker threads are started by file name from the folder of the bundle, so each needs its own entry point. */
const controller = path.join(root, 'dist', 'node');
const threads = readdirSync(controller, { recursive: true })
  .filter((file) => file.endsWith('-thread.js'))
  .map((file) => ({ in: path.join(controller, file), out: path.basename(file, '.js') }));

/**
 * Only the parser of yargs is used. Declaring that its platform module has no side effects lets esbuild leave that out,
 * together with Unicode tables that every process would build at start-up.
 */
const unusedPartsOfYargs = {
  name: 'unused-parts-of-yargs',
  setup: (bundler) =>
    bundler.onResolve({ filter: /\/platform-shims\/esm\.mjs$/ }, (found) => ({
      path: path.join(found.resolveDir, found.path),
      sideEffects: false,
    })),
};

rmSync(outdir, { recursive: true, force: true });
const { metafile } = await build({
  entryPoints: [{ in: path.join(root, 'dist', 'console', 'main.js'), out: 'quorate' }, ...threads],
  outdir,
  chunkNames: 'part-[hash]',
  bundle: true,
  splitting: true,
  platform: 'node',
  format: 'esm',
  target: 'node22',
  // Not bundled: a native module, and Ink's developer tools.
  external: ['better-sqlite3', 'react-devtools-core'],
  define: { 'process.env.NODE_ENV': '"production"' },
  // CommonJS packages load Node's own modules with `require`, which does not exist in an ES module.
  banner: {
    js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
  },
  plugins: [unusedPartsOfYargs],
  legalComments: 'eof',
  logLevel: 'silent',
  metafile: true,
}).catch((error) => fail(error instanceof Error ? error.message : String(error)));
chmodSync(path.join(outdir, 'quorate.js'), 0o755);
writeFileSync(path.join(outdir, 'THIRD-PARTY-NOTICES.txt'), noticesOf(Object.keys(metafile.inputs)));

writeFileSync(path.join(outdir, 'host.sh'), hostScriptOf(path.join(root, 'deploy', 'ssh')));
// List the bundled packages for scripts/sbom.mjs.
const names = Object.keys(metafile.inputs).flatMap(
  (file) => /^node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file)?.[1] ?? [],
);
writeFileSync(path.join(root, 'dist', 'bundled.json'), JSON.stringify([...new Set(names)].sort()));
