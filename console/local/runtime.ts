/** Checks the version of Node. This module is imported before all others, so it must itself run on old versions. */
export function isSupported(version: string): boolean {
  return Number.parseInt(version, 10) >= 26;
}
