/** Lets the checks for private keys see stored files. Each file is searched once, however many configs share it. */
import { isFileEntry } from '../../messaging/contents/blocks.js';
import { isText } from '../../messaging/contents/expand.js';
import { readFile } from '../../messaging/contents/read.js';
import { mapReferences } from '../../messaging/contents/references.js';
import { isKeyInDer } from '../../messaging/util/key-forms.js';
import { keysIn } from '../../messaging/util/masks.js';
import { isComplete, knownBlocks } from './known.js';
import { knownEntries } from './views.js';

const textsWithKeys = new Map<string, readonly string[]>();

/** Returns the file's text if it contains a private key. A DER key is returned as Base64, the form that the checks recognise. */
function keyTextsOf(root: string): readonly string[] {
  if (!isComplete(root)) return [];
  return textsWithKeys.getOrInsertComputed(root, () => {
    const bytes = readFile(knownBlocks, root);
    const text = bytes.toString(isText(bytes) ? 'utf8' : isKeyInDer(bytes) ? 'base64' : 'latin1');
    return keysIn(text).size > 0 ? [text] : [];
  });
}

/**
 * Replaces each reference with the texts of its files that contain a private key. Files that have not been read or fetched are
 * skipped.
 */
export function withKeyFiles(value: unknown): unknown {
  return mapReferences(value, ({ type, root }) => {
    if (type === 'file') return keyTextsOf(root);
    const search = () => (knownEntries(root) ?? []).filter(isFileEntry).flatMap(({ hash }) => keyTextsOf(hash));
    return isComplete(root) ? textsWithKeys.getOrInsertComputed(root, search) : search();
  });
}
