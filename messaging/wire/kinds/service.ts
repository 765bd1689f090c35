import * as z from 'zod';
import { configReferences, configs } from './config.js';
import { defineKind, roleAttributes } from './kind.js';

export const serviceKind = defineKind({
  kind: 'service',
  plural: 'services',
  summary: 'A network service that identities use or offer through routers.',
  fields: {
    roleAttributes,
    encryptionRequired: z.boolean().default(true),
    /** How one of several terminators is chosen. */
    terminatorStrategy: z.enum(['smartrouting', 'weighted', 'random', 'ha', 'sticky']).default('smartrouting'),
    configs,
  },
  references: configReferences,
});
