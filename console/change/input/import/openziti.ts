/**
 * Converts an OpenZiti export (`ziti ops export`, JSON or YAML) to Quorate entities. Pure.
 *
 * The file is one object of lists: `identities`, `edgeRouters`, `services`, `servicePolicies`, `edgeRouterPolicies`,
 * `serviceEdgeRouterPolicies`, `configs`, `configTypes`, and others that have no counterpart in Quorate. It contains no
 * ids and no timestamps. Roles refer to entities as `@name`, and Quorate's ids are derived from the names.
 *
 * A role that matches no entity is dropped, which can only narrow a policy, and policies that require posture checks
 * are skipped. However, OpenZiti's exporter (1.3.0 to 2.0.3) omits the posture checks of policies. If the file defines
 * any posture checks, the import may therefore grant more access than before.
 */
import * as z from 'zod';
import type { SchemaChecker } from '../../../../messaging/rules/model/json-schema.js';
import { merge } from '../../../../messaging/rules/model/patch.js';
import { firstProblem, plainWords } from '../../../../messaging/util/schema-problem.js';
import { identifierPattern } from '../../../../messaging/wire/identifiers.js';
import { entityIdSchema } from '../../../../messaging/wire/schemas/model.js';
import { invalidImport } from '../../../model-files/invalid-import.js';
import { applySetTag } from '../../../model-files/key-tags.js';
import { isCutOff, madeFrom } from '../../../model-files/made-id.js';
import type { Remark, Source, Wanted } from '../../../model-files/source.js';
import { asNumber, asText, asTruth } from '../../../model-files/spec-values.js';
import { configSchema, configTypeSchema, OpenZitiConfigs, tagsSchema } from './openziti-configs.js';
import { type RouterPolicy, RouterRoles } from './openziti-routers.js';

const strings = z
  .array(z.preprocess(asText, z.string()))
  .nullish()
  .transform((given) => given ?? []);
const text = z.preprocess(asText, z.string());
const truth = z.preprocess(asTruth, z.boolean().nullish());
const named = { name: text.pipe(z.string().min(1)), tags: tagsSchema };
const semantic = z.enum(['AnyOf', 'AllOf']);

const identitySchema = z.looseObject({
  ...named,
  typeId: z.string().nullish(),
  roleAttributes: strings,
  externalId: z.preprocess(asText, z.string().nullish()),
  disabled: truth,
  isAdmin: truth,
  isDefaultAdmin: truth,
});
const edgeRouterSchema = z.looseObject({
  ...named,
  roleAttributes: strings,
  cost: z.preprocess(asNumber, z.number().nullish()),
  noTraversal: truth,
  disabled: truth,
  isTunnelerEnabled: truth,
  configs: strings,
});
const serviceSchema = z.looseObject({
  ...named,
  roleAttributes: strings,
  encryptionRequired: truth,
  terminatorStrategy: z.string().nullish(),
  configs: strings,
});
const servicePolicySchema = z.looseObject({
  ...named,
  type: z.enum(['Dial', 'Bind']),
  semantic,
  identityRoles: strings,
  serviceRoles: strings,
  postureCheckRoles: strings,
});
const edgeRouterPolicySchema = z.looseObject({ ...named, semantic, identityRoles: strings, edgeRouterRoles: strings });
const serviceEdgeRouterPolicySchema = z.looseObject({
  ...named,
  semantic,
  serviceRoles: strings,
  edgeRouterRoles: strings,
});

/** The lists in the file that have no counterpart in Quorate, each with the reason. */
const withoutCounterpart: Readonly<Record<string, { readonly kind: string; readonly why: string }>> = {
  certificateAuthorities: { kind: 'certificate authority', why: 'identities do not enroll here' },
  externalJwtSigners: { kind: 'external JWT signer', why: 'identities are not authenticated here' },
  authPolicies: { kind: 'auth policy', why: 'identities are not authenticated here' },
  postureChecks: { kind: 'posture check', why: 'posture is not checked here' },
};
const withCounterpart = [
  'identities',
  'edgeRouters',
  'services',
  'servicePolicies',
  'edgeRouterPolicies',
  'serviceEdgeRouterPolicies',
] as const;

/** The keys at the top of an export. */
export const openZitiKeys: readonly string[] = [
  ...withCounterpart,
  'configs',
  'configTypes',
  ...Object.keys(withoutCounterpart),
];

const fileSchema = z.looseObject(Object.fromEntries(openZitiKeys.map((key) => [key, z.array(z.unknown()).nullish()])));

const identityTypes: Readonly<Record<string, string>> = { User: 'user', Device: 'device', Service: 'service' };
const strategies = ['smartrouting', 'weighted', 'random', 'ha', 'sticky'];
const attributePattern = /^[A-Za-z0-9_.:-]{1,64}$/;
const tagKeyPattern = /^[A-Za-z0-9_.:/-]{1,128}$/;
const tagValueLengthMax = 1_024;
const rolesMax = 256;
const droppedTagsNamedMax = 20;

