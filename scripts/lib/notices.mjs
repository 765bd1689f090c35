// Collects the licences of the bundled libraries, which must accompany every copy of their code.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fail, root } from './say.mjs';

/** For a package without a licence file: a package with the licence and the copyright holder that its sources name. */
const sameLicenceAs = { 'yoga-layout': 'node_modules/react' };

const read = (folder, name) => readFileSync(path.join(root, folder, name), 'utf8').trim();

function noticeOf(folder) {
  const { name, version, license } = JSON.parse(read(folder, 'package.json'));
  const source = sameLicenceAs[name] ?? folder;
  const files = readdirSync(path.join(root, source)).filter((file) => /^(licen[cs]e|copying|notice)/i.test(file));
  if (files.length === 0) fail(`${folder} is bundled, but has no licence file; add it to scripts/lib/notices.mjs.`);
  return [`${name} ${version} (${license})`, ...files.sort().map((file) => read(source, file))].join('\n\n');
}

/** Returns the notices of all packages that these files belong to. The paths are relative to the checkout. */
export function noticesOf(files) {
  const folders = new Set(files.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []));
  const notices = [...new Set([...folders].map(noticeOf))].sort();
  const introduction = 'The program in this folder contains code from the following libraries.';
  return `${[introduction, ...notices].join(`\n\n${'='.repeat(80)}\n`)}\n`;
}
