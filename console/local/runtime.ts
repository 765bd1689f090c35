/** Checks the version of Node. This module is imported before all others, so it must itself run on old versions. */
export function isSupported(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major >= 24 || (major === 22 && minor >= 20);
}
