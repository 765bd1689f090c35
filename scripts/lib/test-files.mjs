// Lists the files that AVA runs for the whole suite.
//
// AVA starts a process for each file, which costs more than most unit tests do. Synchronous tests without hooks cannot
// disturb each other, so such files are imported by one file for each folder, and share its process.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { root } from './say.mjs';

const built = path.join(root, 'dist', 'test');
const units = path.join(root, 'dist', 'units');

const isSynchronous = (file) =>
  !/\b(async|await)\b|\btest\.(before|after)/.test(readFileSync(path.join(built, file), 'utf8'));

function importAll(folder, files) {
  mkdirSync(units, { recursive: true });
  writeFileSync(path.join(units, `${folder}.js`), files.map((file) => `import '../test/${file}';\n`).join(''));
  // AVA requires all tests to be declared synchronously, but Ink loads asynchronously, so import Ink first.
  const modules = [...(folder === 'console' ? ['ink'] : []), `./${folder}.js`];
  const importer = path.join(units, `${folder}.test.js`);
  writeFileSync(importer, modules.map((name) => `await import('${name}');\n`).join(''));
  return importer;
}

export function testFiles() {
  const all = readdirSync(built, { recursive: true }).filter((file) => file.endsWith('.test.js'));
  const byFolder = Map.groupBy(all.filter(isSynchronous), (file) => path.basename(path.dirname(file)));
  return [
    ...all.filter((file) => !isSynchronous(file)).map((file) => path.join(built, file)),
    ...[...byFolder].map(([folder, files]) => importAll(folder, files)),
  ].map((file) => path.relative(root, file));
}