export function isOpenZiti(documents: readonly unknown[]): boolean {
  const [only, ...others] = documents;
  if (others.length > 0 || typeof only !== 'object' || only === null || Array.isArray(only)) return false;
  return openZitiKeys.some((key) => key in only);
}

/** @throws QuorateError `import-invalid` if a list does not have OpenZiti's form */
export function readOpenZiti(documents: readonly unknown[], where: string, checker: SchemaChecker): Source {
  const file = fileSchema.safeParse(documents[0], plainWords);
  if (!file.success) throw malformed(where, file.error);
  const source = new Translation(file.data, where, checker).source();
  refusePart(file.data, where);
  return source;
}

/**
 * Refuses a partial export: `ziti ops export service-policy` writes only one list. Without its identities, services and routers,
 * a policy would be imported empty and grant nothing.
 */
function refusePart(file: Readonly<Record<string, unknown>>, where: string): void {
  const policies = file['servicePolicies'];
  if (!Array.isArray(policies) || policies.length === 0) return;
  const missing = withCounterpart.filter((key) => !(key in file));
  if (missing.length === 0) return;
  throw invalidImport(
    `${where} is a partial export: it has service policies, but not the entities that they refer to (${missing.join(', ')})`,
    'Export everything: ziti ops export all --output-file network.yaml',
  );
}

