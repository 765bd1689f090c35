// Prints the versions of the kept package, and the protocol version that the data needs.
const [versions, data, isKept, problem] = process.argv.slice(1);
let needs = 'unknown';
try {
  const model = new (require('better-sqlite3'))(`${data}/model.db`, { readonly: true });
  const gates = model.prepare('SELECT value FROM records WHERE bucket = ?').pluck().all('gate');
  needs = Math.max(1, ...gates.map((gate) => JSON.parse(gate).version));
} catch {}
console.log('\nquorate-host', JSON.stringify({ ...JSON.parse(versions), needs, problem, isKept: isKept !== '' }));
