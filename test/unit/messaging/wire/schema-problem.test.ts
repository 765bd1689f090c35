import test from 'ava';
import * as z from 'zod';
import { validate } from '../../../../messaging/wire/errors.js';
import { apiVerbs } from '../../../../messaging/wire/schemas/api.js';
import { entityDraftSchema } from '../../../../messaging/wire/schemas/model.js';

const draft = { kind: 'service', name: 'web' };
const cases: readonly (readonly [z.ZodType, unknown, string])[] = [
  [entityDraftSchema, { ...draft, name: 'x'.repeat(257) }, 'name: must have at most 256 characters'],
  [entityDraftSchema, { ...draft, name: '' }, 'name: must not be empty'],
  [entityDraftSchema, { kind: 'service' }, 'name: is missing'],
  [entityDraftSchema, { ...draft, tags: { floor: 3 } }, 'tags.floor: must be text'],
  [entityDraftSchema, { ...draft, tags: [] }, 'tags: must be a map of keys and values'],
  [entityDraftSchema, { ...draft, kind: '?' }, 'kind: is not a kind of entity'],
  [apiVerbs['model.list'].params, { kind: 'service', limit: 0 }, 'limit: must be at least 1'],
  [apiVerbs['model.list'].params, { kind: 'service', limit: 1.5 }, 'limit: must be a whole number'],
  [z.number().positive(), 0, 'must be more than 0'],
  [z.enum(['voter', 'learner']), 'boss', 'must be one of voter, learner'],
  [z.discriminatedUnion('is', [z.object({ is: z.literal('a') })]), { is: 'b' }, 'is: must be a'],
  [z.strictObject({}), { ['k'.repeat(5_000)]: 1 }, `has the unknown key "${'k'.repeat(64)}…"`],
];

test('a validation error names the field, and says in plain words what it must be', (t) => {
  for (const [schema, value, expected] of cases)
    t.throws(() => validate(schema, value, 'invalid-request', 'input'), { message: `input: ${expected}` });
});

test('a program that uses zod beside this package keeps the messages of zod', (t) => {
  t.regex(z.string().safeParse(1).error?.message ?? '', /expected string/);
});