class Translation {
  readonly #file: Readonly<Record<string, unknown>>;
  readonly #where: string;
  readonly #wanted: Wanted[] = [];
  readonly #leftOut: Remark[] = [];
  readonly #changed: Remark[] = [];
  readonly #notes: string[] = [];
  readonly #renamedAttributes = new Map<string, string>();
  /** Ids by name. */
  readonly #ids = {
    identity: new Map<string, string>(),
    service: new Map<string, string>(),
    router: new Map<string, string>(),
    config: new Map<string, string>(),
    configType: new Map<string, string>(),
  };
  readonly #configs: OpenZitiConfigs;

  constructor(file: Readonly<Record<string, unknown>>, where: string, checker: SchemaChecker) {
    this.#configs = new OpenZitiConfigs(
      {
        idOf: this.#idOf.bind(this),
        take: this.#take.bind(this),
        change: this.#change.bind(this),
        leaveOut: (kind, name, why) => this.#leftOut.push({ kind, name, why }),
      },
      checker,
    );
    this.#file = file;
    this.#where = where;
  }

  source(): Source {
    for (const type of this.#list('configTypes', configTypeSchema)) this.#configs.takeType(type);
    for (const config of this.#list('configs', configSchema)) this.#configs.takeConfig(config);
    for (const router of this.#list('edgeRouters', edgeRouterSchema)) this.#takeRouter(router);
    for (const service of this.#list('services', serviceSchema)) this.#takeService(service);
    for (const identity of this.#list('identities', identitySchema)) this.#takeIdentity(identity);
    this.#takePolicies();
    for (const [key, { kind, why }] of Object.entries(withoutCounterpart))
      for (const { name } of this.#list(key, z.looseObject({ name: z.string() })))
        this.#leftOut.push({ kind, name, why });
    for (const [key, value] of Object.entries(this.#file))
      if (!openZitiKeys.includes(key))
        this.#notes.push(`${key} (${Array.isArray(value) ? value.length : 'not a list'}) is not known, and left out`);
    for (const [was, is] of this.#renamedAttributes)
      this.#notes.push(`the role attribute "${was}" is called ${is} here, in all entities`);
    const routers = this.#list('edgeRouters', edgeRouterSchema);
    if (routers.length > 0 && routers.every(({ cost }) => cost == null))
      this.#notes.push(
        "OpenZiti's exporter omits the cost of routers, so it is 0: set it with `quorate model update router NAME --set cost=N`",
      );
    return {
      mayWidenAccess: this.#mayWidenAccess() ? true : undefined,
      isForeign: true,
      title: 'an export of OpenZiti',
      wanted: this.#wanted,
      leftOut: this.#leftOut,
      changed: this.#changed,
      notes: this.#notes,
      entitiesSha256: null,
    };
  }

  #list<Schema extends z.ZodType>(key: string, schema: Schema): readonly z.output<Schema>[] {
    const parsed = z.array(schema).nullish().safeParse(this.#file[key], plainWords);
    if (!parsed.success) throw malformed(`${this.#where}: ${key}`, parsed.error);
    return parsed.data ?? [];
  }

  #takeRouter(router: z.output<typeof edgeRouterSchema>): void {
    const { name, cost, noTraversal, disabled } = router;
    const id = this.#idOf('router', name, identifierPattern);
    if (id === null) return;
    if (id !== name) this.#change('router', name, `its id here is ${id}: start the router with that id`);
    if (router.isTunnelerEnabled === true) this.#change('router', name, 'built-in tunnelers are not supported');
    const spec = {
      roleAttributes: this.#attributes('router', name, router.roleAttributes),
      disabled: disabled || null,
      noTraversal: noTraversal || null,
      cost: typeof cost === 'number' && cost > 0 ? Math.min(65_535, Math.round(cost)) : null,
      ...this.#configs.fieldOf('router', name, router.configs),
    };
    this.#take('router', id, name, router.tags, spec);
  }

  #takeService(service: z.output<typeof serviceSchema>): void {
    const { name, configs, terminatorStrategy, encryptionRequired } = service;
    const id = this.#idOf('service', name);
    if (id === null) return;
    const isKnown = terminatorStrategy == null || strategies.includes(terminatorStrategy);
    if (!isKnown)
      this.#change(
        'service',
        name,
        `the terminator strategy ${terminatorStrategy} is not supported, so smartrouting is used`,
      );
    this.#take('service', id, name, service.tags, {
      roleAttributes: this.#attributes('service', name, service.roleAttributes),
      encryptionRequired: encryptionRequired ?? null,
      terminatorStrategy: isKnown ? (terminatorStrategy ?? null) : null,
      ...this.#configs.fieldOf('service', name, configs),
    });
  }

  #takeIdentity(identity: z.output<typeof identitySchema>): void {
    const { name, typeId, externalId, disabled } = identity;
    const leaveOut = (why: string): void => void this.#leftOut.push({ kind: 'identity', name, why });
    if (identity.isDefaultAdmin === true) return leaveOut('it is the default administrator of that controller');
    if (typeId === 'Router') return leaveOut('it is the identity of an edge router, which needs none here');
    const id = this.#idOf('identity', name);
    if (id === null) return;
    if (identity.isAdmin === true)
      this.#change('identity', name, 'it was an administrator, which has no effect in Quorate');
    this.#take('identity', id, name, identity.tags, {
      roleAttributes: this.#attributes('identity', name, identity.roleAttributes),
      type: identityTypes[typeId ?? ''] ?? null,
      externalId: externalId || null,
      disabled: disabled || null,
    });
  }

  // ------------------------------------------------------------------------------------------------------------ policies

  #takePolicies(): void {
    const toRouters = this.#routerRoles();
    for (const policy of this.#list('servicePolicies', servicePolicySchema)) {
      const { name, type } = policy;
      const leaveOut = (why: string): void => void this.#leftOut.push({ kind: 'policy', name, why });
      if (policy.postureCheckRoles.length > 0) {
        leaveOut('it requires posture checks, which are not supported: without them it would allow more');
        continue;
      }
      const identityRoles = this.#roles('identity', policy.identityRoles, name);
      const serviceRoles = this.#roles('service', policy.serviceRoles, name);
      const routers = toRouters.of({ semantic: policy.semantic, identityRoles, serviceRoles });
      if ([identityRoles, serviceRoles, routers.roles].some((roles) => roles.length > rolesMax)) {
        leaveOut(`it would name more than ${rolesMax} roles on one side`);
        continue;
      }
      const id = this.#idOf('policy', name);
      if (id === null) continue;
      if (routers.remark !== '') this.#change('policy', name, routers.remark);
      for (const [side, roles] of Object.entries({ identities: identityRoles, services: serviceRoles }))
        if (roles.length === 0) this.#change('policy', name, `it selects no ${side}, and so allows nothing`);
      const { semantic: how } = policy;
      const spec = { type, semantic: how, identityRoles, serviceRoles, routerRoles: [...routers.roles] };
      this.#take('policy', id, name, policy.tags, spec);
    }
    if (this.#mayWidenAccess())
      this.#notes.push(
        'the file has posture checks, but OpenZiti does not export which policies require them: the imported policies may grant more access than before',
      );
  }

  #mayWidenAccess(): boolean {
    return this.#list('postureChecks', z.unknown()).length > 0 && this.#wanted.some(({ kind }) => kind === 'policy');
  }

  #routerRoles(): RouterRoles {
    const policies = (
      key: string,
      roles: 'identityRoles' | 'serviceRoles',
      kind: 'identity' | 'service',
    ): RouterPolicy[] =>
      this.#list(key, kind === 'identity' ? edgeRouterPolicySchema : serviceEdgeRouterPolicySchema).map((policy) => ({
        semantic: policy.semantic,
        roles: this.#roles(kind, strings.parse(policy[roles]), null),
        edgeRouterRoles: this.#roles('router', policy.edgeRouterRoles, null),
      }));
    const having = (kind: string) =>
      this.#wanted
        .filter((wanted) => wanted.kind === kind)
        .map(({ id, spec }) => ({ id, attributes: strings.parse(spec['roleAttributes']) }));
    return new RouterRoles({
      identities: having('identity'),
      services: having('service'),
      routers: having('router'),
      forIdentities: policies('edgeRouterPolicies', 'identityRoles', 'identity'),
      forServices: policies('serviceEdgeRouterPolicies', 'serviceRoles', 'service'),
    });
  }

  /**
   * Replaces `@name` with `@id`. A role that matches no entity is dropped, which is reported as a change if `policy` is
   * given.
   */
  #roles(kind: 'identity' | 'service' | 'router', roles: readonly string[], policy: string | null): string[] {
    const found = roles.flatMap((role) => {
      if (role.startsWith('#')) return [role === '#all' ? role : `#${this.#attribute(role.slice(1))}`];
      const name = role.startsWith('@') ? role.slice(1) : role;
      const id = this.#ids[kind].get(name);
      if (id !== undefined) return [`@${id}`];
      const isRouter = kind === 'identity' && this.#ids.router.has(name);
      const why = isRouter ? 'the identity of an edge router' : `no ${kind} of this file`;
      if (policy !== null) this.#change('policy', policy, `without the role ${role}: it names ${why}`);
      return [];
    });
    return [...new Set(found)];
  }

  // ----------------------------------------------------------------------------------------------- shared by all kinds

  /** Adds an entity to the import. Null fields of `spec` are omitted, so that they get their defaults. */
  #take(kind: string, id: string, name: string, tags: z.output<typeof named.tags>, spec: Wanted['spec']): void {
    this.#wanted.push({
      kind,
      id,
      name,
      tags: this.#tags(kind, name, tags ?? {}),
      spec: merge({}, spec),
      entity: null,
    });
  }

  #change(kind: string, name: string, why: string): void {
    this.#changed.push({ kind, name, why });
  }

  /** Derives the entity's id from its name. If the entity cannot be imported, records the reason and returns null. */
  #idOf(
    kind: 'identity' | 'service' | 'router' | 'policy' | 'config' | 'configType',
    name: string,
    pattern?: RegExp,
  ): string | null {
    const leaveOut = (why: string): null => {
      this.#leftOut.push({ kind, name, why });
      return null;
    };
    if (name.length > 256 || name.trim() !== name || /\p{Cc}/u.test(name) || !name.isWellFormed())
      return leaveOut(
        'its name is longer than 256 characters, or begins or ends with a space, or contains control characters',
      );
    const lengthMax = pattern === undefined ? 128 : 64;
    const id = madeFrom(name, lengthMax, (given) =>
      pattern === undefined ? entityIdSchema.safeParse(given).success : pattern.test(given),
    );
    if (kind !== 'router' && id !== name && isCutOff(name, lengthMax))
      this.#change(kind, name, `its id is shortened: ${id}`);
    if (kind === 'policy') return id;
    if (this.#ids[kind].has(name)) return leaveOut('the file has another entity of this kind with the same name');
    this.#ids[kind].set(name, id);
    return id;
  }

  #attributes(kind: string, name: string, attributes: readonly string[]): string[] {
    const distinct = [...new Set(attributes.map((attribute) => this.#attribute(attribute)))];
    if (distinct.length > 64) this.#change(kind, name, `with only 64 of its ${distinct.length} role attributes`);
    return distinct.slice(0, 64);
  }

  #attribute(attribute: string): string {
    const made = madeFrom(attribute, 64, (text) => attributePattern.test(text));
    if (made !== attribute) this.#renamedAttributes.set(attribute, made);
    return made;
  }

  #tags(kind: string, name: string, tags: Readonly<Record<string, unknown>>): Record<string, string> {
    const taken: Record<string, string> = {};
    const dropped: string[] = [];
    for (const [key, value] of Object.entries(tags)) {
      const text = typeof value === 'object' ? JSON.stringify(value) : String(value);
      const fits =
        tagKeyPattern.test(key) && key !== '__proto__' && key !== applySetTag && text.length <= tagValueLengthMax;
      if (value === null) continue;
      if (fits && !/\p{Cc}/u.test(text) && text.isWellFormed() && Object.keys(taken).length < 64) taken[key] = text;
      else dropped.push(key);
    }
    for (const key of dropped.slice(0, droppedTagsNamedMax))
      this.#change(kind, name, `without the tag ${JSON.stringify(key)}, which does not fit here`);
    if (dropped.length > droppedTagsNamedMax)
      this.#change(kind, name, `without ${dropped.length - droppedTagsNamedMax} more tags, which do not fit here`);
    return taken;
  }
}

function malformed(where: string, error: z.ZodError): Error {
  return invalidImport(
    `${where}: ${firstProblem(error, 'the content')}`,
    'Give a file as `quorate export` or `ziti ops export` writes it.',
  );
}
