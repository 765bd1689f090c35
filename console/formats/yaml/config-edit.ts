/** Changes some settings of a config file that the operator may have edited. */
import { parseDocument } from 'yaml';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { spellingsIn, startsWith, valueAt, writtenKeys } from '../../local/config-keys.js';
import { documentText, wrapPlainValues } from './serialize.js';

/**
 * Returns the text of a config file with `settings` applied. Other settings and comments are kept, and the text is
 * unchanged if nothing differs. Keys are dotted paths; null deletes a setting, and undefined leaves it as it is.
 * @throws QuorateError `invalid-config`
 */
export function withSettings(text: string, path: string, settings: Readonly<Record<string, unknown>>): string {
  const document = parseDocument(text);
  try {
    const before = document.toString();
    for (const [key, value] of Object.entries(settings)) {
      const names = key.split('.');
      const spellings = spellingsIn(document.toJS() ?? {}).filter((each) => startsWith(each.names, names));
      const held = valueAt(spellings, names) ?? null;
      if (value === undefined || JSON.stringify(held) === JSON.stringify(value)) continue;
      // Another spelling of the key would contradict the new value.
      for (const keys of spellings.map((each) => writtenKeys(each, names)))
        if (value === null || !startsWith(keys, names)) document.deleteIn(keys);
      if (value !== null) document.setIn(names, document.createNode(value));
    }
    wrapPlainValues(document);
    return document.toString() === before ? text : documentText(document);
  } catch (error) {
    throw new QuorateError('invalid-config', `${path} is not a YAML mapping of settings`, {
      remedy: 'Correct it, or move it away to have it written again, without your own settings.',
      cause: error,
    });
  }
}
