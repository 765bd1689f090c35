/** Compares the versions of releases. */
import { softwareVersion } from '../../messaging/version.js';
import { byText } from './format.js';

/** Whether a version is a later release than another, by default that of this program. Suffixes such as `-rc.1` are ignored. */
export function isNewer(version: string, than = softwareVersion): boolean {
  const release = (text: string): string => text.replace(/[-+].*/, '');
  return byText(release(version), release(than)) > 0;
}
