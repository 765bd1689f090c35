import { existsSync, readFileSync } from 'node:fs';
import { fail } from '../../../../messaging/rules/operations/finding.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import type { Bundle } from '../../../deploy/bundle.js';
import { hostConfigPaths } from '../../../deploy/layout.js';
import { controllerConfig } from '../../../deploy/services.js';
import { controllerEnvironment } from '../../../deploy/system.js';
import { parseConfigFile } from '../../config/file.js';
import { resolveSettings } from '../../config/resolve.js';
import { nodeSettings, refuseUnusable } from '../controller/node.js';

/** Checks that the controller would accept its settings after the installation, before anything is stopped. */
export function settingsFindings(bundle: Bundle, knownKeys: ReadonlySet<string>): readonly Finding[] {
  const path = hostConfigPaths.controller;
  if (!existsSync(path)) return [];
  const text = controllerConfig(bundle, readFileSync(path, 'utf8'));
  try {
    const file = parseConfigFile(text, path, knownKeys);
    refuseUnusable(resolveSettings(nodeSettings, { flags: {}, env: controllerEnvironment(), file }));
    return [];
  } catch (error) {
    const { message, remedy } = toQuorateError(error);
    return [fail('controller-config', `the controller would refuse its settings: ${message}`, remedy)];
  }
}
