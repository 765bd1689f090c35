/** The schema of `router.apply`: the keys of a rule, their defaults, and the combinations that are refused. */

import { resolve } from 'node:path';
import * as z from 'zod';
import { rulesType } from '../../../messaging/wire/kinds/config.js';
import { entityIdSchema } from '../../../messaging/wire/schemas/model.js';
import { didYouMean } from '../../formats/suggest.js';
import { choice, durationMs, list, path, text } from '../../formats/value-schemas.js';
import { type ApplyRules, defaultTimeoutMs, type FileRule } from './rule.js';

const hourMs = 3_600_000;

const command = text(
  z
    .string({ error: ({ input }) => (input === undefined ? 'is missing' : 'must be a command for the shell, as text') })
    .regex(/^[^\0]*[^\s\0][^\0]*$/, 'must be a command for the shell')
    .refine((line) => !line.includes('\b'), 'has a backspace, as YAML reads \\b in double quotes; use single quotes'),
);
const fieldError = 'must name a field of the data, such as conf';
const modeError = 'must be three octal digits, such as 0640';
const ownerError = 'must be USER, USER:GROUP or :GROUP';

const filePath = path.refine((file) => !file.endsWith('/'), 'must name a file, not a folder');

const fileFields = {
  render: command.optional(),
  field: text(z.string({ error: fieldError }).min(1, fieldError)).optional(),
  mode: text(z.string({ error: modeError }).regex(/^(0o?)?[0-7]{3}$/, modeError))
    .transform((digits) => Number.parseInt(digits.slice(-3), 8))
    .optional(),
  owner: text(z.string({ error: ownerError }).regex(/^(?=.)(\w[\w.@-]*)?(:\w[\w.@-]*)?$/, ownerError)).optional(),
};

const fields = {
  types: list(entityIdSchema).optional(),
  file: filePath.optional(),
  ...fileFields,
  files: z
    .record(filePath, strictMap(fileFields, 'must be a map with field, render, mode or owner').nullable())
    .optional(),
  folder: path.optional(),
  linksTo: list(path.refine((each) => each.startsWith('/'), 'must be an absolute path')).optional(),
  check: command.optional(),
  checkPaths: choice(['real', 'copies']).optional(),
  reload: command,
  health: command.optional(),
  onRemove: choice(['restore', 'keep']).optional(),
  timeout: durationMs(100, hourMs).default(defaultTimeoutMs),
  healthDelay: durationMs(0, hourMs).default(1_000),
  healthInterval: durationMs(100, hourMs).optional(),
  probation: durationMs(0, 24 * hourMs).optional(),
  contactTimeout: durationMs(1_000, hourMs).optional(),
};

/** Unknown keys are reported first, because a misspelt key also makes the intended one look missing. */
function strictMap<Shape extends z.ZodRawShape>(shape: Shape, error: string) {
  const known = Object.keys(shape);
  const keys: z.ZodType<unknown> = z.record(z.string(), z.unknown(), { error }).superRefine((given, context) => {
    for (const key of Object.keys(given).filter((each) => !known.includes(each))) {
      const hint = didYouMean(key, known) ?? `The keys are ${known.join(', ')}.`;
      context.addIssue({ code: 'custom', path: [key], message: `is not a known key. ${hint}` });
    }
  });
  return keys.pipe(z.object(shape));
}

const rule = strictMap(
  fields,
  'must be a map with the keys file and reload, below the name of a config type',
).transform(({ file, files, folder, linksTo, render, field, mode, owner, ...others }, context) => {
  const refuse = (key: string, message: string): void => context.addIssue({ code: 'custom', path: [key], message });
  const given = Object.entries(files ?? (file === undefined ? {} : { [file]: { render, ...(field && { field }) } }));
  if ((files ?? file ?? folder) === undefined) refuse('file', 'is missing');
  else if (files !== undefined && given.length === 0) refuse('files', 'must name at least one file');
  const repeated = others.types?.find((type, at, all) => all.indexOf(type) < at);
  if (repeated !== undefined) refuse('types', `has ${repeated} twice`);
  for (const [key, value] of Object.entries(folder ? { file, render } : files ? { file, render, field } : {}))
    if (value !== undefined)
      refuse(
        key,
        folder ? 'cannot be combined with folder; move it into files' : 'cannot be combined with files; move it there',
      );
  const ofFolder =
    folder && (field === undefined ? 'is missing; it names the map of files' : fieldProblem({ field }, others.types));
  if (ofFolder) refuse('field', ofFolder);
  if (linksTo && !folder) refuse('linksTo', 'works only with folder');
  for (const [name, own] of given) {
    const message = fieldProblem(own ?? {}, others.types);
    if (message !== undefined)
      context.addIssue({ code: 'custom', path: files ? ['files', name, 'field'] : ['field'], message });
  }
  return {
    ...others,
    files: given.map(([name, own]) => ({ path: resolve(name), mode, owner, ...own })),
    ...(folder &&
      field && {
        folder: {
          path: resolve(folder),
          field,
          mode,
          owner,
          ...(linksTo && { linksTo: linksTo.map((each) => resolve(each)) }),
        },
      }),
  };
});

function fieldProblem(
  { field, render }: Omit<FileRule, 'path'>,
  types: readonly string[] | undefined,
): string | undefined {
  if (field === undefined) return undefined;
  if (render !== undefined) return 'cannot be combined with render; remove one of them';
  if (types === undefined || types.some((type) => field.startsWith(`${type}.`))) return undefined;
  return `must begin with one of the rule's types and a dot, as in ${types[0]}.conf`;
}

export const rulesSchema: z.ZodType<ApplyRules> = z
  .record(entityIdSchema, rule)
  .refine((all) => Object.keys(all).length > 0, 'must name at least one config type')
  .transform((all, context) => {
    const named = Object.entries(all).map(([name, each]) => [name, { ...each, types: each.types ?? name }] as const);
    const rules = Object.fromEntries(named);
    for (const conflict of conflictsIn(rules)) context.addIssue({ code: 'custom', ...conflict });
    return rules;
  });

/** Finds the files and the types that two rules both name, and the rule names that are not allowed. */
export function conflictsIn(rules: ApplyRules): readonly { readonly path: string[]; readonly message: string }[] {
  const conflicts: { path: string[]; message: string }[] = [];
  const owners = new Map([[rulesType, 'the agent itself']]);
  for (const [name, { types, files }] of Object.entries(rules)) {
    const claim = (what: string, key: string, message: string): void => {
      if (owners.has(what)) conflicts.push({ path: [name, key], message: `${message} ${owners.get(what)}` });
      owners.set(what, name);
    };
    // A rule's name becomes the name of a folder in the data directory.
    if (name === '.' || name === '..') conflicts.push({ path: [name], message: 'cannot be the name of a rule' });
    for (const each of files) claim(each.path, 'file', `${files.length > 1 ? `${each.path} ` : ''}is also the file of`);
    for (const type of [types].flat()) claim(type, 'types', `has ${type}, which already belongs to`);
  }
  return conflicts;
}
