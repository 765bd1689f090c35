// Prints the facts about this host that an upgrade or a renewal needs.
const fs = require('node:fs');
const [folder, saved, npm, nats, pending, isArchive] = process.argv.slice(1);
const read = (file) => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : null);
let version = null;
let strays = [];
try {
  version = JSON.parse(read(`${folder}/package.json`)).version ?? null;
  const { entries } = JSON.parse(read(`${folder}/archive.json`));
  const found = [...fs.readdirSync(folder), ...fs.readdirSync(`${folder}/bin`).map((name) => `bin/${name}`)];
  strays = found.filter((name) => ![...entries, '.sha256sums', '.switched'].includes(name));
} catch {}
console.log(
  '\nquorate-host',
  JSON.stringify({
    installed: JSON.parse(read('/etc/quorate/installed.json')),
    authority: read('/etc/quorate/ca.pem'),
    folder,
    version,
    hasNpm: npm !== '',
    archive: isArchive === 'true' ? { architecture: process.arch, strays } : undefined,
    isNatsActive: nats === 'active',
    isUnfinished: fs.existsSync(`${saved}/go-back`),
    isPending: fs.existsSync(pending),
  }),
);
