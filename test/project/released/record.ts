/** Records what a release answers to the commands of replay.ts: `node dist/test/project/released/record.js VERSION COMMIT`. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { olderBuildOf } from './older-build.js';
import { processOf, replay } from './replay.js';

const [version, commit] = process.argv.slice(2);
if (version === undefined || commit === undefined) throw new Error('usage: record.js VERSION COMMIT');
const main = path.join(olderBuildOf(commit), 'packed', 'quorate.js');
const answers = await replay(main, processOf(main));
const lines = answers.map((answer) => JSON.stringify(answer)).join(',\n');
writeFileSync(path.join(checkoutRoot, 'test', 'project', 'released', version, 'replay.json'), `[\n${lines}\n]\n`);
process.exit(0);
