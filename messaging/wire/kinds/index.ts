/** The kinds of entities. To add a kind, write a file beside this one and add its line here. */
import { QuorateError } from '../errors.js';
import { configKind, configTypeKind } from './config.js';
import { identityKind } from './identity.js';
import type { KindDefinition } from './kind.js';
import { policyKind } from './policy.js';
import { routerKind } from './router.js';
import { serviceKind } from './service.js';

const definitions = [configKind, configTypeKind, identityKind, policyKind, routerKind, serviceKind] as const;

export type KnownDefinition = (typeof definitions)[number];

export const kinds: readonly KindDefinition[] = definitions;

const byName: ReadonlyMap<string, KindDefinition> = new Map(kinds.map((definition) => [definition.kind, definition]));

export function findKind(kind: string): KindDefinition | undefined {
  return byName.get(kind);
}

/** @throws QuorateError `unknown-kind` */
export function kindNamed(kind: string): KindDefinition {
  const definition = byName.get(kind);
  if (definition !== undefined) return definition;
  const names = kinds.map((each) => each.kind).join(', ');
  throw new QuorateError('unknown-kind', `there is no kind of entity called ${kind}`, `The kinds are ${names}.`);
}

export type { KindDefinition, Spec } from './kind.js';
