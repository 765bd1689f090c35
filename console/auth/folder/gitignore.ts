/**
 * Keeps the secrets of a key folder, or of a router's directory, out of git. The patterns are narrow, because the folder may
 * also contain the user's own files.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder } from '../../../messaging/files/atomic-file.js';

const ofKeyFolder = [
  'ca.key',
  'bundles/*.bundle',
  'creds/*.creds',
  'hosts/*/server.key',
  'kubernetes.yaml',
  'leaves/*/*.creds',
  'leaves/*/server.key',
  'nats/server.key',
  'offline/*.seed',
  'probe',
  'probe-????????-????-????-????-????????????',
  'seeds/*.seed',
  'signing/*.seed',
];

/**
 * The patterns also cover an earlier version of each secret that was kept aside, and a temporary file left by a killed command.
 */
const patternsOf = (secrets: readonly string[]) =>
  secrets.flatMap((each) => [`/${each}`, `/${each}.kept-*`, `/${each.replace(/[^/]+$/, '.$&.*.new')}`]);

/** Adds the patterns that the folder's `.gitignore` lacks, and leaves its other lines as they are. */
export function ignoreSecrets(directory: string, secrets: readonly string[] = ofKeyFolder): void {
  const path = join(directory, '.gitignore');
  const held = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const lines = new Set(held.split(/\r?\n/));
  const missing = patternsOf(secrets).filter((each) => !lines.has(each));
  if (missing.length === 0) return;
  const text = `${/[^\n]$/.test(held) ? '\n' : ''}# Private keys of Quorate\n${missing.join('\n')}\n`;
  appendFileSync(path, text, { flush: true });
  syncFolder(directory);
}
