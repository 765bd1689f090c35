/** Typed configuration: a `config` holds data that fits the JSON Schema of its `configType`. */
import { hash } from 'node:crypto';
import * as z from 'zod';
import { canonicalJson } from '../model/entity-hash.js';
import { type Entity, entityIdSchema } from '../schemas/model.js';
import { document, isJsonMap, type JsonMap, schemaDocument } from './document.js';
import { defineKind, distinct, type EntityReference, type Spec, withoutField } from './kind.js';

export const configTypeKind = defineKind({
  kind: 'configType',
  plural: 'configTypes',
  summary: 'A JSON Schema for configs. Its id is its name, and neither name nor schema can be changed.',
  fields: { schema: schemaDocument },
  fixed: ['name', 'schema'],
});

export const configKind = defineKind({
  kind: 'config',
  plural: 'configs',
  summary: 'Settings for the routers and services that refer to it. They must match the schema of its type.',
  fields: { type: entityIdSchema, data: document.default({}) },
  fixed: ['type'],
  managed: 'next',
  references: ({ type }) => [{ kind: 'configType', id: type }],
});

/** The type of the config that holds an agent's rules, together with their signature. */
export const rulesType = 'quorate-rules.v1';

const configsMax = 32;

/**
 * Ids of the configs of a router or service. The field has no default, so that it is not added to entities without
 * configs.
 */
export const configs = z
  .array(entityIdSchema)
  .max(configsMax, `has more than ${configsMax} configs`)
  .refine(distinct, { error: 'names a config twice' })
  .optional();

const noIds: readonly string[] = [];

/** The ids in the field `configs`. */
export function configIdsOf({ spec }: { readonly spec: Spec }): readonly string[] {
  const ids = spec['configs'];
  return Array.isArray(ids) ? ids : noIds;
}

export function configReferences(spec: Spec): readonly EntityReference[] {
  return configIdsOf({ spec }).map((id) => ({ kind: 'config', id }));
}

/** The name of a config's type, which is also the id of that type. */
export function typeOfConfig({ spec }: { readonly spec: Spec }): string {
  return String(spec['type']);
}

/** The field `next` of a shared config during a staged rollout: the new data, and the routers that already use it. */
export interface NextData {
  readonly data: JsonMap;
  readonly routers: readonly string[];
}

export function nextOfConfig({ spec }: { readonly spec: Spec }): NextData | undefined {
  const { data, routers }: JsonMap = isJsonMap(spec['next']) ? spec['next'] : {};
  return isJsonMap(data) && Array.isArray(routers) ? { data, routers } : undefined;
}

/** The data of a config for one router, which is the staged data once a rollout has reached that router. */
export function dataOfConfig(config: { readonly spec: Spec }, router: string): unknown {
  const next = nextOfConfig(config);
  return next?.routers.includes(router) ? next.data : config.spec['data'];
}

/** Identifies the data of a config in a router's report. */
export const dataHashOf = (data: unknown): string => hash('sha256', canonicalJson(data)).slice(0, 16);

export function withoutStagedData(entity: Entity): Entity {
  const isStaged = entity.kind === 'config' && Object.hasOwn(entity.spec, 'next');
  return isStaged ? { ...entity, spec: withoutField(entity.spec, 'next') } : entity;
}

/** The config of this type that a router or service refers to. */
export function configOf(
  model: { get(kind: string, id: string): Entity | undefined },
  holder: Entity | undefined,
  type: string,
): Entity | undefined {
  for (const id of holder === undefined ? noIds : configIdsOf(holder)) {
    const config = model.get('config', id);
    if (config !== undefined && typeOfConfig(config) === type) return config;
  }
  return undefined;
}
