/** Defines kinds of entities, and the field types that they share. */
import * as z from 'zod';
import { compiled } from '../../util/compiled-schema.js';
import { plainWords } from '../../util/schema-problem.js';
import { QuorateError } from '../errors.js';

export interface EntityReference {
  readonly kind: string;
  readonly id: string;
}

export type Spec = Readonly<Record<string, unknown>>;

/**
 * A kind of entity. Each field of a `spec` has its own schema, and no rule spans two fields. Merging a valid patch into
 * a valid spec therefore gives a valid spec, so the leader can validate a change before proposing it, even if the
 * entity changes in the meantime. These schemas are not checked when a command is applied, so members whose versions
 * have different schemas still reach the same model.
 */
export interface KindDefinition {
  readonly kind: string;
  /** The plural of the kind, which is its name in events. */
  readonly plural: string;
  /** Summary in one sentence. */
  readonly summary: string;
  /** Validates a spec, and fills in defaults. Throws `invalid-entity` with the name of the invalid field. */
  readonly parseSpec: (spec: Spec) => Spec;
  /** Validates the given fields; null restores the default, or deletes a field without one. Throws `invalid-entity`. */
  readonly parsePatch: (patch: Spec) => Spec;
  /**
   * Returns the entities that must exist for as long as this one does. The state machine calls this when it applies a
   * command, so it must be a pure function of the spec.
   */
  readonly references: (spec: Spec) => readonly EntityReference[];
  /**
   * Fields of the spec, or `name`, that no update may change. The state machine enforces this when it applies a
   * command.
   */
  readonly fixed: readonly string[];
  /** The schema of each field, for documentation and forms. */
  readonly fields: Readonly<Record<string, z.ZodType>>;
}

/** The result's `shape` exists only as a type, from which the type of the kind's spec is derived. */
export function defineKind<Kind extends string, Fields extends Record<string, z.ZodType>>(given: {
  readonly kind: Kind;
  readonly plural: string;
  readonly summary: string;
  readonly fields: Fields;
  readonly fixed?: readonly string[];
  /** A field that only controllers write. It is dropped from input, so that a printed entity can be read again. */
  readonly managed?: string;
  readonly references?: (spec: z.output<z.ZodObject<Fields>>) => readonly EntityReference[];
}): KindDefinition & { readonly kind: Kind; readonly shape?: Fields } {
  const { kind, plural, summary, fields, fixed = [], managed, references } = given;
  const unmanaged = (spec: Spec): Spec => (managed === undefined ? spec : withoutField(spec, managed));
  const schema = z.strictObject(fields);
  return {
    kind,
    plural,
    summary,
    fields,
    fixed,
    parseSpec: (spec) => accept(kind, compiled(schema).safeParse(unmanaged(spec), plainWords)),
    parsePatch: (patch) => parsePatch(kind, fields, unmanaged(patch)),
    // The cast is safe, because a stored spec was validated with `parseSpec` before it was proposed.
    references: references === undefined ? noReferences : (spec) => references(spec as z.output<z.ZodObject<Fields>>),
  };
}

export function withoutField(spec: Spec, field: string): Spec {
  return Object.hasOwn(spec, field) ? Object.fromEntries(Object.entries(spec).filter(([key]) => key !== field)) : spec;
}

const none: readonly EntityReference[] = [];
const noReferences = () => none;

function parsePatch(kind: string, fields: Readonly<Record<string, z.ZodType>>, patch: Spec): Spec {
  const parsed: [string, unknown][] = [];
  for (const [name, value] of Object.entries(patch)) {
    const field = Object.hasOwn(fields, name) ? fields[name] : undefined;
    if (field === undefined) throw invalid(kind, name, 'is not a known field');
    const result = field.safeParse(value === null ? undefined : value, plainWords);
    if (!result.success) {
      if (value === null) throw invalid(kind, name, 'is required and has no default');
      const { path, message } = firstIssue(result.error);
      throw invalid(kind, path === '' || Array.isArray(value) ? name : `${name}.${path}`, message);
    }
    parsed.push([name, result.data ?? null]);
  }
  return Object.fromEntries(parsed);
}

function accept(kind: string, result: { success: true; data: Spec } | { success: false; error: z.ZodError }): Spec {
  if (result.success) return result.data;
  const { path, message } = firstIssue(result.error);
  throw invalid(kind, path, message);
}

function firstIssue(error: z.ZodError): { readonly path: string; readonly message: string } {
  const issue = error.issues[0];
  if (issue === undefined) return { path: '', message: 'is invalid' };
  if (issue.code === 'unrecognized_keys') return { path: issue.keys[0] ?? '', message: 'is not a known field' };
  return { path: issue.path.map(String).join('.'), message: issue.message };
}

export function invalid(kind: string, field: string, message: string): QuorateError {
  return new QuorateError('invalid-entity', `${kind}: ${field}: ${message}`, { details: { kind, field } });
}

// ------------------------------------------------------------------------------------------------------------ fields

export const roleAttributesMax = 64;
export const rolesMax = 256;
const attributePattern = /^[A-Za-z0-9_.:-]{1,64}$/;
const selectorPattern = /^(#[A-Za-z0-9_.:-]{1,64}|@[A-Za-z0-9_.-]{1,128})$/;

export const distinct = (list: readonly string[]) => new Set(list).size === list.length;

/** Attributes by which policies select an entity. */
export const roleAttributes = z
  .array(z.string().regex(attributePattern, 'must be 1 to 64 of the characters A-Z a-z 0-9 _ . : -'))
  .max(roleAttributesMax, `has more than ${roleAttributesMax} attributes`)
  .refine(distinct, { error: 'names an attribute twice' })
  .default([]);

/** Selectors of a policy: `#attribute`, `@id`, or `#all`. */
export const roles = z
  .array(z.string().regex(selectorPattern, 'must be #attribute, @id or #all'))
  .max(rolesMax, `has more than ${rolesMax} roles`)
  .refine(distinct, { error: 'names a role twice' })
  .default([]);

/**
 * A schema for free text that survives conversion between encodings: it rejects lone surrogates and control characters.
 */
export function text(lengthMax: number) {
  return z
    .string()
    .max(lengthMax, `is longer than ${lengthMax} characters`)
    .refine(isCleanText, { error: 'contains a control character or a damaged character' });
}

export function isCleanText(value: string): boolean {
  return value.isWellFormed() && !/\p{Cc}/u.test(value);
}
