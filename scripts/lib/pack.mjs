// Bundles the program into dist/packed/, because resolving and reading its six hundred modules would take most of the
// start-up time. Each bundle is one file, in which a module that is imported dynamically runs only when it is needed.
import { chmodSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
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

const compiled = (file) => path.join(root, 'dist', 'console', file);
const imported = (file) => import(pathToFileURL(compiled(file)));
const { catalogue } = await imported('cli/catalogue.js');
const { loaders } = await imported('cli/commands/table.js');
const { smallBundles } = await imported('local/bundles.js');

const separateQuestions = {
  name: 'separate-questions',
  setup: (bundler) =>
    bundler.onResolve({ filter: /^\.\/cli\/questions\.js$/ }, () => ({ path: './questions.js', external: true })),
};

/** Leaves out the files of all commands but those that begin with one of `words`. */
function onlyCommands(words) {
  const needed = catalogue.commands.filter((each) => words.includes(each.path[0])).map((each) => loaders[each.loader]);
  const isLeftOut = ({ importer, kind, path: file }) =>
    importer === compiled('cli/commands/table.js') && kind === 'dynamic-import' && !needed.join().includes(`'${file}'`);
  return {
    name: 'only-commands',
    setup: (bundler) =>
      bundler.onResolve({ filter: /^\./ }, (found) => (isLeftOut(found) ? { external: true } : undefined)),
  };
}

/** Replaces the catalogue of commands with its value. Equal settings are written once. */
const evaluatedCatalogue = {
  name: 'evaluated-catalogue',
  setup: (bundler) =>
    bundler.onLoad({ filter: /[\\/]cli[\\/]catalogue\.js$/ }, () => {
      const all = catalogue.commands.flatMap(({ settings }) => Object.values(settings));
      const texts = [...new Set(all.map((each) => JSON.stringify(each)))];
      const numbered = (key, value) =>
        key === 'settings'
          ? Object.entries(value).map(([name, each]) => [name, texts.indexOf(JSON.stringify(each))])
          : value;
      const contents = `const all = JSON.parse(${JSON.stringify(`[${texts}]`)});
        export const catalogue = JSON.parse(${JSON.stringify(JSON.stringify(catalogue, numbered))});
        for (const each of [catalogue.root, ...catalogue.commands])
          each.settings = Object.fromEntries(each.settings.map(([name, at]) => [name, all[at]]));`;
      return { contents };
    }),
};

/**
 * An import of something outside the bundle would move to its top, so that every command would load SQLite and all of Node's
 * modules. A `require` stays with the module that needs it. Ink imports its developer tools only on request.
 */
const externalsOnDemand = {
  name: 'externals-on-demand',
  setup(bundler) {
    bundler.onResolve({ filter: /^[^./]/ }, ({ path: name, kind }) => {
      if (!isBuiltin(name) && !['better-sqlite3', 'react-devtools-core'].includes(name)) return undefined;
      return kind === 'require-call' ? { external: true } : { path: name, namespace: 'external' };
    });
    bundler.onLoad({ filter: /./, namespace: 'external' }, ({ path: name }) => ({
      contents: `module.exports = require(${JSON.stringify(name)});`,
    }));
  },
};

const bundle = (entryPoints, ...plugins) =>
  build({
    entryPoints,
    outdir,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    define: { 'process.env.NODE_ENV': '"production"' },
    // `require` does not exist in an ES module.
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
    },
    plugins: [...plugins, unusedPartsOfYargs, evaluatedCatalogue, externalsOnDemand],
    legalComments: 'eof',
    logLevel: 'silent',
    metafile: true,
  }).catch((error) => fail(error instanceof Error ? error.message : String(error)));

rmSync(outdir, { recursive: true, force: true });
const entry = (file, out) => ({ in: compiled(file), out });
const [{ metafile }] = await Promise.all([
  bundle(
    [entry('main.js', 'quorate'), entry('cli/questions.js', 'questions'), entry('cli/index.js', 'program'), ...threads],
    separateQuestions,
  ),
  ...Object.entries(smallBundles).map(([name, words]) => bundle([entry('cli/index.js', name)], onlyCommands(words))),
]);
chmodSync(path.join(outdir, 'quorate.js'), 0o755);
writeFileSync(path.join(outdir, 'THIRD-PARTY-NOTICES.txt'), noticesOf(Object.keys(metafile.inputs)));

writeFileSync(path.join(outdir, 'host.sh'), hostScriptOf(path.join(root, 'deploy', 'ssh')));
// List the bundled packages for scripts/sbom.mjs.
const names = Object.keys(metafile.inputs).flatMap(
  (file) => /^node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file)?.[1] ?? [],
);
writeFileSync(path.join(root, 'dist', 'bundled.json'), JSON.stringify([...new Set(names)].sort()));
