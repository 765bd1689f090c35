// `npm run archive`: writes an archive for each given Node, which runs without an installed Node, and the checksums.
import { hash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { supportedVersions as protocol } from '../../dist/messaging/wire/protocol.js';
import { fail, root, run, say, step } from '../lib/say.mjs';
import { inspectNode } from './node-build.mjs';

const usage = `usage: npm run archive -- [--node PATH]... [FOLDER]
  --node PATH  pack this program, such as node-VERSION-linux-arm64/bin/node; once for each architecture
               (default: the Node that runs this command)
  FOLDER       where to write the archives (default: the checkout)`;

const readJson = (...parts) => JSON.parse(readFileSync(path.join(...parts), 'utf8'));
const writeJson = (file, value) => writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);
const sha256Of = (file) => hash('sha256', readFileSync(file));

const { name, version } = readJson(root, 'package.json');
const { destination, nodes } = readArguments();
const work = mkdtempSync(path.join(tmpdir(), 'quorate-archive-'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));

function succeed(command, ...args) {
  const { ok, output } = run(command, args);
  if (!ok) fail(`${command} ${args.join(' ')} failed:\n${output}`);
}

function readArguments() {
  let given;
  try {
    given = parseArgs({
      options: { node: { type: 'string', multiple: true }, help: { type: 'boolean' } },
      allowPositionals: true,
    });
  } catch (error) {
    fail(`${error.message}\n${usage}`, 2);
  }
  if (given.values.help) {
    console.log(usage);
    process.exit(0);
  }
  // npm runs a script in the root of the checkout, wherever it was called.
  const resolve = (each) => path.resolve(process.env.INIT_CWD ?? '.', each);
  const [folder = root, ...others] = given.positionals.map(resolve);
  if (others.length > 0) fail(`give only one folder\n${usage}`, 2);
  // Without the two hyphens, npm takes `--node` for its own option, and passes only the path on.
  if (statSync(folder, { throwIfNoEntry: false })?.isFile()) fail(`${folder} is a file, not a folder\n${usage}`, 2);
  const nodes = (given.values.node?.map(resolve) ?? [process.execPath]).map((file) => ({ file, ...inspectNode(file) }));
  for (const { file, problem, architecture } of nodes) {
    if (problem !== undefined)
      fail(
        `${file} ${problem}. Unpack Node 26 for Linux from https://nodejs.org, and run \`npm run archive -- --node node-VERSION-linux-ARCH/bin/node\`.`,
        2,
      );
    if (nodes.filter((each) => each.architecture === architecture).length > 1)
      fail(`two Nodes are for ${architecture}; give one for each architecture.`, 2);
  }
  return { destination: folder, nodes };
}

/** Node's makers put its licence next to `bin`. An installation that has only the program gets a reference to the text. */
function licenceOf({ file, version }) {
  const beside = path.join(realpathSync(file), '..', '..', 'LICENSE');
  const text = existsSync(beside) ? readFileSync(beside, 'utf8') : '';
  if (text.startsWith('Node.js is licensed')) return text;
  const address = `https://github.com/nodejs/node/blob/v${version}/LICENSE`;
  say(`Node's licence is not at ${beside}, so the archive only names its address.`);
  return `Node.js is licensed under the MIT licence. Its text, and those of the libraries in Node.js: ${address}\n`;
}

function addNode(folder, node) {
  const program = path.join(folder, 'runtime', 'node');
  mkdirSync(path.dirname(program));
  writeFileSync(program, readFileSync(node.file), { mode: 0o755 });
  writeFileSync(path.join(folder, 'runtime', 'LICENSE'), licenceOf(node));

  const sbom = readJson(folder, 'sbom.cdx.json');
  const reference = `node@${node.version}`;
  sbom.components.push({
    'bom-ref': reference,
    type: 'platform',
    name: 'node',
    version: node.version,
    purl: `pkg:generic/node@${node.version}`,
    hashes: [{ alg: 'SHA-256', content: sha256Of(program) }],
    licenses: [{ license: { id: 'MIT' } }],
  });
  sbom.dependencies.find(({ ref }) => ref === sbom.metadata.component['bom-ref']).dependsOn.push(reference);
  writeJson(path.join(folder, 'sbom.cdx.json'), sbom);
}

/** Set-up has verified node_modules against the lock file, which marks SQLite as `dev` because the tests need it too. */
function addDependencies(folder, architecture) {
  const unused = new RegExp(`/better-sqlite3/(deps$|src$|prebuilds/(?!linux-${architecture}\\.node$))`);
  for (const [place, { dev }] of Object.entries(readJson(root, 'package-lock.json').packages))
    if (place !== '' && (dev !== true || place === 'node_modules/better-sqlite3'))
      cpSync(path.join(root, place), path.join(folder, place), {
        recursive: true,
        filter: (file) => !unused.test(file),
      });
}

function writeArchive(node) {
  const { architecture } = node;
  const base = `${name}-${version}-linux-${architecture}`;
  const folder = path.join(work, base);
  mkdirSync(path.join(folder, 'bin'), { recursive: true });
  succeed('tar', '-xzf', path.join(work, `${name}-${version}.tgz`), '--strip-components=1', '-C', folder);
  addDependencies(folder, architecture);
  addNode(folder, node);
  const launcher = readFileSync(path.join(import.meta.dirname, 'quorate.sh'), 'utf8');
  writeFileSync(
    path.join(folder, 'bin', name),
    launcher.replaceAll('@architecture', architecture).replaceAll('@version', version),
    { mode: 0o755 },
  );
  const entries = [...readdirSync(folder), 'archive.json', 'archive.sha256', `bin/${name}`].sort();
  writeJson(path.join(folder, 'archive.json'), { architecture, protocol, entries });
  // An upgrade deletes only the files that match this list.
  const listed = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name))
    .sort()
    .map((each) => `${sha256Of(each)}  ./${path.relative(folder, each)}\n`);
  writeFileSync(path.join(folder, 'archive.sha256'), listed.join(''));

  const file = path.join(destination, `${base}.tar.gz`);
  // Root keeps the owners and modes of an archive, and a service must be able to read it, but not to change it.
  const owners = ['--owner=0', '--group=0', '--numeric-owner', '--mode=a+rX,go-w', '--sort=name'];
  succeed('tar', '-czf', `${file}.partial`, ...owners, '-C', work, base);
  renameSync(`${file}.partial`, file);
}

await import('../sbom.mjs');
mkdirSync(destination, { recursive: true });
succeed('npm', 'pack', '.', '--ignore-scripts', '--pack-destination', work);
for (const node of nodes)
  step(`writing the archive for ${node.architecture}, with Node ${node.version} from ${node.file}`, () =>
    writeArchive(node),
  );
// An earlier run may have written the archive for the other architecture.
const files = ['x64', 'arm64']
  .map((architecture) => `${name}-${version}-linux-${architecture}.tar.gz`)
  .filter((file) => existsSync(path.join(destination, file)));
const sums = files.map((file) => `${sha256Of(path.join(destination, file))}  ${file}\n`).join('');
writeFileSync(path.join(destination, 'SHA256SUMS'), sums);
process.stdout.write(sums);
