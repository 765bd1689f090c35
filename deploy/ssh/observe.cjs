// Prints the statuses from standard input as the answer of a step.
let statuses = 'unknown';
try {
  statuses = JSON.parse(require('node:fs').readFileSync(0, 'utf8')).controllers;
} catch {}
console.log('\nquorate-host', JSON.stringify({ statuses, isRunning: process.argv[1] === 'active' }));
