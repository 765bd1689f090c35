// `npm run archive [FOLDER]`: writes an archive for each architecture, which runs without Node and npm, and their checksums.
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { supportedVersions as protocol } from '../../dist/messaging/wire/protocol.js';
import { fail, root, run, step } from '../lib/say.mjs';

const readJson = (...parts) => JSON.parse(readFileSync(path.join(...parts), 'utf8'));
const writeJson = (file, value) => writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);
const hashOf = (file, algorithm, encoding) => createHash(algorithm).update(readFileSync(file)).digest(encoding);

const { name, version } = readJson(root, 'package.json');
const node = readJson(import.meta.dirname, 'node.json');
const destination = path.resolve(process.argv[2] ?? root);
const work = mkdtempSync(path.join(tmpdir(), 'quorate-archive-'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));

function succeed(command, ...args) {
  const { ok, output } = run(command, args);
  if (!ok) fail(`${command} ${args.join(' ')} failed:\n${output}`);
}

const pack = (spec, folder) => succeed('npm', 'pack', spec, '--ignore-scripts', '--pack-destination', folder);

/** Node's own binaries, from the npm packages that also provide the Node of the checkout. */
function addNode(folder, architecture) {
  const cache = path.join(root, '.tools', 'archive');
  const file = path.join(cache, `node-linux-${architecture}-${node.version}.tgz`);
  const isPinned = () =>
    existsSync(file) && `sha512-${hashOf(file, 'sha512', 'base64')}` === node.integrity[architecture];
  const runtime = path.join(folder, 'runtime');
  for (const each of [cache, runtime]) mkdirSync(each, { recursive: true });
  if (!isPinned()) pack(`node-linux-${architecture}@${node.version}`, cache);
  if (!isPinned()) fail(`${file} does not have the checksum in scripts/archive/node.json.`);
  succeed('tar', '-xzf', file, '-C', runtime, '--transform=s,.*/,,', 'package/bin/node', 'package/LICENSE');

  const sbom = readJson(folder, 'sbom.cdx.json');
  const reference = `node@${node.version}`;
  sbom.components.push({
    'bom-ref': reference,
    type: 'platform',
    name: 'node',
    version: node.version,
    purl: `pkg:npm/node-linux-${architecture}@${node.version}`,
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

/** Returns the name of the file. */
function writeArchive(architecture) {
  const base = `${name}-${version}-linux-${architecture}`;
  const folder = path.join(work, base);
  mkdirSync(path.join(folder, 'bin'), { recursive: true });
  succeed('tar', '-xzf', path.join(work, `${name}-${version}.tgz`), '--strip-components=1', '-C', folder);
  addDependencies(folder, architecture);
  addNode(folder, architecture);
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
    .map((each) => `${hashOf(each, 'sha256', 'hex')}  ./${path.relative(folder, each)}\n`);
  writeFileSync(path.join(folder, 'archive.sha256'), listed.join(''));

  const file = path.join(destination, `${base}.tar.gz`);
  // Root keeps the owners and modes of an archive, and a service must be able to read it, but not to change it.
  const owners = ['--owner=0', '--group=0', '--numeric-owner', '--mode=a+rX,go-w', '--sort=name'];
  succeed('tar', '-czf', `${file}.partial`, ...owners, '-C', work, base);
  renameSync(`${file}.partial`, file);
  return path.basename(file);
}

await import('../sbom.mjs');
mkdirSync(destination, { recursive: true });
pack('.', work);
const files = Object.keys(node.integrity).map((each) =>
  step(`writing the archive for ${each}`, () => writeArchive(each)),
);
const sums = files.map((file) => `${hashOf(path.join(destination, file), 'sha256', 'hex')}  ${file}\n`).join('');
writeFileSync(path.join(destination, 'SHA256SUMS'), sums);
process.stdout.write(sums);
