// The exact versions of Node and nats-server on which the tests run. The manual takes them from the same file.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { root } from './say.mjs';

export const supportedVersions = JSON.parse(readFileSync(path.join(root, 'scripts/supported-versions.json'), 'utf8'));
