/** `expanded.js json` or `expanded.js protocol` prints that page with a table for every schema, for the check of the released surface. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { refreshed } from './documents.js';

process.stdout.write(
  refreshed(readFileSync(path.join(checkoutRoot, 'docs', 'reference', `${process.argv[2]}.md`), 'utf8')),
);
