/**
 * Writes the generated parts of docs/, which are the text between `<!-- made from the code: NAME -->` and
 * `<!-- end -->`. `fresh.test.ts` fails while one is stale.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { tryOr } from '../../../messaging/util/try-or.js';
import { checkoutRoot } from '../../support/checkout.js';
import { documents } from './links.js';
import { briefProtocolParts, protocolParts } from './protocol-parts.js';
import { briefReferenceParts, referenceParts } from './reference-parts.js';
import { schemaFiles } from './schema-files.js';

type Parts = Readonly<Record<string, () => string>>;

/** With a table for every schema. */
export const parts: Parts = { ...protocolParts, ...referenceParts };
const briefParts: Parts = { ...parts, ...briefProtocolParts, ...briefReferenceParts };

/** Returns the document with its marked parts generated again. */
export function refreshed(document: string, from = parts): string {
  return document.replace(/(<!-- made from the code: ([^>]+) -->)\n[\s\S]*?<!-- end -->/g, (_whole, begin, name) => {
    const make = from[name];
    if (make === undefined) throw new Error(`no part of a document is called ${name}`);
    return `${begin}\n${make()}\n<!-- end -->`;
  });
}

export function madeDocuments() {
  const pages = documents()
    .filter(({ name, text }) => name.startsWith('docs/') && text.includes('<!-- end -->'))
    .map(({ name, text }) => ({ name, written: text, wanted: refreshed(text, briefParts) }));
  const files = Object.entries(schemaFiles()).map(([name, wanted]) => ({
    name,
    written: tryOr(() => readFileSync(path.join(checkoutRoot, name), 'utf8'), ''),
    wanted,
  }));
  return [...pages, ...files];
}

/** Writes the stale documents, and returns their names. */
export function writeDocuments(): readonly string[] {
  const stale = madeDocuments().filter(({ written, wanted }) => written !== wanted);
  for (const { name, wanted } of stale) writeFileSync(path.join(checkoutRoot, name), wanted);
  return stale.map(({ name }) => name);
}
