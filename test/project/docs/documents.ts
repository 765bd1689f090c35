/**
 * Writes the generated parts of docs/, which are the text between `<!-- made from the code: NAME -->` and
 * `<!-- end -->`. `fresh.test.ts` fails while one is stale.
 */

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { documents } from './links.js';
import { protocolParts } from './protocol-parts.js';
import { referenceParts } from './reference-parts.js';
import { pagesWithTypes, SharedTypes } from './shared-types.js';

export const parts: Readonly<Record<string, () => string>> = { ...protocolParts, ...referenceParts };

/** Returns the document with its marked parts generated again. */
export function refreshed(document: string): string {
  return document.replace(/(<!-- made from the code: ([^>]+) -->)\n[\s\S]*?<!-- end -->/g, (_whole, begin, name) => {
    const make = parts[name];
    if (make === undefined) throw new Error(`no part of a document is called ${name}`);
    return `${begin}\n${make()}\n<!-- end -->`;
  });
}

export function madeDocuments() {
  const types = new SharedTypes();
  return documents()
    .filter(({ name, text }) => name.startsWith('docs/') && text.includes('<!-- end -->'))
    .sort((one, other) => pagesWithTypes.indexOf(one.name) - pagesWithTypes.indexOf(other.name))
    .map(({ name, text }) => {
      const wanted = pagesWithTypes.includes(name) ? types.linked(name, refreshed(text)) : refreshed(text);
      return { name, written: text, wanted };
    });
}

/** Writes the stale documents, and returns their names. */
export function writeDocuments(): readonly string[] {
  const stale = madeDocuments().filter(({ written, wanted }) => written !== wanted);
  for (const { name, wanted } of stale) writeFileSync(path.join(checkoutRoot, name), wanted);
  return stale.map(({ name }) => name);
}
