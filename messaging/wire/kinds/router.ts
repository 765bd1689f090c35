import * as z from 'zod';
import type { Entity } from '../schemas/model.js';
import { configReferences, configs } from './config.js';
import { defineKind, roleAttributes } from './kind.js';
import { windowsSchema } from './window.js';

export const routerKind = defineKind({
  kind: 'router',
  plural: 'routers',
  summary: 'A router that the controllers serve. Its id is the id that the router connects with.',
  fields: {
    roleAttributes,
    /** A disabled router is refused at hello. */
    disabled: z.boolean().default(false),
    /** Added to the cost of every path through this router. */
    cost: z.int().min(0).max(65_535).default(0),
    /** If true, paths may begin or end at this router, but not pass through it. */
    noTraversal: z.boolean().default(false),
    configs,
    /** Outside these times, the router's programs take no new data. Needs the gate `windows`. */
    window: windowsSchema,
  },
  references: configReferences,
});

export function isDisabledRouter(entity: Entity | null | undefined): boolean {
  return entity?.kind === 'router' && entity.spec['disabled'] === true;
}
