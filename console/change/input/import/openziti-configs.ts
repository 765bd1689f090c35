/**
 * Converts the configs and config types of an OpenZiti export. A config that the controllers would reject is skipped,
 * because the rest of the network is still useful without it. Pure.
 */
import * as z from 'zod';
import type { SchemaChecker, SchemaProblem } from '../../../../messaging/rules/model/json-schema.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { configKind, configTypeKind } from '../../../../messaging/wire/kinds/config.js';
import { isJsonMap, type JsonMap } from '../../../../messaging/wire/kinds/document.js';
import type { KindDefinition, Spec } from '../../../../messaging/wire/kinds/index.js';
import { asText } from '../../../model-files/spec-values.js';

const name = z.preprocess(asText, z.string().min(1));
/** `z.record` would drop the key `__proto__` before the import can report it. */
export const tagsSchema = z.custom<JsonMap>(isJsonMap, 'must be a map of keys and values').nullish();
export const configTypeSchema = z.looseObject({ name, tags: tagsSchema, schema: z.unknown().optional() });
export const configSchema = z.looseObject({
  name,
  tags: tagsSchema,
  configType: z.string().nullish(),
  data: z.unknown().optional(),
});

/** The conversion of the whole export, to which the converted configs are added. */
export interface ConfigTarget {
  /** Null if the entity cannot be imported; the reason is recorded. */
  idOf(kind: 'config' | 'configType', name: string): string | null;
  take(kind: string, id: string, name: string, tags: JsonMap | null | undefined, spec: Spec): void;
  change(kind: string, name: string, why: string): void;
  leaveOut(kind: string, name: string, why: string): void;
}

const anyData = { type: 'object' };

export class OpenZitiConfigs {
  readonly #target: ConfigTarget;
  readonly #checker: SchemaChecker;
  /** The converted types and configs, by their names in the file. */
  readonly #types = new Map<string, { readonly id: string; readonly schema: JsonMap }>();
  readonly #configs = new Map<string, { readonly id: string; readonly type: string }>();

  constructor(target: ConfigTarget, checker: SchemaChecker) {
    this.#target = target;
    this.#checker = checker;
  }

  takeType({ name, tags, schema: given }: z.output<typeof configTypeSchema>): void {
    const id = this.#target.idOf('configType', name);
    if (id === null) return;
    const wanted = isJsonMap(given) ? given : anyData;
    const problem = problemOf(configTypeKind, { schema: wanted }, () => this.#checker.checkSchema(wanted));
    if (problem !== null) this.#target.change('configType', id, `it accepts any data, because of ${problem}`);
    if (id !== name) this.#target.change('configType', id, `it was called ${name}`);
    const schema = problem === null ? wanted : anyData;
    this.#types.set(name, { id, schema });
    this.#target.take('configType', id, id, tags, { schema });
  }

  takeConfig({ name, tags, configType, data }: z.output<typeof configSchema>): void {
    const type = this.#typeNamed(withoutAt(configType ?? ''));
    if (type === undefined) {
      this.#target.leaveOut('config', name, 'it has no usable config type');
      return;
    }
    const spec = { type: type.id, data: data ?? {} };
    const problem = problemOf(configKind, spec, () => this.#checker.checkData(type.schema, spec.data));
    if (problem !== null) this.#target.leaveOut('config', name, problem);
    const id = problem === null ? this.#target.idOf('config', name) : null;
    if (id === null) return;
    this.#configs.set(name, { id, type: type.id });
    this.#target.take('config', id, name, tags, spec);
  }

  /** The field `configs` of a service or router that names these configs; empty if none of them is imported. */
  fieldOf(kind: string, holder: string, names: readonly string[]): { readonly configs?: readonly string[] } {
    const idByType = new Map<string, string>();
    for (const name of names.map(withoutAt)) {
      const config = this.#configs.get(name);
      if (config !== undefined && !idByType.has(config.type)) idByType.set(config.type, config.id);
      else this.#target.change(kind, holder, `without the config ${name}, which is missing or the second of its type`);
    }
    return idByType.size === 0 ? {} : { configs: [...idByType.values()] };
  }

  /**
   * Returns the config type with this name, and creates it if the file lacks it. OpenZiti does not export the built-in
   * types, such as `host.v1`.
   */
  #typeNamed(name: string): { readonly id: string; readonly schema: JsonMap } | undefined {
    if (name !== '' && !this.#types.has(name)) {
      this.takeType({ name });
      this.#target.change('configType', name, 'it accepts any data, because the file does not contain its schema');
    }
    return this.#types.get(name);
  }
}

function withoutAt(name: string): string {
  return name.replace(/^@/, '');
}

function problemOf(definition: KindDefinition, spec: Spec, check: () => SchemaProblem | null): string | null {
  try {
    definition.parseSpec(spec);
  } catch (error) {
    return toQuorateError(error).message;
  }
  const problem = check();
  return problem === null ? null : `${problem.field}: ${problem.message}`;
}
