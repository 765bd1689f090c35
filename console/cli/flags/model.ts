/** Flags and arguments that name entities, or shape their lists. */

import * as z from 'zod';
import { entityKindSchema, entityNameSchema } from '../../../messaging/wire/schemas/model.js';
import { kinds } from '../../client/read-entities.js';
import { anyText } from '../../formats/value-schemas.js';
import { setting } from '../config/common.js';
import { choiceValue, repeated } from '../config/setting.js';
import { argument, requiredArgument } from '../framework/command.js';

export const tagColumnsSetting = setting({
  flag: 'tag-columns',
  alias: 'L',
  placeholder: 'KEYS',
  repeatable: true,
  describe: 'Show these tags or fields as columns, such as site,spec.cost',
  schema: repeated(anyText),
});

export function tagColumnsOf({ tagColumns }: { readonly tagColumns: readonly string[] }): readonly string[] {
  return tagColumns.flatMap((keys) => keys.split(',').map((key) => key.trim())).filter((key) => key !== '');
}

/** Parses a kind in the forms that operators type, such as `svc`, `services` or `Service`. */
const typedKind = z
  .string()
  .transform((typed) => {
    const word = typed.toLowerCase().replaceAll('-', '');
    const formsOf = (kind: string) => [kind, `${kind}s`, kind.replace(/y$/, 'ies')];
    return kinds.find((kind) => formsOf(kind.toLowerCase()).includes(word)) ?? shortKinds[word] ?? typed;
  })
  .pipe(entityKindSchema);
const shortKinds: Readonly<Record<string, string>> = { svc: 'service', id: 'identity', pol: 'policy', rtr: 'router' };

export const kindArgument = argument({
  placeholder: 'KIND',
  required: true,
  choices: kinds,
  describe: 'Kind of entity: router, service, identity, policy, config or configType',
  schema: typedKind,
});
export const refArgument = requiredArgument('NAME', 'Name or id of the entity', entityNameSchema, 'entity');

export const selectorSetting = (describe: string) =>
  setting({
    flag: 'selector',
    alias: 'l',
    placeholder: 'SELECTOR',
    repeatable: true,
    describe,
    schema: repeated(anyText),
  });

export const kindSetting = (describe: string) =>
  setting({ flag: 'kind', placeholder: 'KIND', describe, ...choiceValue(kinds) });

export const optionalKindArgument = argument({ ...kindArgument, required: false, schema: typedKind.optional() });
export const optionalRefArgument = argument({ ...refArgument, required: false, schema: entityNameSchema.optional() });
