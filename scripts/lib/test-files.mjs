// Lists the files that AVA runs for a tier.
//
// AVA starts a process for each file, which costs more than most unit tests do. The files of a part therefore share
// one process, unless their tests could disturb each other there.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { root } from './say.mjs';
import { kindOf, tierOf } from './tiers.mjs';

const units = path.join('dist', 'units');

/** The compiled file of a source file, both relative to the checkout. */
export const builtFrom = (source) => path.join('dist', source.replace(/\.tsx?$/, '.js'));

const built = (file) => builtFrom(path.join('test', file));

const hooks = /\btest\.(before|after)/;
/** What shows that asynchronous tests need an order, or depend on the time, the state of the process, or other processes. */
const needsOwnProcess =
  /\bserial\b|\bprocess\.(env|chdir|on|umask)|\bmock\b|setTimeout|\b(sleep|eventually)\b|performance\.|support\/(process|nats|cluster|cli)\.js|^(const .*)?await /m;

function sharesProcess(file) {
  const text = readFileSync(path.join(root, built(file)), 'utf8');
  if (hooks.test(text)) return false;
  return !/\b(async|await)\b/.test(text) || (file.startsWith('unit/') && !needsOwnProcess.test(text));
}

/** The part that a file tests, such as `unit-node-server`. */
const partOf = (file) => path.dirname(file).split('/').slice(0, 3).join('-');

function importAll(part, files) {
  const write = (name, lines) => writeFileSync(path.join(root, units, name), `${lines.join('\n')}\n`);
  mkdirSync(path.join(root, units), { recursive: true });
  write(
    `${part}.js`,
    files.map((file) => `import '${path.relative(units, built(file))}';`),
  );
  // AVA requires all tests to be declared synchronously, so first import what loads asynchronously.
  const ofConsole = /^(ui|unit-console)/.test(part) ? ['ink', '../console/cli/commands/index.js'] : [];
  const modules = ['../node/storage/sqlite.js', ...ofConsole, `./${part}.js`];
  write(
    `${part}.test.js`,
    modules.map((name) => `await import('${name}');`),
  );
  return path.join(units, `${part}.test.js`);
}

/** The source files of a tier, relative to `test/`. */
export function sourcesOf(tier) {
  return readdirSync(path.join(root, 'test'), { recursive: true })
    .filter((file) => /\.test\.tsx?$/.test(file) && tierOf(file) === tier)
    .sort();
}

/** The files to pass to AVA: those that boot systemd, those that may run together, and those that run alone. */
export function longFiles(sources) {
  const named = (kind) => sources.filter((file) => kindOf(file) === kind).map(built);
  return { together: named('long'), systemd: named('systemd'), alone: named('alone') };
}

/** The same for the quick tier. */
export function quickFiles() {
  const all = sourcesOf('quick');
  const shared = [...Map.groupBy(all.filter(sharesProcess), partOf)].map(([part, files]) => importAll(part, files));
  // In this order, the slow files of `system` start before the short ones of `unit`.
  const separate = all.filter((file) => !sharesProcess(file));
  return { together: [...shared, ...separate.map(built)], systemd: [], alone: [] };
}
